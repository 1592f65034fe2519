package healthlog

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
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

func (m Dir) file(name string) string { return filepath.Join(string(m), name) }

// state reads the saved state. It returns the zero value if the file is missing or damaged.
func (m Dir) state() (state, error) {
	s, err := atomicfile.ReadJSON[state](m.file(stateFile))
	if errors.Is(err, fs.ErrPermission) {
		return s, err
	}
	return s, nil
}

// update changes the saved state. It takes a lock, because an operator may run a command while the timer runs. It calls
// change even if the disk is full, so that the full disk can still be reported in the shared history.
func (m Dir) update(change func(*state) error) error {
	if err := os.MkdirAll(string(m), 0o755); err != nil {
		return err
	}
	lock, err := m.lock()
	if err != nil {
		return err
	}
	defer lock.Close()
	s, err := m.state()
	if err != nil {
		return err
	}
	changeErr := change(&s)
	return errors.Join(changeErr, atomicfile.WriteJSON(m.file(stateFile), s, 0o644))
}

// lockTimeout limits the wait for another run. A restart must not be blocked by a run that hangs on its disk.
const lockTimeout = 3 * time.Second

func (m Dir) lock() (*os.File, error) {
	f, err := flock.Open(m.file(lockFile), os.O_RDONLY|os.O_CREATE, lockTimeout)
	if errors.Is(err, flock.ErrBusy) {
		err = &fs.PathError{Op: "lock", Path: m.file(lockFile), Err: err}
	}
	return f, err
}

// appendSpan appends a span to the current file. If that file is full, it first rotates it, which drops the older half
// of the history.
func (m Dir) appendSpan(span incident.Span) error {
	line, err := json.Marshal(span)
	if err != nil {
		return err
	}
	if info, err := os.Stat(m.file(spansFile)); err == nil && info.Size()+int64(len(line)) >= maxFile {
		if err := os.Rename(m.file(spansFile), m.file(olderFile)); err != nil {
			return err
		}
	}
	f, err := os.OpenFile(m.file(spansFile), os.O_WRONLY|os.O_APPEND|os.O_CREATE|syscall.O_NOFOLLOW, 0o644)
	if err != nil {
		return err
	}
	// Write the newline first, so that a line that was cut short by a crash does not corrupt the next one.
	_, err = f.Write(append([]byte{'\n'}, line...))
	return errors.Join(err, f.Close())
}

// readSpans returns the spans in both files. It skips damaged lines.
func (m Dir) readSpans() (spans []incident.Span, err error) {
	for _, name := range []string{olderFile, spansFile} {
		f, err := os.Open(m.file(name))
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
