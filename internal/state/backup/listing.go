package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Catalog finds snapshots in stores. Package snapcatalog has the rules.
type Catalog struct {
	Stores   []Store
	Keys     signed.Keys // one of them is enough to verify a record
	ListsAll bool        // see maxPerCluster
	// Alternative is named if a store cannot be listed, unless it has no snapshot either. It may be empty.
	Alternative Directory
	// OnDamage gets the name of each file of a ring that fails its check. It may be nil.
	OnDamage func(name string)
	// Command is the operator's command line without --at, --timeline and the place, for the lines that hints print. If
	// it is empty, they begin with elastic-etcd restore.
	Command []string

	damaged []string      // the damageKey of each file that has failed its check
	skipped *skippedFiles // see SkippingUnreadable
	// undelivered is the error of the last file that SkipFailed has skipped although it may be intact.
	undelivered error
}

// CatalogOf returns the catalog of one store.
func CatalogOf(s Store, keys signed.Keys) Catalog { return Catalog{Stores: []Store{s}, Keys: keys} }

// Stored is a snapshot in a Store.
type Stored struct {
	Manifest // from the name of the file, if it has no manifest
	Store    Store
	// Changes extend a frequent snapshot. Its revision, its time and its checkpoints then include them.
	Changes Changes
	// Unverified says why the manifest is only a claim, or is nil.
	Unverified     error
	PassedOver     bool // a restore has preferred an older snapshot
	LacksSignature bool // one of the keys has not signed it

	damaged        bool
	isNoSubstitute bool      // it has failed as one, and may still be of use by itself
	hasItsSize     bool      // the file is as large as its manifest says
	unusable       *Unusable // for a slot
	unreadable     error     // why its manifest could not be read, so that nothing says whether it may be deleted
}

// Location returns the path or the URL of the snapshot.
func (s Stored) Location() string { return s.Store.Location(s.Name) }

// Source returns the snapshot without its changes. The caller sets the other fields.
func (s Stored) Source() snapfile.Source {
	source := SourceOf(s.Store, s.Name, nil)
	if s.Unverified == nil {
		source = SourceOf(s.Store, s.Name, &snapfile.Digest{Size: s.Size, SHA256: s.SHA256, HeaderSHA256: s.HeaderSHA256})
	}
	if s.IsFrequent() {
		source.Name = snapdir.Name{At: s.FileTime(), Cluster: s.Cluster, Revision: s.FileRevision()}.String()
	}
	return source
}

// HasUnreadableManifest reports whether the store has failed to deliver the manifest.
func (s Stored) HasUnreadableManifest() bool { return s.unreadable != nil }

// IsCopy reports whether the snapshot was signed for another place.
func (s Stored) IsCopy() bool { return s.Unverified == nil && !belongsIn(s.Store, s.Directory) }

// Entry returns what the rules need to know.
func (s Stored) Entry() snapcatalog.Entry {
	e := snapcatalog.Entry{
		Location:     s.Location(),
		Timeline:     s.Timeline,
		Revision:     s.Revision,
		Time:         s.Time,
		Origin:       s.Origin,
		Kind:         s.Kind,
		SavedBy:      s.SavedBy,
		Etcd:         s.Etcd,
		AuthRevision: s.AuthRevision,
		AuthChanged:  s.AuthChanged,
		NoQuorum:     !s.Quorum,
		Corrupt:      s.Corrupt,
		Copied:       s.IsCopy(),
		Oldest:       s.Oldest,
		Checkpoints:  s.Checkpoints,
		Damaged:      s.damaged,
	}
	e.Timeline.Cluster = s.Cluster
	if s.Unverified != nil {
		e.Unverified = s.Unverified.Error()
	}

	return e
}

// Listing is the content of the stores of a Catalog.
type Listing struct {
	Snapshots []Stored // the oldest first
	Segments  []StoredSegment
	Unusable  []Unusable
	Forks     []snapcatalog.Timeline
	Omitted   int // the number of old snapshots that were not read

	skipped  []skippedFile
	modified map[string]time.Time // by location
}

// ForRules returns what the rules need to know.
func (l Listing) ForRules() snapcatalog.Listing {
	rules := snapcatalog.Listing{Forks: l.Forks}
	for _, s := range l.Snapshots {
		rules.Entries = append(rules.Entries, s.Entry())
	}
	return rules
}

