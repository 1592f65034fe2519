package backup

// A store may list a file and not deliver it: a lifecycle rule has archived it, a policy forbids it, it fails the
// store's own checksums, or the store is overloaded. The reader cannot tell how long that lasts. So a command does
// without such a file if that loses no write, and otherwise leaves the choice to the operator.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// IsUnreadable reports whether a store has failed to deliver a file, although it could be reached.
func IsUnreadable(err error) bool {
	isOfDisk := errors.Is(err, syscall.EIO) || errors.Is(err, syscall.ESTALE) || errors.Is(err, fs.ErrPermission)
	return isOfDisk || bucket.IsUnreadable(err)
}

// maxFailures ends the listing of a bucket that has delivered no manifest yet, because each failed request was repeated
// with pauses. A refusal is quick, so there is no limit on those.
const maxFailures = 16

// skippedFiles collects the files whose records a listing could not read.
type skippedFiles struct {
	mu       sync.Mutex
	files    []skippedFile
	failures int
	hasRead  bool
}

// skippedFile is a snapshot or a segment whose manifest is unreadable, or the unreadable record of a fork.
type skippedFile struct {
	File
	location string
	cause    error
}

// add returns an error if the listing has to fail. A nil receiver skips nothing.
func (s *skippedFiles) add(name string, cause error) error {
	if s == nil || !IsUnreadable(cause) {
		return exit.NotNow(cause)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if bucket.IsUnreadable(cause) && !bucket.IsFinal(cause) {
		s.failures++
	}
	if s.failures > maxFailures && !s.hasRead {
		return exit.NotNow(cause)
	}
	s.files = append(s.files, skippedFile{Name: name, cause: cause})
	return nil
}

// countRead records that the store has delivered a manifest.
func (s *skippedFiles) countRead() {
	if s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.hasRead = true
	}
}

// of returns the skipped files with what the listing of their store says about them. It fails if a bucket has delivered
// no manifest at all, because then the fault is not that of some files.
func (s *skippedFiles) of(store Store, listed map[string]File) ([]skippedFile, error) {
	if s == nil || len(s.files) == 0 {
		return nil, nil
	}

	slices.SortFunc(s.files, func(a, b skippedFile) int { return strings.Compare(a.Name, b.Name) })
	if store.NeedsSignature() && !s.hasRead {
		return nil, exit.NotNow(s.files[len(s.files)-1].cause)
	}

	for i, f := range s.files {
		s.files[i].File, s.files[i].location = listed[f.Name], store.Location(f.Name)
	}
	return s.files, nil
}

func errUnreadableManifest(cause error) error {
	return fmt.Errorf("has a manifest that cannot be read: %w", cause)
}

// SkippingUnreadable returns a catalog that takes files with unreadable manifests for unusable, instead of failing.
// That is no reason to delete them.
func (c Catalog) SkippingUnreadable() Catalog {
	c.skipped = &skippedFiles{}
	return c
}

// ListReadable is like List, with SkippingUnreadable.
func (c Catalog) ListReadable(ctx context.Context) (Listing, error) {
	return c.SkippingUnreadable().List(ctx)
}

// Unread returns the warning that names the files which the listing has skipped, or nil.
func (l Listing) Unread() (warnings []string) {
	if len(l.skipped) == 0 {
		return nil
	}

	first := l.skipped[0]
	if others := len(l.skipped) - 1; others > 0 {
		return []string{fmt.Sprintf(
			"%s and %s are ignored, because they or their manifests cannot be read; the files are kept: %v",
			first.location, format.Count(others, "other file", "other files"), first.cause)}
	}
	return []string{fmt.Sprintf("%s is ignored, because it or its manifest cannot be read; the file is kept: %v",
		first.location, first.cause)}
}

// timeline returns the timeline that the name of a file states, or "" for a daily snapshot.
func (f skippedFile) timeline() snapcatalog.TimelineID {
	if id, isFork := strings.CutPrefix(f.Name, forkPrefix); isFork {
		return snapcatalog.TimelineID(id)
	}
	return max(TimelineOfSlot(f.Name), TimelineOfSegment(f.Name))
}

func (f skippedFile) isFork() bool { return strings.HasPrefix(f.Name, forkPrefix) }

// MayHaveLater returns the error of a skipped file that may have later data than a choice, or nil. The parameter only
// is the operator's --timeline, or "".
func (l Listing) MayHaveLater(c Choice, only snapcatalog.TimelineID) error {
	return l.firstLater(l.skipped, c, only)
}

