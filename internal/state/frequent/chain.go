package frequent

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/room"
)

// maxSegmentCheckpoints keeps the manifest of a segment below its size limit.
const maxSegmentCheckpoints = 300

// After these errors, only a snapshot can begin a new chain.
var (
	errBreak     = errors.New("the changes are not saved until the next snapshot")
	errNoChain   = breakBecause("the newest one was not saved as the base of any changes")
	errNewBasis  = breakBecause("etcd's version, the secrets, the recipients or the outvoted members have changed")
	errCompacted = breakBecause("etcd has compacted the revisions")
)

func breakBecause(reason string) error { return fmt.Errorf("%w, because %s", errBreak, reason) }

// chain saves the changes after the newest snapshot.
type chain struct {
	*segments
	// These describe the end of the chain, as in backup.Manifest. They are zero if it has no snapshot.
	basis, conditions string
	revision          int64
	lastChange        string

	open *openSegment // the last segment, if this member may append to it
	// isBridged means that the conditions have changed since the snapshot.
	isBridged      bool
	awaitsSnapshot bool // see backup.SegmentManifest
}

func (segs *segments) chainAt(m backup.Manifest) *chain {
	return &chain{segments: segs, basis: m.Basis, conditions: m.Conditions, revision: m.Revision, lastChange: m.LastChange}
}

// chainAfter finds the end of the chain of a snapshot. If a segment is lost, the chain ends before it, and etcd may
// still have those revisions.
func (segs *segments) chainAfter(ctx context.Context, m backup.Manifest) (*chain, error) {
	c := segs.chainAt(m)
	followers := segs.after(m)
	if len(followers) == 0 {
		return c, nil
	}

	last := followers[len(followers)-1]
	tail, err := segs.readTail(ctx, last)
	if err != nil {
		return nil, err
	}
	// The last segment is damaged, so the chain ends before it.
	if tail.Name == "" {
		segs.forget(last.Name)
		segs.damaged = append(segs.damaged, damage{last.Name, errMismatch})
		return segs.chainAfter(ctx, m)
	}

	if tail.Segment != last { // as if a former writer has appended to it since the listing
		segs.isUncertain = true
		return &chain{segments: segs}, nil
	}

	hasOtherUsers := func(s snapring.Segment) bool { return s.Fingerprint != m.Fingerprint }
	c.isBridged = tail.Conditions != m.Conditions || slices.ContainsFunc(followers, hasOtherUsers)
	c.basis, c.conditions = cmp.Or(tail.Basis, m.Basis), tail.Conditions
	c.revision, c.lastChange = tail.Revision, tail.LastChange
	if tail.Member == segs.ring.Member && tail.content != nil {
		c.open = &tail
	}
	return c, nil
}

// readTail returns the last segment of a chain, or the zero value if it is damaged. It has its content if that is at hand.
func (segs *segments) readTail(ctx context.Context, last snapring.Segment) (openSegment, error) {
	if tail, wasRead := segs.read[last.Name]; wasRead {
		return tail, nil
	}

	r := segs.ring
	stored, err := backup.Catalog{Keys: r.Keys}.DescribeSegment(ctx, r.Store, backup.File{Name: last.Name, Size: last.Size})
	// A later release has written the segment, so it must not be deleted as damaged.
	if errors.Is(stored.Damage, backup.ErrLaterFormat) {
		return openSegment{SegmentManifest: stored.SegmentManifest}, nil
	}
	if err != nil || stored.Damage != nil {
		return openSegment{}, err
	}

	tail := openSegment{SegmentManifest: stored.SegmentManifest}
	if r.cacheDir() != "" {
		if content := r.cacheDir().read(openSegmentFile); snapfile.Sum(content) == stored.SHA256 {
			tail.content = content
		}
		return tail, nil
	}

	if tail.content, err = stored.Source().Fetch(ctx); isDamage(err) {
		return openSegment{}, nil
	}
	return tail, err
}

// extend saves the changes up to the revision of a state. It returns backup.ErrWentBack if etcd has another history.
func (c *chain) extend(ctx context.Context, db Database, state DatabaseState, times snapcatalog.Checkpoints) error {
	basis, conditions := c.ring.basis(state), c.ring.conditions(state)
	switch {
	case c.conditions == "":
		return errNoChain
	case c.conditions != conditions && c.basis != basis:
		return errNewBasis
	case state.Revision < c.revision:
		return backup.ErrWentBack
	case c.conditions != conditions:
		// The users, the members or the alarm NOSPACE have changed. The chain goes on, but in a new segment.
		c.isBridged, c.open = true, nil
	}

	c.basis, c.conditions = basis, conditions
	for {
		s := c.openOrNew(state)
		err := c.fill(ctx, db, &s, state.Revision, times)
		// What was read before an error, such as a compaction during the read, is still saved.
		if s.Revision > c.revision {
			err = cmp.Or(c.save(ctx, s, state.Size), err)
		}
		if err != nil || c.revision == state.Revision {
			return err
		}
	}
}

