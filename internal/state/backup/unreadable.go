package backup

// A store that has checksums of its own answers with an error for a file that has rotted. It gives the same error while it is
// overloaded, or has lost a disk for a while. So a command does without such a file only if that loses no write, and otherwise
// leaves the choice to the operator.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// IsUnreadable reports whether a store has failed to deliver a file, although it could be reached.
func IsUnreadable(err error) bool {
	return bucket.IsUnreadable(err) || errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EACCES)
}

// maxSkipped is more than rot explains. Beyond it, the store as a whole is failing.
const maxSkipped = 8

// skippedFiles collects the files whose manifests a listing could not read.
type skippedFiles struct {
	mu    sync.Mutex
	files []skippedFile
}

type skippedFile struct {
	name  string
	cause error
}

// add returns an error if the listing has to fail. A nil receiver skips nothing.
func (s *skippedFiles) add(name string, cause error) error {
	if s == nil || !IsUnreadable(cause) {
		return exit.NotNow(cause)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.files) == maxSkipped {
		return exit.NotNow(cause)
	}
	s.files = append(s.files, skippedFile{name, cause})
	return nil
}

func errUnreadableManifest(cause error) error {
	return fmt.Errorf("has a manifest that cannot be read: %w", cause)
}

// SkippingUnreadable returns a catalog that takes a few files with unreadable manifests for unusable, instead of failing.
// That is no reason to delete them.
func (c Catalog) SkippingUnreadable() Catalog {
	c.skipped = &skippedFiles{}
	return c
}

// ListReadable is like List, with SkippingUnreadable.
func (c Catalog) ListReadable(ctx context.Context) (Listing, error) {
	c = c.SkippingUnreadable()
	l, err := c.List(ctx)
	l.skipped = c.skipped.files
	return l, err
}

// checkSkipped fails if a file that the listing has skipped may have later writes than the choice.
func (c Catalog) checkSkipped(l Listing, latest Choice) error {
	statesLaterChanges := func(s Stored) bool { return s.Timeline.ID == latest.Timeline.ID && s.ChangesUntil > latest.Revision }
	for _, f := range l.skipped {
		mayBeLater := true // only its manifest has the revision of a frequent snapshot
		if daily, isDaily := snapfile.ParseName(f.name); isDaily {
			mayBeLater = daily.At.After(latest.Time)
		} else if timeline := TimelineOfSegment(f.name); timeline != "" {
			mayBeLater = timeline == latest.Timeline.ID && slices.ContainsFunc(l.Snapshots, statesLaterChanges)
		}
		if mayBeLater {
			return c.errMayLoseWrites(f.cause, latest)
		}
	}
	return nil
}

// SkipFailed is like SkipDamaged. It also skips a file that a bucket has not delivered, if others have the chosen revision.
func (c Catalog) SkipFailed(ctx context.Context, choice Choice, q snapcatalog.Query, cause error, log *logrus.Logger) (Catalog, error) {
	if !bucket.IsUnreadable(cause) {
		return c.SkipDamaged(choice.Stored, cause, log)
	}

	c.reportDamage(choice.Stored, cause)
	rest := c.withoutCause(choice.Stored, cause)
	other, err := rest.Choose(ctx, "", q)
	switch {
	case err != nil || other.Timeline.ID != choice.Timeline.ID:
		return c, cause
	case other.State().Revision < choice.State().Revision:
		return c, c.errMayLoseWrites(cause, other)
	}

	log.Warnf("choosing another snapshot, because of this error: %v", cause)
	return rest, nil
}

func (c Catalog) errMayLoseWrites(cause error, readable Choice) error {
	return exit.NotNow(cause).WithHintf("try again later. If the error stays, the file is damaged: "+
		"to do without it, and lose any write after revision %d, run: `%s`", readable.State().Revision, c.line(readable.RestoreArgs()))
}