func (l Listing) firstLater(files []skippedFile, c Choice, only snapcatalog.TimelineID) error {
	for _, f := range files {
		if l.mayBeLater(f, c, only != "") {
			return f.cause
		}
	}
	return nil
}

// mayBeLater is false only with evidence. The name of a daily snapshot has its time and its revision. That of any other
// file has only its timeline.
func (l Listing) mayBeLater(f skippedFile, c Choice, isTimelineGiven bool) bool {
	if daily, isDaily := snapfile.ParseName(f.Name); isDaily {
		until := c.currentUntil().Truncate(time.Second)
		isInSameSecond := daily.At.Equal(until) && daily.Revision > c.State().Revision
		return (daily.At.After(until) || isInSameSecond) && (daily.Cluster == c.Cluster || !isTimelineGiven)
	}

	isSegment := TimelineOfSegment(f.Name) != ""
	switch t := f.timeline(); {
	case f.isFork():
		return !isTimelineGiven && l.mayBePending(f) && !l.wasWrittenBefore(f, c)
	case t != c.Timeline.ID: // a segment is of no use without a snapshot, for which the same is asked
		return !isTimelineGiven && !isSegment && !c.Timeline.HasReplaced(t) && !l.wasWrittenBefore(f, c)
	}

	// The manifest of the newest snapshot states how far the changes go. If they are out of reach, any file may be the
	// link.
	usable, saved, _ := l.reach(c.Timeline.ID)
	return saved > usable || (!isSegment && !l.wasWrittenBefore(f, c))
}

// currentUntil returns the last time at which the cluster is known to have had no later revision than the chosen one.
func (c Choice) currentUntil() time.Time {
	state := c.State()
	hasAllChanges := state.Revision == c.Revision && c.Revision >= c.ChangesUntil
	if hasAllChanges && c.Confirmed.After(state.Time) {
		return c.Confirmed
	}
	return state.Time
}

// wasWrittenBefore reports whether a skipped file is certainly older than the data of a choice. Two comparisons must
// agree, because each can mislead. The file's time is compared with that of the data, but the store's clock may be
// behind those of the hosts. It is also compared with the times of the choice's files, but those say nothing about the
// order once the files have been copied. A copy has a later time than the data, though, and so fails the other
// comparison.
func (l Listing) wasWrittenBefore(f skippedFile, c Choice) bool {
	isBefore := func(location string) bool { return f.Modified.Before(l.modified[location]) }
	isBeforeSegment := func(s StoredSegment) bool { return isBefore(s.Location()) }
	isBeforeFiles := isBefore(c.Location()) || isBefore(c.Store.Location(ManifestName(c.Name))) ||
		slices.ContainsFunc(c.Changes.Segments, isBeforeSegment)
	return !f.Modified.IsZero() && isBeforeFiles && f.Modified.Before(c.currentUntil())
}

// mayBePending reports whether the record of a fork may still matter: until its timeline has a snapshot, or was
// replaced.
func (l Listing) mayBePending(fork skippedFile) bool {
	return !slices.ContainsFunc(l.Snapshots, func(s Stored) bool {
		return s.Unverified == nil && (s.Timeline.ID == fork.timeline() || s.Timeline.HasReplaced(fork.timeline()))
	})
}

// CheckForks fails if the unreadable record of a restore may name a snapshot that a restore still needs, so that none
// must be pruned.
func (l Listing) CheckForks() error {
	for _, f := range l.skipped {
		hasOutlivedIt := func(s Stored) bool { return s.Unverified == nil && l.wasWrittenBefore(f, Choice{Stored: s}) }
		if f.isFork() && l.mayBePending(f) && !slices.ContainsFunc(l.Snapshots, hasOutlivedIt) {
			return exit.NotNow(f.cause)
		}
	}
	return nil
}

// unreadableOfRing returns the error of a file of the ring of a timeline that was skipped, or nil.
func (l Listing) unreadableOfRing(t snapcatalog.TimelineID) error {
	for _, f := range l.skipped {
		if !f.isFork() && t != "" && f.timeline() == t {
			return f.cause
		}
	}
	return nil
}

