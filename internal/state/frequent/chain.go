package frequent

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/diskspace"
)

// maxSegmentCheckpoints keeps the manifest of a segment below its size limit.
const maxSegmentCheckpoints = 300

// After either error, the ring follows its schedule, until a snapshot begins a new chain.
var (
	errNoChain = errors.New("the newest snapshot was not saved for changes") // as of a small database, or by an older release
	errBreak   = errors.New("the changes are not saved until the next snapshot")
)

func breakBecause(reason string) error { return fmt.Errorf("%w, because %s", errBreak, reason) }

// chain saves the changes after the newest snapshot.
type chain struct {
	*segments
	// conditions, revision and lastChange describe the end of the chain, as in backup.Manifest. They are zero if it has no
	// snapshot.
	conditions string
	revision   int64
	lastChange string
	open       *openSegment // the last segment, if this member may append to it
}

// chainAfter finds the end of the chain of a snapshot. If a segment is lost, the chain ends before it, and etcd may
// still have those revisions.
func (all *segments) chainAfter(ctx context.Context, m backup.Manifest) (*chain, error) {
	c := &chain{segments: all, conditions: m.Conditions, revision: m.Revision, lastChange: m.LastChange}
	followers := all.after(m)
	if len(followers) == 0 {
		return c, nil
	}

	last := followers[len(followers)-1]
	tail, wasRead := all.read[last.Name]
	if !wasRead {
		stored, err := backup.Catalog{Keys: all.ring.Keys}.Segments(ctx, all.ring.Store, []backup.File{{Name: last.Name, Size: last.Size}})
		if err != nil {
			return nil, err
		}
		if stored[0].Damage != nil || stored[0].Segment != last {
			return &chain{segments: all}, nil
		}
		tail.SegmentManifest = stored[0].SegmentManifest
	}

	c.conditions, c.revision, c.lastChange = tail.Conditions, tail.Revision, tail.LastChange
	if tail.Member == all.ring.Member && tail.content != nil {
		c.open = &tail
	}
	return c, nil
}

// extend saves the changes up to the revision of a state. It returns backup.ErrWentBack if etcd has another history.
func (c *chain) extend(ctx context.Context, db Database, state DatabaseState, times snapcatalog.Checkpoints) error {
	switch {
	case c.conditions == "":
		return errNoChain
	case c.conditions != c.ring.conditions(state):
		return breakBecause("the cluster's users, members, version, alarms, secrets or recipients have changed")
	case state.Revision < c.revision:
		return backup.ErrWentBack
	}

	for {
		found, err := db.Changes(ctx, c.revision, state.Revision)
		isSameHistory := c.ring.keyedHash(found.Anchor) == c.lastChange
		switch {
		case err != nil:
			return err
		case !isSameHistory && found.Compacted < c.revision:
			return backup.ErrOtherHistory
		case !isSameHistory || found.Compacted > c.revision:
			return breakBecause(fmt.Sprintf("etcd has compacted revision %d", c.revision))
		case !found.IsWhole:
			return breakBecause(fmt.Sprintf("revision %d is too large, or missing", found.Revision))
		case found.Revision == c.revision:
			return nil
		}

		if err := c.append(ctx, found, state, times); err != nil {
			return err
		}
		if c.revision == state.Revision {
			return nil
		}
	}
}

// append adds a piece to the open segment, or to a new one.
func (c *chain) append(ctx context.Context, found changes.Reading, state DatabaseState, times snapcatalog.Checkpoints) (err error) {
	if needed := backup.JoinSize*state.Size + diskspace.Reserved; c.ring.Store.FreeSpace() < needed {
		return errors.New("the disk must keep its free space for etcd")
	}
	if len(c.known) > 2*snapring.MaxSegments {
		return breakBecause("there are too many files with changes")
	}

	s := c.openOrNew(state)
	if s.content, err = changes.Append(slices.Clip(s.content), found.Piece, c.ring.Recipients); err != nil {
		return err
	}

	s.Size, s.SHA256 = int64(len(s.content)), snapfile.Sum(s.content)
	s.Revision = found.Revision
	s.LastChange = c.ring.keyedHash(found.HashAt(found.Revision))
	s.Checkpoints = s.Checkpoints.Extended(times, s.After, s.Revision)
	if found.Compacted > 1 && !slices.Contains(s.Compactions, found.Compacted) {
		s.Compactions = append(slices.Clip(s.Compactions), found.Compacted)
	}

	if err := c.put(ctx, s); err != nil {
		c.open = nil // the store may have either version
		return err
	}

	c.open, c.revision, c.lastChange = &s, s.Revision, s.LastChange
	return nil
}

func (c *chain) openOrNew(state DatabaseState) openSegment {
	if s := c.open; s != nil && s.Size < snapring.SegmentSize(c.ring.Budget) && len(s.Checkpoints) < maxSegmentCheckpoints {
		return *s
	}

	segment := snapring.Segment{Name: c.nextName(), After: c.revision, Fingerprint: state.Fingerprint}
	m := backup.SegmentManifest{Format: backup.SegmentFormat, Segment: segment, Member: c.ring.Member, Conditions: c.conditions}
	return openSegment{SegmentManifest: m}
}

// beginAt prepares the manifest of a snapshot for changes, and moves the end of the chain to it.
func (c *chain) beginAt(ctx context.Context, db Database, state DatabaseState, m *backup.Manifest) error {
	found, err := db.Changes(ctx, m.Revision, m.Revision)
	if err != nil {
		return err
	}

	m.Conditions, m.LastChange = c.ring.conditions(state), c.ring.keyedHash(found.Anchor)
	*c = chain{segments: c.segments, conditions: m.Conditions, revision: m.Revision, lastChange: m.LastChange}
	return nil
}

// conditions returns the value of backup.Manifest.Conditions. It covers what a restore takes from the snapshot, and
// what raises no revision: the version decides which etcd is started, and the members are where it looks for a cluster
// that still runs.
func (r Ring) conditions(state DatabaseState) string {
	var members []string
	for _, m := range r.Cluster.Members {
		members = append(members, fmt.Sprint(m.ID, m.PeerURLs))
	}
	slices.Sort(members)

	all := fmt.Append(nil, state.Fingerprint, members, state.Versions, r.IsFull, r.Keys.IDs())
	return snapfile.Sum(all)[:16]
}

// keyedHash keeps a reader of the manifests from confirming a guess of a value.
func (r Ring) keyedHash(h changes.Hash) string {
	var key []byte
	for _, id := range r.Keys.IDs() {
		key = append(key, r.Keys[id]...)
	}

	mac := hmac.New(sha256.New, key)
	mac.Write(append([]byte("last change "), h[:]...))
	return hex.EncodeToString(mac.Sum(nil)[:16])
}