// SnapshotOf is the reverse of Stored.Entry.
func (l Listing) SnapshotOf(e snapcatalog.Entry) Stored {
	return l.Snapshots[slices.IndexFunc(l.Snapshots, func(s Stored) bool { return s.Time.Equal(e.Time) && s.Location() == e.Location })]
}

// List reads the manifests of all stores. It needs no private key.
func (c Catalog) List(ctx context.Context) (l Listing, err error) {
	l.modified = map[string]time.Time{}
	for _, store := range c.Stores {
		if c.skipped != nil { // one store may be failing while another one works
			c = c.SkippingUnreadable()
		}
		if err := c.addStore(ctx, store, &l); err != nil {
			switch failure, hasCode := errors.AsType[*exit.Error](err); {
			case !hasCode:
				err = exit.Refused(err)
			case failure.Hint == nil && c.Alternative != "":
				failure.Hint = c.Alternative.offer(ctx)
			}
			return Listing{}, err
		}
	}

	slices.SortStableFunc(l.Snapshots, byTime)
	for i, s := range l.Snapshots {
		l.Snapshots[i].PassedOver = snapcatalog.Listing{Forks: l.Forks}.PassedOver(s.Entry())
	}

	return l, nil
}

// offer advises to use a host's directory in place of its bucket, or is nil if it has no snapshot.
func (d Directory) offer(ctx context.Context) advice.Advice {
	if local, _ := CatalogOf(d, nil).ListReadable(ctx); len(local.Snapshots) == 0 {
		return nil
	}
	return advice.Text("this host has snapshots on its disk, which may be older; to use them, pass " +
		format.ShellWord(string(d)) + " as the last argument")
}

func byTime(a, b Stored) int     { return cmp.Or(a.Time.Compare(b.Time), byRevision(a, b)) }
func byRevision(a, b Stored) int { return cmp.Compare(a.Revision, b.Revision) }

func (c Catalog) addStore(ctx context.Context, store Store, l *Listing) error {
	files, err := store.List(ctx)
	if err != nil {
		return err
	}

	var all []Stored
	listed := map[string]File{}
	for _, f := range files {
		listed[f.Name], l.modified[store.Location(f.Name)] = f, f.Modified
		if s, isSnapshot := storedByName(store, f); isSnapshot {
			all = append(all, s)
		}
	}

	recent := all
	if store.NeedsSignature() && !c.ListsAll {
		recent = mostRecent(all)
	}

	l.Omitted += len(all) - len(recent)
	if err := c.readManifests(ctx, recent); err != nil {
		return err
	}

	ofRings, err := c.readRings(ctx, store, files, l)
	if err != nil {
		return err
	}

	for i, s := range recent {
		recent[i].damaged = c.isDamaged(s.Location(), s.SHA256)
		recent[i].isNoSubstitute = c.isDamaged(s.Location(), asSubstitute)
	}

	forks, err := c.readForks(ctx, store, files)
	if err != nil {
		return err
	}

	skipped, err := c.skipped.of(store, listed)
	l.Snapshots = slices.Concat(l.Snapshots, recent, ofRings)
	l.Forks = append(l.Forks, forks...)
	l.skipped = append(l.skipped, skipped...)
	return err
}

func (c Catalog) isDamaged(location, sha256 string) bool {
	return slices.Contains(c.damaged, damageKey(location, sha256))
}

// readRings returns the frequent snapshots with their changes, and adds the segments and the unusable files to a
// listing.
func (c Catalog) readRings(ctx context.Context, store Store, files []File, l *Listing) (snapshots []Stored, err error) {
	slots, err := c.Slots(ctx, store, files)
	if err != nil {
		return nil, err
	}

	gone, ofGone := slotsWithoutFile(store, files), c
	if c.skipped != nil { // nothing can be restored from these anyway
		ofGone = c.SkippingUnreadable()
	}
	if err := ofGone.readManifests(ctx, gone); err != nil {
		return nil, err
	}
	for _, s := range filter.Keep(gone, Stored.IsFrequent) {
		l.Unusable = append(l.Unusable, Unusable{s.Location(), s.Timeline.ID, s.Revision, errGone})
	}

	for _, s := range slots {
		s.damaged = c.isDamaged(s.Location(), s.SHA256)
		if s.IsFrequent() {
			snapshots = append(snapshots, s)
		} else if s.unusable != nil {
			l.Unusable = append(l.Unusable, *s.unusable)
		}
	}

	segments, err := c.Segments(ctx, store, files)
	if err != nil {
		return nil, err
	}

	for i, s := range segments {
		if s.Damage != nil {
			l.Unusable = append(l.Unusable, Unusable{s.Location(), TimelineOfSegment(s.Name), s.Revision, s.Damage})
		} else if c.isDamaged(s.Location(), s.SHA256) {
			segments[i].Damage = errors.New("has failed its check")
		}
	}

	attachChanges(snapshots, segments)
	c.reportShortChain(snapshots)
	l.Segments = append(l.Segments, segments...)
	return snapshots, nil
}