// fill appends the changes up to a revision to a segment in memory, until that is full.
func (c *chain) fill(ctx context.Context, db Database, s *openSegment, until int64, times snapcatalog.Checkpoints) error {
	for {
		// Anchor is the hash that the changes of s.Revision have in etcd now, and LastChange is from when they were
		// saved.
		found, err := db.Changes(ctx, s.Revision, until)
		isSameHistory := c.ring.keyedHash(found.Anchor) == s.LastChange
		switch {
		case err != nil:
			return err
		case !isSameHistory && found.Compacted < s.Revision:
			// No compaction explains the other hash, so etcd was set back, and has reached this revision again.
			return backup.ErrOtherHistory
		case !isSameHistory || found.Compacted > s.Revision:
			// A compaction at exactly this revision can also change its hash, because it removes some of its rows.
			return fmt.Errorf("%w after %d before they were saved", errCompacted, s.Revision)
		case !found.IsWhole:
			return breakBecause(fmt.Sprintf("revision %d is too large, or missing", found.Revision))
		case found.Revision == s.Revision:
			return nil
		}

		if err := c.append(s, found, times); err != nil {
			return err
		}
		if s.Revision == until || c.isFull(*s) {
			return nil
		}
	}
}

func (c *chain) append(s *openSegment, found changes.Reading, times snapcatalog.Checkpoints) error {
	content, err := changes.Append(s.content, found.Piece, c.ring.Recipients)
	if err != nil {
		return err
	}

	s.content, s.Size, s.Revision = content, int64(len(content)), found.Revision
	s.LastChange = c.ring.keyedHash(found.HashAt(found.Revision))
	s.Checkpoints = s.Checkpoints.Extended(times, s.After, s.Revision)
	if found.Compacted > 1 && !slices.Contains(s.Compactions, found.Compacted) {
		s.Compactions = append(slices.Clip(s.Compactions), found.Compacted)
	}
	return nil
}

// save writes a segment, and moves the end of the chain to it.
func (c *chain) save(ctx context.Context, s openSegment, databaseSize int64) error {
	if free, needed := c.ring.Store.FreeSpace(), room.OfRunningMember(databaseSize).Total(); free < needed {
		return fmt.Errorf("the disk of %s is too full: it has %s of free space, and must keep %s for etcd: %w",
			c.ring.Store.Location(""), format.Bytes(free), format.Bytes(needed), syscall.ENOSPC)
	}
	if len(c.known) > 2*snapring.MaxSegments {
		return breakBecause("there are too many files with changes")
	}

	s.SHA256 = snapfile.Sum(s.content)
	if err := c.put(ctx, s); err != nil {
		c.open = nil // the store may have either version
		return err
	}

	c.open, c.revision, c.lastChange = &s, s.Revision, s.LastChange
	return nil
}

func (c *chain) canAppend() bool { return c.open != nil && !c.isFull(*c.open) }

func (c *chain) isFull(s openSegment) bool {
	ticks := len(s.Checkpoints.From(s.After + 1))
	isAtLimit := len(s.Checkpoints) >= maxSegmentCheckpoints || !changes.HasRoom(s.content)
	return isAtLimit || snapring.IsSegmentFull(s.Size, ticks, c.ring.Budget)
}

func (c *chain) openOrNew(state DatabaseState) (s openSegment) {
	if c.canAppend() {
		s = *c.open
	} else {
		s.Segment = snapring.Segment{Name: c.nextName(), After: c.revision, Revision: c.revision, Fingerprint: state.Fingerprint}
		// A reader that ignores Basis follows only segments that have the fingerprint of their snapshot. Another value
		// makes it stop here, because it would restore the former users and members without a warning.
		if c.isBridged {
			s.Fingerprint = c.conditions
		}
	}

	s.Format, s.Member, s.AwaitsSnapshot = backup.SegmentFormat, c.ring.Member, c.awaitsSnapshot
	s.Basis, s.Conditions, s.LastChange = c.basis, c.conditions, c.lastChange
	s.Etcd, s.AuthRevision, s.HasAuth = c.ring.Cluster.Version, state.AuthRevision, state.HasAuth
	return s
}

// beginAt prepares the manifest of a snapshot for changes, and moves the end of the chain to it.
func (c *chain) beginAt(ctx context.Context, db Database, state DatabaseState, m *backup.Manifest) error {
	// With two equal revisions, the result has no changes, but only the hash of that revision, as its Anchor.
	found, err := db.Changes(ctx, m.Revision, m.Revision)
	if err != nil {
		return err
	}

	m.Basis, m.Conditions, m.LastChange = c.ring.basis(state), c.ring.conditions(state), c.ring.keyedHash(found.Anchor)
	*c = *c.chainAt(*m)
	return nil
}

// basis returns the value of backup.Manifest.Basis. The version of a snapshot decides which etcd a restore starts, and
// an operator may have only the latest private key and secret. And a member that is outvoted now may have taken the snapshot.
func (r Ring) basis(state DatabaseState) string {
	return r.hashWithOutvoted(fmt.Append(nil, state.Versions, r.Recipients, r.Keys.IDs()))
}

// conditions returns the value of backup.Manifest.Conditions. Releases that share a ring must compute the same one.
func (r Ring) conditions(state DatabaseState) string {
	var members []string
	for _, m := range r.Cluster.Members {
		members = append(members, fmt.Sprint(m.ID, m.PeerURLs))
	}
	slices.Sort(members)

	return r.hashWithOutvoted(fmt.Append(nil, state.Fingerprint, members, state.Versions, r.IsFull, r.Keys.IDs()))
}

func (r Ring) hashWithOutvoted(facts []byte) string {
	for _, member := range r.Outvoted {
		facts = fmt.Append(facts, " ", member)
	}
	return snapfile.Sum(facts)[:16]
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
