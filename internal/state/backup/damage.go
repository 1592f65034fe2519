package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// What a listing can show to be wrong with a file of a ring. Each text continues a sentence that begins with its name.
var (
	errNoManifest  = errors.New("has no manifest")
	errBadManifest = errors.New("has a manifest that is damaged, or describes another file")
	errWrongSize   = errors.New("does not have the size that its manifest states")
	errGone        = errors.New("is missing or empty")
	ErrLaterFormat = errors.New("has a format that needs a later release of elastic-etcd")
)

// Unusable is a file of a ring that no restore can use.
type Unusable struct {
	Location string
	Timeline snapcatalog.TimelineID
	Revision int64 // the last one that it should have, or zero if that is unknown
	Fault    error
}

// String says why the file is ignored, and that no reader deletes it.
func (u Unusable) String() string {
	if u.IsDiscarded() {
		return fmt.Sprintf("%s is ignored, because it %v", u.Location, u.Fault)
	}
	return fmt.Sprintf("%s is ignored, because it %v (the file is kept)", u.Location, u.Fault)
}

// IsDiscarded reports whether the ring itself may have given the file up.
func (u Unusable) IsDiscarded() bool { return errors.Is(u.Fault, errGone) }

// reach returns three revisions of a timeline: usable is the last one that can be restored, saved the last one that any
// verified manifest states, and awaited the last one in a segment whose snapshot was still being saved.
func (l Listing) reach(t snapcatalog.TimelineID) (usable, saved, awaited int64) {
	for _, s := range l.Snapshots {
		if s.Timeline.ID == t && s.Unverified == nil {
			saved = max(saved, s.Revision, s.ChangesUntil)
			if !s.damaged {
				usable = max(usable, s.Revision)
			}
		}
	}

	for _, s := range l.Segments {
		switch {
		case TimelineOfSegment(s.Name) != t || s.Unverified != nil:
		case s.AwaitsSnapshot:
			awaited = max(awaited, s.Revision)
		default:
			saved = max(saved, s.Revision)
		}
	}
	return usable, saved, awaited
}

// Losses says which files of a timeline may have had later revisions than any usable one, and which writes are thus
// lost. Unread names those that are only unreadable.
func (l Listing) Losses(t snapcatalog.TimelineID) (warnings []string) {
	const maxNamed = 3
	usable, saved, awaited := l.reach(t)
	for _, u := range l.Unusable {
		if mayBeNewer := u.Revision == 0 || u.Revision > usable; u.Timeline != t || !mayBeNewer || IsUnreadable(u.Fault) {
			continue
		}
		saved = max(saved, u.Revision)
		if len(warnings) < maxNamed {
			warnings = append(warnings, u.String())
		}
	}

	switch {
	case saved > usable:
		warnings = append(warnings, fmt.Sprintf("the writes of the revisions %d to %d cannot be restored from here, "+
			"because a snapshot or a file with changes is damaged or missing: look for another copy of the backups", usable+1, max(saved, awaited)))
	case awaited > usable:
		warnings = append(warnings, fmt.Sprintf("the writes of the revisions %d to %d cannot be restored yet, "+
			"because the snapshot before them is still being saved, or was interrupted", usable+1, awaited))
	}
	return warnings
}

// HasDigest reads a whole snapshot, and compares it with its manifest.
func HasDigest(ctx context.Context, s Store, m Manifest) (bool, error) {
	body, _, err := s.Open(ctx, m.Name)
	if err != nil {
		return false, err
	}
	defer body.Close()

	hash := sha256.New()
	_, err = io.Copy(hash, body)
	return hex.EncodeToString(hash.Sum(nil)) == m.SHA256, err
}

// damageKey includes the digest, because the next snapshot in the same slot is intact.
func damageKey(location, sha256 string) string { return location + " " + sha256 }

// asSubstitute takes the place of the digest in the damageKey of a snapshot to which the changes cannot be added.
const asSubstitute = "substitute"

// Without returns a catalog that does not choose a snapshot that was damaged or overwritten.
func (c Catalog) Without(s Stored) Catalog {
	c.damaged = append(slices.Clip(c.damaged), damageKey(s.Location(), s.SHA256))
	return c
}

// SkipDamaged returns a catalog without the file that cause says is damaged, and warns, if that file is in a ring.
// Otherwise it returns cause, because the loss of a whole day is for the operator to accept.
func (c Catalog) SkipDamaged(s Stored, cause error, log *logrus.Logger) (Catalog, error) {
	if !s.IsFrequent() || !snapfile.IsDamage(cause) {
		return c, cause
	}

	c.reportDamage(s, cause)
	log.Warnf("choosing another snapshot, because %v; this command deletes no file", cause)
	return c.withoutCause(s, cause), nil
}

// withoutCause returns a catalog without the file that has made a snapshot or its changes fail.
func (c Catalog) withoutCause(s Stored, cause error) Catalog {
	if segment, isOfSegment := s.segmentOf(cause); isOfSegment {
		c.damaged = append(slices.Clip(c.damaged), damageKey(segment.Location(), segment.SHA256))
		return c
	}
	if s.IsSubstitute() {
		c.damaged = append(slices.Clip(c.damaged), damageKey(s.Location(), asSubstitute))
		return c
	}
	return c.Without(s)
}