// mayHaveOtherLineage returns the error of a skipped file that may be of a later timeline than those of a lineage, or
// nil.
func (l Listing) mayHaveOtherLineage(lineage snapcatalog.Lineage) error {
	isOutside := func(f skippedFile) bool {
		daily, isDaily := snapfile.ParseName(f.Name)
		return !slices.ContainsFunc(lineage, func(h snapcatalog.History) bool {
			return (isDaily && daily.Cluster == h.Timeline.Cluster) || (!isDaily && f.timeline() == h.Timeline.ID)
		})
	}

	head, exists := l.choiceAt(lineage, snapcatalog.Moment{})
	if !exists {
		return nil
	}
	return l.firstLater(filter.Keep(l.skipped, isOutside), head, "")
}

// mayHaveMoment returns the error of a skipped file that may have a moment which no other has, or nil. The parameter
// before is the nearest earlier moment that can be read, or zero.
func (l Listing) mayHaveMoment(lineage snapcatalog.Lineage, m, before snapcatalog.Moment, only snapcatalog.TimelineID) error {
	files := filter.Drop(l.skipped, func(f skippedFile) bool {
		daily, isDaily := snapfile.ParseName(f.Name)
		isOfOtherTimeline := only != "" && !isDaily && f.timeline() != only
		return f.isFork() || isOfOtherTimeline || (isDaily && daily.Revision < m.Revision)
	})

	if earlier, exists := l.choiceAt(lineage, before); exists && !before.IsLatest() {
		// The manifests show missing changes only at the end of a ring, and this moment may lie in a gap.
		files = filter.Keep(files, func(f skippedFile) bool {
			isLaterOfRing := f.timeline() == earlier.Timeline.ID && !l.wasWrittenBefore(f, earlier)
			return isLaterOfRing || l.mayBeLater(f, earlier, only != "")
		})
	}
	if len(files) > 0 {
		return files[0].cause
	}
	return nil
}

// isUndelivered reports whether cause says that the store has not delivered a snapshot or one of its segments. EIO
// counts as damage here, because the disk has tried long enough.
func (s Stored) isUndelivered(cause error) bool {
	failure, isOfPath := errors.AsType[*fs.PathError](cause)
	_, isOfSegment := s.segmentOf(cause)
	isOfItsFile := isOfSegment || (isOfPath && failure.Path == s.Location()) // and not of a temporary copy
	return bucket.IsUnreadable(cause) || (isOfItsFile && errors.Is(cause, syscall.EACCES))
}

// SkipFailed is like SkipDamaged. It also skips a file that the store has not delivered, if others have the chosen
// revision.
func (c Catalog) SkipFailed(
	ctx context.Context, choice Choice, q snapcatalog.Query, cause error, log *logrus.Logger,
) (_ Catalog, err error) {
	var rest Catalog
	if choice.isUndelivered(cause) {
		c.reportDamage(choice.Stored, cause)
		rest = c.withoutCause(choice.Stored, cause)
		rest.undelivered = cause
	} else if rest, err = c.SkipDamaged(choice.Stored, cause, log); err != nil || rest.undelivered == nil {
		return rest, err
	}

	// This also holds if the file that has taken the place of an unreadable one turns out to be damaged.
	other, err := rest.Choose(ctx, "", q)
	switch {
	case err != nil || other.Timeline.ID != choice.Timeline.ID:
		// No other file of this timeline can take its place, and the store may still deliver it later.
		return c, rest.undelivered
	case other.State().Revision < choice.State().Revision:
		return c, c.errMayLoseWrites(rest.undelivered, other)
	case choice.isUndelivered(cause):
		log.Warnf("choosing another snapshot, because of this error: %v; the file is kept", cause)
	}
	return rest, nil
}

// SkipInHistory is like SkipFailed, for a command that reads the changes of keys from one snapshot after the other, and
// shows the gaps. It skips a file that the store has not delivered if another snapshot has later revisions.
func (c Catalog) SkipInHistory(s Stored, lineage snapcatalog.Lineage, cause error, log *logrus.Logger) (Catalog, error) {
	if _, _, hasLater := lineage.Next(s.Revision + 1); !hasLater || !s.isUndelivered(cause) {
		return c.SkipDamaged(s, cause, log)
	}

	log.Warnf("choosing another snapshot, because of this error: %v; the file is kept", cause)
	return c.withoutCause(s, cause), nil
}

func (c Catalog) errMayLoseWrites(cause error, readable Choice) error {
	return exit.NotNow(cause).WithHintf("try again later, or make the file readable. "+
		"To do without it, and lose any write after revision %d, run: `%s`",
		readable.State().Revision, c.line(readable.RestoreArgs()))
}