// slotsWithoutFile returns the slots of which only the manifest is left. In a bucket, that is normal for a discarded
// one.
func slotsWithoutFile(store Store, files []File) (slots []Stored) {
	sizes := map[string]int64{}
	for _, f := range files {
		sizes[f.Name] = f.Size
	}
	for _, f := range files {
		if name, isManifest := strings.CutSuffix(f.Name, ManifestSuffix); isManifest && TimelineOfSlot(name) != "" && sizes[name] == 0 {
			slots = append(slots, Stored{Name: name, Store: store})
		}
	}
	return slots
}

func storedByName(store Store, f File) (s Stored, isSnapshot bool) {
	n, isSnapshot := snapfile.ParseName(f.Name)
	m := Manifest{Name: f.Name, Size: f.Size, Cluster: n.Cluster, Revision: n.Revision, Time: n.At, Quorum: true}
	return Stored{Manifest: m, Store: store}, isSnapshot
}

// maxPerCluster limits the requests for a bucket that has collected snapshots for years.
const maxPerCluster = 500

// mostRecent returns the snapshots that are among the last of their cluster, by time or by revision.
func mostRecent(all []Stored) []Stored {
	isRecent := map[string]bool{}
	for _, order := range []func(a, b Stored) int{byTime, byRevision} {
		count := map[joiner.ID]int{}
		for _, s := range slices.Backward(slices.SortedStableFunc(slices.Values(all), order)) {
			count[s.Cluster]++
			isRecent[s.Name] = isRecent[s.Name] || count[s.Cluster] <= maxPerCluster
		}
	}
	return filter.Keep(all, func(s Stored) bool { return isRecent[s.Name] })
}

// readManifests begins with the last, because the first ones are the likeliest to be archived.
func (c Catalog) readManifests(ctx context.Context, all []Stored) error {
	return inParallel(ctx, len(all), func(ctx context.Context, i int) error {
		return c.readManifest(ctx, &all[len(all)-1-i])
	})
}

// inParallel makes so many requests, until one fails.
func inParallel(ctx context.Context, count int, request func(ctx context.Context, i int) error) error {
	requests, untilFailure := errgroup.WithContext(ctx)
	requests.SetLimit(bucket.Connections)
	for i := 0; i < count && untilFailure.Err() == nil; i++ {
		requests.Go(func() error { return request(untilFailure, i) })
	}
	return cmp.Or(requests.Wait(), context.Cause(ctx))
}

// Describe returns a snapshot with the content of its manifest. The size of the file may be unknown. It fails only if
// the store cannot be read.
func (c Catalog) Describe(ctx context.Context, store Store, f File) (Stored, error) {
	s, _ := storedByName(store, f)
	err := c.readManifest(ctx, &s)
	return s, err
}

