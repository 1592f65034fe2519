package snapfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"sync/atomic"
	"syscall"

	"golang.org/x/sync/errgroup"

	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/progress"
)

// Changes are the revisions that were saved after a snapshot.
type Changes struct {
	After    int64 // the revision of the snapshot
	Segments []Segment
	// See changes.Rebuild for these.
	Compacted    int64
	IsSubstitute bool
}

// Segment is a file with changes.
type Segment struct {
	Location string
	// Open returns an error that matches fs.ErrNotExist if there is no such file.
	Open func(context.Context) (body io.ReadCloser, size int64, err error)
	// Size and SHA256 describe the start of the file. What follows is a later append, or an interrupted one.
	Size   int64
	SHA256 string
}

// SegmentError means that a segment is damaged, overwritten or gone, or that its store has not delivered it.
type SegmentError struct {
	Location string
	Fault    error // continues a sentence that begins with the location
}

func (e *SegmentError) Error() string { return e.Location + " " + e.Fault.Error() }

func (e *SegmentError) Unwrap() error { return e.Fault }

func (s Segment) undelivered(cause error) error {
	return exit.NotNow(&SegmentError{s.Location, unreadable(cause)})
}

func (s Segment) refuse(fault error) error {
	return exit.Refused(defect{&SegmentError{s.Location, fault}})
}

// Fetch returns the content of the segment, if that matches its manifest.
func (s Segment) Fetch(ctx context.Context) ([]byte, error) {
	body, size, err := s.Open(ctx)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, s.refuse(errors.New("does not exist"))
	case err != nil:
		return nil, s.undelivered(err)
	}
	defer body.Close()

	if size < s.Size {
		return nil, s.refuse(errTruncated)
	}

	content := make([]byte, s.Size)
	switch _, err := io.ReadFull(body, content); {
	case errors.Is(err, syscall.EIO):
		// An I/O error of the disk counts as damage, whereas a broken download may succeed at the next attempt.
		return nil, s.refuse(unreadable(err))
	case err != nil:
		return nil, s.undelivered(err)
	}
	if Sum(content) != s.SHA256 {
		return nil, s.refuse(errOverwritten)
	}

	return content, nil
}

// blame names the segment in an error that its content has caused.
func (s Segment) blame(err error) error {
	fault, isFault := errors.AsType[changes.Fault](err)
	switch {
	case errors.Is(err, changes.ErrEncrypted):
		return s.refuseKey(ErrNoIdentity)
	case keyFault(err) != nil:
		return s.refuseKey(keyFault(err))
	case isFault:
		return s.refuse(fmt.Errorf("cannot be used: %s", fault.Error()))
	}
	return err
}

func (s Segment) refuseKey(fault error) error {
	return exit.Refused(fmt.Errorf("%s %w", s.Location, fault))
}

// EachChange calls do for the Changes after a revision, up to that of the source. It does not read the snapshot.
func (s Source) EachChange(ctx context.Context, after int64, do func(keyspace.Change) error) error {
	reader := changes.Reader{Identities: s.Identities, At: after, Until: s.Revision}
	for _, segment := range s.Changes.Segments {
		content, err := segment.Fetch(ctx)
		if err != nil {
			return err
		}

		err = reader.Read(content, func(p changes.Piece) error {
			for _, c := range p.Rows {
				if err := do(c); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return segment.blame(err)
		}
	}

	if last := s.Changes.Segments[len(s.Changes.Segments)-1]; reader.At < s.Revision {
		return last.refuse(fmt.Errorf("ends at revision %d instead of %d", reader.At, s.Revision))
	}
	return nil
}

// rebuild replaces the content by a database that also has the changes. That has no hash at its end, because all
// that went into it has been checked, and most readers would only compute the hash again.
func (in *input) rebuild(ctx context.Context) error {
	segments, size, err := in.fetchSegments(ctx)
	if err != nil {
		return err
	}
	defer segments.Close()

	var done atomic.Int64
	defer in.Meter.Start(progress.Task{What: "adding the changes to the snapshot", Size: 2 * size, Done: done.Load})()
	current := in.Changes.Segments[0]
	r := changes.Rebuild{
		Snapshot:     in.content,
		After:        in.Changes.After,
		Revision:     in.Revision,
		Compacted:    in.Changes.Compacted,
		IsSubstitute: in.Changes.IsSubstitute,
		Identities:   in.Identities,
		EachSegment: func(read func([]byte) error) error {
			stored := io.NewSectionReader(segments, 0, size)
			var content []byte
			for _, current = range in.Changes.Segments {
				content = slices.Grow(content[:0], int(current.Size))[:current.Size]
				if _, err := io.ReadFull(stored, content); err != nil {
					return in.errCopy(err)
				}
				if err := read(content); err != nil {
					return err
				}
				done.Add(current.Size)
			}
			return nil
		},
	}

	var unusable error
	err = in.replaceFile(in.content.Size(), func(to tempFile) (int64, error) {
		size, err := r.Write(to)
		// A full or failing disk says nothing about the content of the snapshot or the segments.
		if _, isOfDisk := errors.AsType[*fs.PathError](err); err != nil && !isOfDisk && !errors.Is(err, errNoRoom) {
			unusable = err
		}
		return size, err
	})

	switch _, isFault := errors.AsType[changes.Fault](unusable); {
	case isFault:
		return current.blame(unusable)
	case unusable != nil:
		return in.refuse(fmt.Errorf("is not a complete snapshot: %w", unusable))
	}
	return err
}

// parallelFetches hides the latency of a bucket.
const parallelFetches = 8

// fetchSegments copies the segments into a temporary file as they are stored, because a rebuild reads them twice.
func (in *input) fetchSegments(ctx context.Context) (file *os.File, size int64, err error) {
	for _, s := range in.Changes.Segments {
		size += s.Size
	}
	if room := roomIn(in.TempDirOrDefault()); size > room {
		return nil, 0, in.errNoRoom(room)
	}

	if file, err = unlinkedTempFile(in.TempDirOrDefault()); err != nil {
		return nil, 0, in.errCopy(err)
	}

	var done atomic.Int64
	defer in.Meter.Start(progress.Task{What: "reading the changes", Size: size, Done: done.Load})()
	fetches, ctx := errgroup.WithContext(ctx)
	fetches.SetLimit(parallelFetches)
	var end int64
	for _, s := range in.Changes.Segments {
		offset := end
		end += s.Size
		fetches.Go(func() error {
			content, err := s.Fetch(ctx)
			if err != nil {
				return err
			}
			if _, err := file.WriteAt(content, offset); err != nil {
				return in.errCopy(err)
			}
			done.Add(s.Size)
			return nil
		})
	}

	if err := fetches.Wait(); err != nil {
		file.Close()
		return nil, 0, err
	}
	return file, size, nil
}