// IsOfFile reports whether an error is caused by one file, so that another may work.
func IsOfFile(err error) bool { return snapfile.IsDamage(err) || bucket.IsUnreadable(err) }

func (c Catalog) reportDamage(s Stored, cause error) {
	switch segment, isOfSegment := s.segmentOf(cause); {
	case c.OnDamage == nil || !IsOfFile(cause):
	case isOfSegment:
		c.OnDamage(segment.Name)
	case TimelineOfSlot(s.Name) != "":
		c.OnDamage(s.Name)
	}
}

// reportShortChain reports the manifest of the newest snapshot if it states more changes than the listing has found. The
// cause may be any of the manifests of its segments.
func (c Catalog) reportShortChain(snapshots []Stored) {
	if c.OnDamage == nil || len(snapshots) == 0 || len(c.damaged) > 0 {
		return
	}

	newest := slices.MaxFunc(snapshots, func(a, b Stored) int { return a.Confirmed.Compare(b.Confirmed) })
	if newest.ChangesUntil > newest.Revision {
		c.OnDamage(ManifestName(newest.Name))
	}
}

// segmentOf returns the segment that has caused an error.
func (s Stored) segmentOf(cause error) (_ StoredSegment, found bool) {
	failure, isOfSegment := errors.AsType[*snapfile.SegmentError](cause)
	for _, segment := range s.Changes.Segments {
		if isOfSegment && segment.Location() == failure.Location {
			return segment, true
		}
	}
	return StoredSegment{}, false
}

// withNextStep adds to the error of a damaged snapshot what the operator can use in its place.
func (c Catalog) withNextStep(ctx context.Context, damaged Stored, q snapcatalog.Query, cause error) error {
	refusal, isRefusal := errors.AsType[*exit.Error](cause)
	if !isRefusal || !IsOfFile(cause) || refusal.Hint != nil {
		return cause
	}

	segment, isOfSegment := damaged.segmentOf(cause)
	c, damaged = c.around(damaged)
	rest := c.Without(damaged)
	if isOfSegment {
		_, file := c.around(Stored{Store: segment.Store, Name: segment.Name, SHA256: segment.SHA256})
		rest = c.Without(file)
	}

	l, _ := c.ListReadable(ctx) // without a listing, there is no advice
	isOther := func(s Stored) bool { return s.Cluster == damaged.Cluster && s.Name != damaged.Name }
	if !isOfSegment && !slices.ContainsFunc(l.Snapshots, isOther) {
		return cause
	}

	q.Timeline = cmp.Or(q.Timeline, damaged.Timeline.ID)
	other, err := rest.Choose(ctx, "", q)
	if err != nil && isOfSegment {
		q.At = snapcatalog.Moment{Revision: max(segment.After, damaged.Changes.After)}
		other, err = rest.Choose(ctx, "", q)
	}

	state, line := other.State().Describe(time.Now()), func() advice.Shell { return c.line(other.RestoreArgs()) }
	if last := other.State().Revision; q.At.IsLatest() && last < damaged.Revision {
		state += fmt.Sprintf(", without the writes of the revisions %d to %d", last+1, damaged.Revision)
	}

	switch {
	case err == nil && isOther(other.Stored):
		refusal.Hint = advice.Of("another snapshot has %s; to use it, run: `%s`", state, line())
	case err == nil && isOfSegment:
		refusal.Hint = advice.Of("the changes before that file reach %s; to use them, run: `%s`", state, line())
	default:
		refusal.Hint = advice.Of("to look for another snapshot, run: `elastic-etcd snapshot list %s`", damaged.Store.Location(""))
	}
	return cause
}

// WithNextStepInHistory is like withNextStep, for a command that has failed to read the changes of keys in a named
// snapshot. Such a command takes no --at. In a directory or a bucket, it skips a damaged file only if that is in a
// ring.
func (c Catalog) WithNextStepInHistory(ctx context.Context, damaged Stored, cause error) error {
	refusal, isRefusal := errors.AsType[*exit.Error](cause)
	if !isRefusal || !IsOfFile(cause) || refusal.Hint != nil {
		return cause
	}

	c.reportDamage(damaged, cause)
	_, isOfSegment := damaged.segmentOf(cause)
	c, damaged = c.around(damaged)
	place := damaged.Store.Location("")
	other, err := c.Without(damaged).Choose(ctx, "", snapcatalog.Query{Timeline: damaged.Timeline.ID})
	hasOther := err == nil && other.Cluster == damaged.Cluster && other.Name != damaged.Name

	switch isSkipped := damaged.IsFrequent() && snapfile.IsDamage(cause); {
	case isSkipped && (hasOther || isOfSegment):
		refusal.Hint = advice.Of("to read the changes in all other files, run: `%s`",
			c.line(argsOf(damaged.Timeline.ID, snapcatalog.Moment{}, place)))
	case hasOther:
		refusal.Hint = advice.Of("to read the changes in the latest of the other snapshots, run: `%s`",
			c.line(argsOf("", snapcatalog.Moment{}, other.Location())))
	}
	return cause
}
