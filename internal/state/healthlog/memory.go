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

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// Memory is the directory in which a host remembers. The zero value only recalls the list in the cluster.
type Memory string

// The files of a Memory.
const (
	stateFile = "state.json"
	spansFile = "spans.jsonl" // the eventful ones, a line each
	olderFile = "spans.1.jsonl"
	lockFile  = "lock"
)

// maxFile bounds each file of spans, in bytes. Both hold a month with an event every three minutes.
const maxFile = 4 << 20

// state is what one run leaves for the next.
type state struct {
	// Since is the time of the first reading.
	Since time.Time `json:"since"`
	Last  reading   `json:"last"`
	// Open is the span in which etcd hangs. The counters of Last stay until it answers again.
	Open *incident.Span `json:"open,omitempty"`
	// Quiet has the last spans without an event. Another host may yet report one for their time.
	Quiet []incident.Span `json:"quiet,omitempty"`
	usual
	// Unsent has the spans that are not in the cluster yet.
	Unsent []incident.Span `json:"unsent,omitempty"`
}

func (m Memory) file(name string) string { return filepath.Join(string(m), name) }

// state returns the zero value for a file that is missing or damaged.
func (m Memory) state() (state, error) {
	var s state
	content, err := boundedfile.Read(m.file(stateFile))
	if errors.Is(err, fs.ErrPermission) {
		return s, err
	}
	if json.Unmarshal(content, &s) != nil {
		return state{}, nil
	}
	return s, nil
}

// update changes the state under a lock, because a typed command may run beside the timer. It calls change
// even if the disk is full: then the cluster should hear of it.
func (m Memory) update(change func(*state) error) error {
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
	content, err := json.Marshal(s)
	if err == nil {
		_, err = atomicfile.Write(m.file(stateFile), append(content, '\n'), 0o644)
	}
	return errors.Join(changeErr, err)
}

// lockTime bounds the wait for another run. A restart must not wait for one that hangs on its disk.
const lockTime = 3 * time.Second

func (m Memory) lock() (io.Closer, error) {
	// The file is private, or any user could hold the lock.
	f, err := os.OpenFile(m.file(lockFile), os.O_RDONLY|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	for end := time.Now().Add(lockTime); ; time.Sleep(20 * time.Millisecond) {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return f, nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) || time.Now().After(end) {
			f.Close()
			return nil, &fs.PathError{Op: "lock", Path: f.Name(), Err: err}
		}
	}
}

// keep adds a span to the file, and drops the older half of the memory once that is full.
func (m Memory) keep(span incident.Span) error {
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
	// The break comes first, so that a line that a crash has cut short spoils no other.
	_, err = f.Write(append([]byte{'\n'}, line...))
	return errors.Join(err, f.Close())
}

// kept returns the spans in the files, and skips damaged lines.
func (m Memory) kept() (spans []incident.Span, err error) {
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
