package frequent

// A disk can change a file without changing its stamp, and the writer cannot afford to read its files again. So a
// command that fails on a file records that on its host, whose next tick passes the file on to the writer as a suspect.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
)

// reportSuspects moves this host's records into the index.
func (t *tick) reportSuspects(ctx context.Context) error {
	if err := t.Local.forgetDamage(t.reports); err != nil { // the writer would read the files at each tick
		t.warn(err.Error())
		return nil
	}

	t.index.Suspects = append(t.index.Suspects, t.reports...)
	err := t.index.write(ctx)
	if err != nil {
		// The store has failed, or another member has written the index, so the next tick has to report them.
		for _, name := range t.reports {
			t.Local.RecordDamage(name)
		}
	}
	return err
}

// damage is a file that is known to be useless. The step Prune deletes it.
type damage struct {
	name  string
	fault error // continues a sentence that begins with the name
}

var errMismatch = errors.New("does not match its manifest")

// checkSnapshots reads those snapshots whole that are suspects, or whose retry is due.
func (t *tick) checkSnapshots(ctx context.Context) {
	for _, s := range slices.Clone(t.index.Slots) {
		isSuspect := slices.Contains(t.index.Suspects, s.Name)
		isRetry := !s.Retry.IsZero() && t.now().After(s.Retry)
		if isSuspect && s.Name == t.index.newestName() {
			t.neededSuspects = append(t.neededSuspects, s.Name)
		}
		if s.IsComplete() && (isSuspect || isRetry) {
			_ = t.checkSnapshot(ctx, s.Name) // it marks the slot, and one unreadable file must not stop all later ticks
		}
	}
}

// retryInterval is long, because a store may deliver gigabytes of a snapshot before it breaks off.
const retryInterval = 6 * time.Hour

// checkSnapshot reads a snapshot whole, and frees its slot if it is damaged. It returns an error if it is unreadable.
func (t *tick) checkSnapshot(ctx context.Context, name string) error {
	stored, err := t.index.describe(ctx, nil, backup.File{Name: name})
	isIntact := false
	if err == nil && stored.IsFrequent() {
		isIntact, err = backup.HasDigest(ctx, t.Store, stored.Manifest)
	}

	switch s := t.index.slot(name); {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		// An error of the store, such as a 503, is no evidence of damage, so the snapshot keeps its slot.
		if !s.Unreadable {
			t.warnOfUnreadable(name, err)
		}
		s.Unreadable, s.Retry = true, t.now().UTC().Add(retryInterval)
		return err
	case isIntact:
		s.Unreadable, s.Retry = false, time.Time{}
	default:
		t.index.free(backup.File{Name: name, Size: s.Size})
		t.damaged = append(t.damaged, damage{name, errMismatch})
	}
	return nil
}

// findNewest returns the manifest of the newest snapshot that is not damaged. If someone has written to that file, it
// reads it whole. The others are not checked, because no further changes depend on them.
func (t *tick) findNewest(ctx context.Context, stamps map[string]string) (m backup.Manifest, err error) {
	for m = t.newest; ; m = (backup.Manifest{}) {
		if isStillNewest := m.Name != "" && m.Name == t.index.newestName(); !isStillNewest {
			if m, err = t.index.newest(ctx, t.Keys); err != nil || m.Name == "" {
				return m, err
			}
		}

		stamp := cmp.Or(stamps[m.Name], t.index.slot(m.Name).Stamp)
		if cmp.Or(t.index.slot(m.Name).Stamp, stamp) != stamp {
			if err := t.checkSnapshot(ctx, m.Name); err != nil {
				return backup.Manifest{}, err
			}
		}
		if s := t.index.slot(m.Name); s.IsComplete() {
			s.Stamp = stamp
			return m, nil
		}
	}
}

// markUnreadableNewest marks the newest snapshot as unreadable. It also tries the manifests of the three before it,
// because the rules protect the newest readable snapshots from deletion, and must know which those are.
func (t *tick) markUnreadableNewest(ctx context.Context) {
	const examined = 4
	slots := snapring.Complete(t.index.Slots)
	t.index.slot(t.index.newestName()).Unreadable = true
	for _, s := range slots[max(0, len(slots)-examined) : len(slots)-1] {
		if _, err := t.index.describe(ctx, nil, backup.File{Name: s.Name}); err != nil {
			t.index.slot(s.Name).Unreadable = true
		}
	}
}

func (r Ring) warnOfUnreadable(name string, cause error) {
	r.warn(fmt.Sprintf("%s cannot be read, and is kept in case the error passes: %v", r.Store.Location(name), cause))
}
