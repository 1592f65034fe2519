package healthlog

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/flock"
)

// Dir is the directory in which a host stores its health history. If it is empty, there is no local history, and
// Dir.Read reads only the shared history in etcd.
type Dir string

// The files in that directory.
const (
	stateFile = "state.json"
	spansFile = "spans.jsonl" // the eventful spans, one per line
	olderFile = "spans.1.jsonl"
	lockFile  = "lock"
)

// maxFile is the maximum size of each file of spans, in bytes. Together, the two files hold a month with an event every
// three minutes.
const maxFile = 4 << 20

// state is what one run saves for the next.
type state struct {
	// Since is the time of the first sample.
	Since time.Time `json:"since"`
	Last  sample    `json:"last"`
	// Open is the span that is still in progress because etcd hangs, or nil. Last is not updated until etcd answers again.
	Open *incident.Span `json:"open,omitempty"`
	// Quiet has the most recent spans without an event. They are kept because another host may still report an event
	// for the same time, and they then show that this member was not affected.
	Quiet []incident.Span `json:"quiet,omitempty"`
	baseline
	// Unsent has the spans that have not been uploaded to etcd yet.
	Unsent []incident.Span `json:"unsent,omitempty"`
}

func (d Dir) file(name string) string { return filepath.Join(string(d), name) }

// state reads the saved state. It returns the zero value if the file is missing or damaged.
func (d Dir) state() (state, error) {
	s, err := atomicfile.ReadJSON[state](d.file(stateFile))
	if errors.Is(err, fs.ErrPermission) {
		return s, err
	}
	return s, nil
}

// update changes the saved state. It takes a lock, because an operator may run a command while the timer runs. It calls
// change even if the disk is full, so that the full disk can still be reported in the shared history.
func (d Dir) update(change func(*state) error) error {
	if err := atomicfile.MakeDirs(string(d)); err != nil {
		return err
	}

	lock, err := d.lock()
	if err != nil {
		return err
	}
	defer lock.Close()

	s, err := d.state()
	if err != nil {
		return err
	}

	changeErr := change(&s)
	return errors.Join(changeErr, atomicfile.WriteJSON(d.file(stateFile), s, 0o644))
}

// lockTimeout limits the wait for another run. A restart must not be blocked by a run that hangs on its disk.
const lockTimeout = 3 * time.Second

func (d Dir) lock() (*os.File, error) {
	f, err := flock.Open(d.file(lockFile), os.O_RDONLY|os.O_CREATE, lockTimeout)
	if errors.Is(err, flock.ErrBusy) {
		err = &fs.PathError{Op: "lock", Path: d.file(lockFile), Err: err}
	}
	return f, err
}

// appendSpan appends a span to the current file. If that file is full, it first rotates it, which drops the older half
// of the history.
func (d Dir) appendSpan(span incident.Span) error {
	line, err := json.Marshal(span)
	if err != nil {
		return err
	}

	if info, err := os.Stat(d.file(spansFile)); err == nil && info.Size()+int64(len(line)) >= maxFile {
		if err := os.Rename(d.file(spansFile), d.file(olderFile)); err != nil {
			return err
		}
	}

	f, err := os.OpenFile(d.file(spansFile), os.O_WRONLY|os.O_APPEND|os.O_CREATE|syscall.O_NOFOLLOW, 0o644)
	if err != nil {
		return err
	}

	// Write the newline first, so that a line that was cut short by a crash does not corrupt the next one.
	_, err = f.Write(append([]byte{'\n'}, line...))
	return errors.Join(err, f.Close())
}

// readSpans returns the spans in both files. It skips damaged lines.
func (d Dir) readSpans() (spans []incident.Span, err error) {
	for _, name := range []string{olderFile, spansFile} {
		f, err := os.Open(d.file(name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return spans, err
		}
		lines := bufio.NewScanner(io.LimitReader(f, maxFile))
		lines.Buffer(nil, maxFile)
		for lines.Scan() {
			if span, valid := parseSpan(bytes.TrimLeft(lines.Bytes(), "\x00")); valid {
				spans = append(spans, span)
			}
		}
		f.Close()
	}

	return spans, nil
}

// History is the combined history from this host's files and from etcd.
type History struct {
	// Spans are unsorted, and may contain duplicates: see incident.Input.
	Spans []incident.Span
	// Since and Last are the times of this host's first and last sample. They are zero if there are no samples.
	Since, Last time.Time
	// OwnErr is the error from reading the local history, and ListErr the error from reading the shared history.
	// Without a quorum, the shared history is not read, and ListErr is nil.
	OwnErr, ListErr error
}

// Read reads the local and the shared history. It also takes a new sample, so that the result includes what has
// happened to this host's member since the last recorded one. It writes nothing.
func (d Dir) Read(ctx context.Context, src Source) (r History) {
	var shared []incident.Span
	var reads sync.WaitGroup
	if src.Store != nil {
		reads.Go(func() {
			keys, err := src.Store.List(ctx, Prefix)
			shared = spansIn(keys, time.Time{})
			r.ListErr = err
		})
	}

	if d != "" {
		r.OwnErr = d.readLocal(ctx, src, &r)
	}

	reads.Wait()
	cluster := src.Cluster.ID
	if src.hasMember() {
		cluster = src.Disk.ClusterID
	}

	r.Spans = slices.DeleteFunc(append(r.Spans, shared...), func(s incident.Span) bool { return s.Cluster != cluster })
	return r
}

func (d Dir) readLocal(ctx context.Context, src Source, r *History) error {
	s, err := d.state()
	if err != nil {
		return err
	}

	if src.hasMember() && s.Last.Member == src.Disk.MemberID {
		r.Since, r.Last = s.Since, s.Last.Time
		if s.Open != nil {
			r.Last = s.Open.To
		}
		r.Spans = slices.Concat(s.Quiet, s.Unsent)
		if span, _ := s.advance(ctx, src); span.IsEventful() || s.Last.Etcd != nil {
			r.Spans = append(r.Spans, span)
		}
	}

	stored, err := d.readSpans()
	r.Spans = append(r.Spans, stored...)
	return err
}
