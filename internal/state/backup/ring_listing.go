package backup

import (
	"context"
	"errors"
	"io/fs"
	"path"

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// slotsAmong returns the files that may be frequent snapshots. Only their manifests say what they contain.
func slotsAmong(store Store, files []File) (slots []Stored) {
	for _, f := range files {
		if t := timelineOfSlot(f.Name); t != "" && f.Size > 0 {
			slots = append(slots, Stored{Manifest: Manifest{Name: f.Name, Size: f.Size, Timeline: catalog.Timeline{ID: t}}, Store: store})
		}
	}
	return slots
}

// readSlotManifest completes a slot, whose size may be unknown. Afterwards, IsFrequent is false if the manifest is damaged,
// or describes the snapshot that the slot had before.
func (c Catalog) readSlotManifest(ctx context.Context, s *Stored) error {
	stored, err := readRecord(ctx, s.Store, s.Name+manifestSuffix)
	isInBucket := s.Store.SignedAs() != ""
	if err != nil && !errors.Is(err, fs.ErrNotExist) && isInBucket {
		return exit.NotNow(err)
	}
	m, unverified := verifyManifest(c.Keys, path.Join(ringDir, path.Base(s.Name)), stored)
	isWhole := m.Format == manifestFormat && m.IsFrequent() && m.Revision > 0 && m.Timeline.ID == timelineOfSlot(s.Name)
	hasSize := s.Size == 0 || s.Size == m.Size
	// A manifest that our own secret rejects is damaged. It must not make the choice unclear, as one of another secret does.
	isDamaged := isInBucket && unverified != nil && len(c.Keys) > 0 && !isOfOtherSecret(unverified)
	if isWhole && hasSize && !isDamaged {
		m.Name = s.Name
		s.Manifest = m
	} else if unverified == nil {
		unverified = errors.New("it describes another snapshot")
	}
	if isInBucket && unverified != nil {
		s.Unverified = errManifestUnverified(s.Name, unverified)
	}
	return nil
}
