package snapfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/util/exit"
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
	Revision int64 // the last one in it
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
func (c Changes) blame(err error) error {
	at, isOfSegment := errors.AsType[changes.SegmentError](err)
	if !isOfSegment || at.Index < 0 {
		return err
	}

	s := c.Segments[at.Index]
	fault, isFault := errors.AsType[changes.Fault](err)
	switch {
	case errors.Is(err, changes.ErrEncrypted):
		return s.refuseKey(ErrNoIdentity)
	case keyFault(err) != nil:
		return s.refuseKey(keyFault(err))
	case isFault:
		return s.refuse(fmt.Errorf("cannot be used: %s", fault.Error()))
	}
	return at.Unwrap()
}

func (s Segment) refuseKey(fault error) error {
	return exit.Refused(fmt.Errorf("%s %w", s.Location, fault))
}

// EachChange calls do for the Changes after a revision, up to that of the source. It does not read the snapshot.
func (s Source) EachChange(ctx context.Context, after int64, do func(keyspace.Change) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	fetch := func(i int) ([]byte, error) { return s.Changes.Segments[i].Fetch(ctx) }
	reader := changes.Reader{Identities: s.Identities, At: after, Until: s.Revision}
	return s.Changes.blame(reader.Read(changes.Segments{Count: len(s.Changes.Segments), Load: fetch}, func(p changes.Piece) error {
		for _, c := range p.Rows {
			if err := do(c); err != nil {
				return err
			}
		}
		return nil
	}))
}