// readManifest completes a snapshot from storedByName. Afterwards, IsFrequent is false for a slot whose manifest is damaged,
// or describes the snapshot that the slot had before.
func (c Catalog) readManifest(ctx context.Context, s *Stored) error {
	isSlot, needsSignature := TimelineOfSlot(s.Name) != "", s.Store.NeedsSignature()
	stored, err := readRecord(ctx, s.Store, s.Name+ManifestSuffix)
	if err != nil && !needsSignature && !isSlot { // only a file that was downloaded from a bucket has a visible manifest
		stored, err = readRecord(ctx, s.Store, hiddenManifest(s.Name))
	}

	switch {
	case err == nil:
		c.skipped.countRead()
	case !needsSignature && isNoFile(err):
		// A daily snapshot in a directory needs no manifest. A slot without one is marked as unusable below.
	case !needsSignature && !isSlot: // it can be restored without its manifest
		s.unreadable = err
	case errors.Is(err, fs.ErrNotExist):
		// A manifest follows its snapshot, so the upload may have been interrupted between the two.
		s.Unverified = errManifestUnverified(s.Name, bucket.ErrAbsent)
		s.unusable = &Unusable{s.Location(), TimelineOfSlot(s.Name), 0, errNoManifest}
		return nil
	default:
		s.unreadable = err
		if needsSignature {
			s.Unverified = errManifestUnverified(s.Name, err)
		}
		s.unusable = &Unusable{s.Location(), TimelineOfSlot(s.Name), 0, errUnreadableManifest(err)}
		return c.skipped.add(s.Name, err)
	}

	m, unverified := verifyManifest(c.Keys, cmp.Or(NameInStore(s.Name), s.Name), stored)
	s.hasItsSize = s.Size == 0 || s.Size == m.Size
	isWholeSlot := m.Format == ManifestFormat && m.IsFrequent() && m.Revision > 0 && m.Timeline.ID == TimelineOfSlot(s.Name) && s.hasItsSize
	// A manifest that our own secret rejects is damaged. It must not make the choice unclear, as one of another secret does.
	isDamaged := needsSignature && unverified != nil && len(c.Keys) > 0 && !isOfOtherSecret(unverified)
	switch {
	case isSlot && isWholeSlot && !isDamaged:
		m.Name = s.Name
		s.Manifest = m
	case isSlot:
		unverified = cmp.Or(unverified, errors.New("it describes another snapshot"))
		s.unusable = &Unusable{s.Location(), TimelineOfSlot(s.Name), 0, errBadManifest}
		if len(stored) == 0 {
			s.unusable.Fault = errNoManifest
		} else if m.IsFrequent() && !isDamaged && !s.hasItsSize {
			s.unusable.Revision, s.unusable.Fault = m.Revision, errWrongSize
		}
	case needsSignature && unverified == nil:
		_, notByAll := signed.Verify(c.Keys, records.Manifest.Kind, stored)
		s.LacksSignature = notByAll != nil
		s.Manifest = m
	default:
		s.addClaims(m)
	}

	if needsSignature && unverified != nil {
		s.Unverified = errManifestUnverified(s.Name, unverified)
	}

	return nil
}

// isNoFile reports whether a directory has no regular file by a name. Any other error may hide one.
func isNoFile(err error) bool {
	kinds := []error{fs.ErrNotExist, syscall.ENOTDIR, syscall.EISDIR, syscall.ELOOP, syscall.ENAMETOOLONG}
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

// Slots returns the files in the rings of a store, including those without a usable manifest.
func (c Catalog) Slots(ctx context.Context, store Store, files []File) (slots []Stored, err error) {
	for _, f := range files {
		if TimelineOfSlot(f.Name) != "" && f.Size > 0 {
			slots = append(slots, Stored{Name: f.Name, Size: f.Size, Store: store})
		}
	}
	return slots, c.readManifests(ctx, slots)
}

func errManifestUnverified(name string, cause error) error {
	if isOfOtherSecret(cause) {
		cause = fmt.Errorf("%w (if that is a former secret of this cluster, pass it as --former-secret-file)", cause)
	}
	return fmt.Errorf("the manifest of %s %w: %w", format.Printable(name), ErrUnverified, cause)
}

// addClaims takes over what the name of a file cannot say, if the manifest agrees with that name.
func (s *Stored) addClaims(m Manifest) {
	if m.Format != ManifestFormat || m.Cluster != s.Cluster || m.Revision != s.Revision {
		return
	}
	s.Timeline = snapcatalog.ParseTimeline(m.Timeline.Value())
	s.AuthRevision = m.AuthRevision
	s.HasAuth = m.HasAuth
	s.SavedBy = m.SavedBy
	s.Members = m.Members
	s.Recipients = m.Recipients
	s.Origin = m.Origin
	s.Kind = m.Kind
	s.Etcd = m.Etcd
	s.Quorum = m.Quorum
	s.Corrupt = m.Corrupt
	s.Oldest = m.Oldest
}
