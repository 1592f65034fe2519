package snapfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync/atomic"

	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/progress"
)

// Continuing returns a source that begins with the result of Open and Rewind, if that is an earlier state of the same
// snapshot and its changes. Otherwise it returns s.
func (s Source) Continuing(file *os.File, found Snapshot) Source {
	info, err := file.Stat()
	if err != nil || s.Changes == nil || s.Path != found.File || found.Revision < s.Changes.After || found.Revision >= s.Revision {
		return s
	}

	s.Changes = &Changes{
		After:        found.Revision,
		Segments:     filter.Keep(s.Changes.Segments, func(s Segment) bool { return s.Revision > found.Revision }),
		Compacted:    s.Changes.Compacted,
		IsSubstitute: s.Changes.IsSubstitute && found.Revision == s.Changes.After,
	}
	s.checked, s.wasEncrypted = io.NewSectionReader(file, 0, info.Size()), found.Encrypted
	return s
}

// rebuild replaces the content by a database that also has the changes. That has no hash at its end, because all
// that went into it has been checked, and most readers would only compute the hash again.
func (in *input) rebuild(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	loader, least := newSegmentLoader(in.Source), int64(0)
	task := progress.Task{What: "adding the changes to the snapshot", Size: loader.size(), Done: loader.done.Load}
	if in.Only == nil {
		if err := loader.keepCopies(); err != nil {
			return err
		}
		defer loader.copies.Close()
		task.Size, least = 2*task.Size, in.content.Size()
	}
	defer in.Meter.Start(task)()

	r := changes.Rebuild{
		Snapshot:     in.content,
		After:        in.Changes.After,
		Revision:     in.Revision,
		Compacted:    in.Changes.Compacted,
		IsSubstitute: in.Changes.IsSubstitute,
		Identities:   in.Identities,
		Only:         in.Only,
		Segments:     changes.Segments{Count: len(in.Changes.Segments), Load: func(i int) ([]byte, error) { return loader.load(ctx, i) }},
	}

	var cause error
	err := in.replaceFile(least, func(to tempFile) (size int64, err error) {
		size, cause = r.Write(to)
		return size, cause
	})

	_, isFault := errors.AsType[changes.Fault](cause)
	_, isOfLoader := errors.AsType[*exit.Error](cause)
	_, isOfDisk := errors.AsType[*fs.PathError](cause)
	switch {
	case isFault || isOfLoader:
		return in.Changes.blame(cause)
	case cause == nil || isOfDisk || errors.Is(cause, errNoRoom): // that says nothing about the content
		return err
	}
	return in.refuse(fmt.Errorf("is not a complete snapshot: %w", cause))
}

// segmentLoader fetches each segment once.
type segmentLoader struct {
	Source
	offsets  []int64 // of each segment in copies, and of their end
	copies   *os.File
	isCopied []bool
	done     atomic.Int64
}

func newSegmentLoader(s Source) *segmentLoader {
	l := &segmentLoader{Source: s, offsets: []int64{0}, isCopied: make([]bool, len(s.Changes.Segments))}
	for _, segment := range s.Changes.Segments {
		l.offsets = append(l.offsets, l.size()+segment.Size)
	}
	return l
}

func (l *segmentLoader) size() int64 { return l.offsets[len(l.offsets)-1] }

// keepCopies creates a temporary file for the segments as they are stored, so that a second pass gets the same bytes.
func (l *segmentLoader) keepCopies() (err error) {
	if room := roomIn(l.TempDirOrDefault()); l.size() > room {
		return l.errNoRoom(room)
	}
	if l.copies, err = unlinkedTempFile(l.TempDirOrDefault()); err != nil {
		return l.errCopy(err)
	}
	return nil
}

func (l *segmentLoader) load(ctx context.Context, i int) (content []byte, err error) {
	segment := l.Changes.Segments[i]
	defer l.done.Add(segment.Size)

	if l.isCopied[i] {
		content = make([]byte, segment.Size)
		_, err = l.copies.ReadAt(content, l.offsets[i])
	} else {
		if content, err = segment.Fetch(ctx); err != nil || l.copies == nil {
			return content, err
		}
		_, err = l.copies.WriteAt(content, l.offsets[i])
		l.isCopied[i] = true
	}

	if err != nil {
		return nil, l.errCopy(err)
	}
	return content, nil
}
