package frequent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

// A disk can change a file without changing its stamp, and the writer cannot afford to read its files again. So a command
// that finds damage records it on its host, whose next tick passes it on to the writer.

// reportSuspects moves this host's records into the index.
func (t *tick) reportSuspects(ctx context.Context) error {
	recorded := t.reports
	if err := t.Local.forgetDamage(recorded); err != nil { // it would cause a snapshot at each tick
		t.warn(err.Error())
		return nil
	}

	t.index.Suspects = append(t.index.Suspects, recorded...)
	err := t.index.write(ctx)
	if err != nil {
		for _, name := range recorded {
			t.Local.RecordDamage(name)
		}
	}
	return err
}

// checkSuspects discards those of the reported files that really are damaged. If the latest revision may depend on any of them,
// a snapshot is due, because a file can match its manifest and still be useless.
func (t *tick) checkSuspects(ctx context.Context) {
	x := t.index
	var newest int64
	for _, s := range x.Slots {
		newest = max(newest, s.Revision)
	}

	for _, name := range x.Suspects {
		var revision int64
		var err error
		if i := indexOf(x.Slots, name); i >= 0 {
			revision = x.Slots[i].Revision
			_, err = t.checkSlot(ctx, i)
		} else if backup.TimelineOfSegment(name) == t.Timeline.ID {
			revision, err = t.checkSegment(ctx, name)
		}
		if err != nil { // one unreadable file must not stop all later ticks
			t.warn(fmt.Sprintf("%s cannot be checked: %v", t.Store.Location(name), err))
		}
		x.NeedsNewChain = x.NeedsNewChain || err != nil || revision >= newest
	}
}

// checkSlot reads a snapshot, and frees its slot if it does not match its manifest.
func (t *tick) checkSlot(ctx context.Context, i int) (isIntact bool, err error) {
	slot := t.index.Slots[i]
	s, err := backup.Catalog{}.Describe(ctx, t.Store, backup.File{Name: slot.Name})
	if err != nil {
		return false, err
	}
	if !s.IsFrequent() { // that says nothing about the snapshot
		return false, errors.New("its manifest cannot be read")
	}

	if slices.Contains(t.damaged, slot.Name) {
		return false, nil
	}
	if isIntact, err = backup.HasDigest(ctx, t.Store, s.Manifest); isIntact || isTemporary(err) {
		return isIntact, err
	}

	t.warn(t.Store.Location(slot.Name) + " is given up, because it does not match its manifest")
	t.index.giveUp(i)
	t.damaged = append(t.damaged, slot.Name)
	return false, nil
}

// giveUpNewest turns to the previous snapshot, and makes one due that overwrites the unreadable one.
func (t *tick) giveUpNewest(ctx context.Context, cause error) (backup.Manifest, error) {
	complete := snapring.Complete(t.index.Slots)
	name := complete[len(complete)-1].Name
	t.warn(fmt.Sprintf("%s is given up: %v", t.Store.Location(name), cause))
	t.index.giveUp(indexOf(t.index.Slots, name))
	t.index.NeedsNewChain = true
	return t.index.newest(ctx, t.Keys)
}

// isTemporary is false for a file that is gone, or on a bad sector.
func isTemporary(err error) bool {
	return err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.EIO)
}

// checkSegment is like checkSlot, and returns the last revision of the segment.
func (t *tick) checkSegment(ctx context.Context, name string) (revision int64, err error) {
	size, err := t.Store.Size(ctx, name)
	if err != nil || size == 0 || slices.Contains(t.damaged, name) {
		return 0, err
	}

	s, err := backup.Catalog{}.DescribeSegment(ctx, t.Store, backup.File{Name: name, Size: size})
	if err != nil || s.Damage != nil { // the listing finds that
		return 0, err
	}
	if _, err := s.Source().Fetch(ctx); !snapfile.IsDamage(err) {
		return s.Revision, err
	}

	t.warn(s.Location() + " is given up, because it does not match its manifest")
	t.damaged = append(t.damaged, name)
	return s.Revision, nil
}

// checkNewest turns to an earlier snapshot if someone has changed the content of the newest one. The others are not checked,
// because no further changes depend on them.
func (t *tick) checkNewest(ctx context.Context, stamps map[string]string) (err error) {
	for t.newest.Name != "" {
		i := indexOf(t.index.Slots, t.newest.Name)
		stamp := stamps[t.newest.Name]
		isIntact := cmp.Or(t.index.Slots[i].Stamp, stamp) == stamp
		if !isIntact {
			if isIntact, err = t.checkSlot(ctx, i); err != nil {
				return err
			}
		}
		if isIntact {
			t.index.Slots[i].Stamp = stamp
			return nil
		}

		if t.newest, err = t.index.newest(ctx, t.Keys); err != nil {
			return err
		}
	}
	return nil
}
