package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// SegmentFormat is the version of the stored format of a SegmentManifest, and of the segment that it describes.
const SegmentFormat = 1

// SegmentManifest describes the start of a segment. It is written after each append, so an interrupted one harms
// nothing. Its name binds it to a timeline, whose ID is random.
//
// It is a stored format, which docs/internals/trust.md specifies.
type SegmentManifest struct {
	Format int `json:"format"`
	snapring.Segment
	SHA256      string                  `json:"sha256"`
	Checkpoints snapcatalog.Checkpoints `json:"checkpoints,omitempty"`
	Compactions []int64                 `json:"compactions,omitempty"` // the revisions that etcd was seen to have compacted

	// A stored segment may lack these. The first three are as in a Manifest, at the time of the changes.
	Etcd         joiner.Version `json:"etcd,omitzero"`
	AuthRevision uint64         `json:"auth_revision,omitempty"`
	HasAuth      bool           `json:"auth,omitempty"`
	// AwaitsSnapshot means that the only snapshot which it can continue was still being saved.
	AwaitsSnapshot bool `json:"awaits_snapshot,omitempty"`

	// Only writers read the following.
	Member     joiner.ID `json:"member"`     // no other appends to the segment
	Conditions string    `json:"conditions"` // see Manifest
	LastChange string    `json:"last_change"`
}

// Sign returns the stored form.
func (m SegmentManifest) Sign(keys signed.Keys) []byte {
	return signed.SignJSON(keys, records.SegmentManifest.Kind, m)
}

var segmentName = regexp.MustCompile(`^(?:` + RingDir + `/)?([0-9a-f]{16})-\d{4}` + regexp.QuoteMeta(records.Segment.Name) + `(?:\.age)?$`)

// TimelineOfSegment returns "" if the name is not that of a segment.
func TimelineOfSegment(name string) snapcatalog.TimelineID {
	if match := segmentName.FindStringSubmatch(name); match != nil {
		return snapcatalog.TimelineID(match[1])
	}
	return ""
}

// ManifestName returns the name of the visible manifest of a snapshot or a segment. That of a segment does not end in
// .json, because hosts that have lost their token take the newest such object for the manifest of a snapshot.
func ManifestName(file string) string {
	if TimelineOfSegment(file) != "" {
		return file + records.SegmentManifest.Name
	}
	return file + ManifestSuffix
}

// StoredSegment is a segment in a Store.
type StoredSegment struct {
	SegmentManifest // has only the name if Damage says that the manifest is unusable
	Store           Store
	// Damage says why the segment cannot be used, and Unverified why its manifest is only a claim. Either may be nil.
	Damage, Unverified error
}

// Location returns the path or the URL of the segment.
func (s StoredSegment) Location() string { return s.Store.Location(s.Name) }

// Source returns the segment for reading.
func (s StoredSegment) Source() snapfile.Segment {
	open := func(ctx context.Context) (io.ReadCloser, int64, error) { return s.Store.Open(ctx, s.Name) }
	return snapfile.Segment{Location: s.Location(), Revision: s.Revision, Open: open, Size: s.Size, SHA256: s.SHA256}
}

// Delete deletes the segment and its manifest.
func (s StoredSegment) Delete(ctx context.Context) error {
	if err := s.Store.Delete(ctx, s.Name); err != nil {
		return err
	}
	return s.Store.Delete(ctx, ManifestName(s.Name))
}

// Segments returns the segments among the files of a store, ordered for snapring.Follow. It omits those that were
// discarded.
func (c Catalog) Segments(ctx context.Context, store Store, files []File) (all []StoredSegment, err error) {
	files = slices.DeleteFunc(slices.Clone(files), func(f File) bool { return TimelineOfSegment(f.Name) == "" || f.Size == 0 })
	all = make([]StoredSegment, len(files))
	err = inParallel(ctx, len(files), func(ctx context.Context, i int) (err error) {
		all[i], err = c.DescribeSegment(ctx, store, files[i])
		return err
	})

	slices.SortFunc(all, func(a, b StoredSegment) int { return snapring.CompareSegments(a.Segment, b.Segment) })
	return all, err
}

// DescribeSegment fails only if the store cannot be read.
func (c Catalog) DescribeSegment(ctx context.Context, store Store, f File) (StoredSegment, error) {
	s := StoredSegment{Store: store}
	s.Name, s.Size = f.Name, f.Size
	stored, err := readRecord(ctx, store, ManifestName(f.Name))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		// A manifest follows its segment, so the writer may have been killed between the two.
		s.Damage = errNoManifest
		return s, nil
	case err != nil:
		s.Damage = errUnreadableManifest(err)
		return s, c.skipped.add(f.Name, err)
	}

	m, unverified := records.Verify[SegmentManifest](c.Keys, records.SegmentManifest, stored)
	if s.Damage = m.check(f.Name); s.Damage != nil {
		return s, nil
	}

	switch {
	case unverified == nil || !store.NeedsSignature():
	case len(c.Keys) == 0 || isOfOtherSecret(unverified):
		s.Unverified = errManifestUnverified(f.Name, unverified)
	default:
		// No other secret explains the signature, so the manifest is damaged or forged.
		s.Damage = errBadManifest
		return s, nil
	}

	m.Name = f.Name
	s.SegmentManifest = m
	if f.Size < m.Size { // it may have grown since the listing
		if f.Size, err = store.Size(ctx, f.Name); err != nil {
			s.Damage = fmt.Errorf("cannot be read: %w", err)
			return s, c.skipped.add(f.Name, err)
		}
	}
	if f.Size < m.Size {
		s.Damage = errWrongSize
	}

	return s, nil
}

// check returns a fault that continues a sentence which begins with the name of the segment.
func (m SegmentManifest) check(name string) error {
	hasChanges := m.After > 0 && m.Revision > m.After && m.Size > 0 && m.Size <= changes.MaxSegmentSize
	switch {
	case m.Format > SegmentFormat:
		return ErrLaterFormat
	case m.Format != SegmentFormat || !hasChanges || path.Base(m.Name) != path.Base(name):
		return errBadManifest
	}
	return nil
}
