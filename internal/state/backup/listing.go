package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Catalog finds snapshots in stores. Package catalog has the rules.
type Catalog struct {
	Stores   []Store
	Keys     signed.Keys // one of them is enough to verify a record
	ListsAll bool        // see maxPerCluster

	damaged []string // the digests of frequent snapshots that have failed their check
}

// Stored is a snapshot in a Store.
type Stored struct {
	Manifest // from the name of the file, if it has no manifest
	Store    Store
	// Unverified says why the manifest is only a claim, or is nil.
	Unverified error
	PassedOver bool // a restore has preferred an older snapshot
	damaged    bool
}

// Location returns the path or the URL of the snapshot.
func (s Stored) Location() string { return s.Store.Location(s.Name) }

// Source returns the snapshot, for which the caller sets the other fields.
func (s Stored) Source() snapfile.Source {
	source := SourceOf(s.Store, s.Name, nil)
	if s.Unverified == nil {
		source = SourceOf(s.Store, s.Name, &snapfile.Digest{Size: s.Size, SHA256: s.SHA256, HeaderSHA256: s.HeaderSHA256})
	}
	if s.IsFrequent() {
		source.Name = s.fileName(false).String()
	}
	return source
}

// IsCopy reports whether the snapshot was signed for another place.
func (s Stored) IsCopy() bool { return s.Unverified == nil && !belongsIn(s.Store, s.Directory) }

// Entry returns what the rules need to know.
func (s Stored) Entry() catalog.Entry {
	e := catalog.Entry{
		Location: s.Location(), Timeline: s.Timeline, Revision: s.Revision, Time: s.Time, Origin: s.Origin,
		NoQuorum: !s.Quorum, Corrupt: s.Corrupt, Copied: s.IsCopy(), Oldest: s.Oldest, Checkpoints: s.Checkpoints, Damaged: s.damaged,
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
	Forks     []catalog.Timeline
	Omitted   int // the number of old snapshots that were not read
}

// ForRules returns what the rules need to know.
func (l Listing) ForRules() catalog.Listing {
	rules := catalog.Listing{Forks: l.Forks}
	for _, s := range l.Snapshots {
		rules.Entries = append(rules.Entries, s.Entry())
	}
	return rules
}

// SnapshotOf is the reverse of Stored.Entry.
func (l Listing) SnapshotOf(e catalog.Entry) Stored {
	return l.Snapshots[slices.IndexFunc(l.Snapshots, func(s Stored) bool { return s.Time.Equal(e.Time) && s.Location() == e.Location })]
}

// List reads the manifests of all stores. It needs no private key.
func (c Catalog) List(ctx context.Context) (l Listing, err error) {
	for _, store := range c.Stores {
		if err := c.addStore(ctx, store, &l); err != nil {
			if _, hasCode := errors.AsType[*exit.Error](err); !hasCode {
				err = exit.Refused(err)
			}
			return Listing{}, err
		}
	}
	slices.SortStableFunc(l.Snapshots, byTime)
	for i, s := range l.Snapshots {
		l.Snapshots[i].PassedOver = catalog.Listing{Forks: l.Forks}.PassedOver(s.Entry())
		l.Snapshots[i].damaged = s.IsFrequent() && slices.Contains(c.damaged, s.SHA256)
	}
	return l, nil
}

func byTime(a, b Stored) int     { return cmp.Or(a.Time.Compare(b.Time), byRevision(a, b)) }
func byRevision(a, b Stored) int { return cmp.Compare(a.Revision, b.Revision) }

func (c Catalog) addStore(ctx context.Context, store Store, l *Listing) error {
	files, err := store.List(ctx)
	if err != nil {
		return err
	}
	var all []Stored
	for _, f := range files {
		if s, isSnapshot := storedByName(store, f); isSnapshot {
			all = append(all, s)
		}
	}
	recent := all
	if store.SignedAs() != "" && !c.ListsAll {
		recent = mostRecent(all)
	}
	l.Omitted += len(all) - len(recent)
	recent = append(recent, slotsAmong(store, files)...)
	if err := c.readManifests(ctx, recent); err != nil {
		return err
	}
	recent = slices.DeleteFunc(recent, func(s Stored) bool { return timelineOfSlot(s.Name) != "" && !s.IsFrequent() })
	forks, err := c.readForks(ctx, store, files)
	l.Snapshots, l.Forks = append(l.Snapshots, recent...), append(l.Forks, forks...)
	return err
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
	return slices.DeleteFunc(slices.Clone(all), func(s Stored) bool { return !isRecent[s.Name] })
}

func (c Catalog) readManifests(ctx context.Context, all []Stored) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var readers sync.WaitGroup
	for first := range bucket.Connections {
		readers.Go(func() {
			for i := first; i < len(all) && ctx.Err() == nil; i += bucket.Connections {
				if err := c.readManifest(ctx, &all[i]); err != nil {
					fail(err)
				}
			}
		})
	}
	readers.Wait()
	return context.Cause(ctx)
}

// readManifest completes a snapshot from storedByName. It fails only if a bucket cannot be read.
func (c Catalog) readManifest(ctx context.Context, s *Stored) error {
	if timelineOfSlot(s.Name) != "" {
		return c.readSlotManifest(ctx, s)
	}
	if s.Store.SignedAs() == "" {
		s.readOptionalManifest(ctx)
		return nil
	}
	stored, err := readRecord(ctx, s.Store, s.Name+manifestSuffix)
	isAbsent := errors.Is(err, fs.ErrNotExist)
	if err != nil && !isAbsent {
		return exit.NotNow(err)
	}
	m, err := verifyManifest(c.Keys, s.Name, stored)
	switch {
	case err == nil:
		s.Manifest = m
		return nil
	case isAbsent:
		err = bucket.ErrAbsent
	}
	s.addClaims(m)
	s.Unverified = errManifestUnverified(s.Name, err)
	return nil
}

func errManifestUnverified(name string, cause error) error {
	if isOfOtherSecret(cause) {
		cause = fmt.Errorf("%w (if that is a former secret of this cluster, pass it as --former-secret-file)", cause)
	}
	return fmt.Errorf("the manifest of %s %w: %w", format.Printable(name), ErrUnverified, cause)
}

// readOptionalManifest reads the hidden manifest of a file, or the one that was downloaded with it from a bucket.
func (s *Stored) readOptionalManifest(ctx context.Context) {
	for _, name := range []string{hiddenManifest(s.Name), s.Name + manifestSuffix} {
		stored, _ := readRecord(ctx, s.Store, name)
		m, _ := verifyManifest(nil, s.Name, stored)
		s.addClaims(m)
	}
}

// addClaims takes over what the name of a file cannot say, if the manifest agrees with that name.
func (s *Stored) addClaims(m Manifest) {
	if m.Format != manifestFormat || m.Cluster != s.Cluster || m.Revision != s.Revision {
		return
	}
	s.Timeline = catalog.ParseTimeline(m.Timeline.Value())
	s.Members, s.Origin, s.Etcd, s.Quorum, s.Corrupt, s.Oldest = m.Members, m.Origin, m.Etcd, m.Quorum, m.Corrupt, m.Oldest
}
