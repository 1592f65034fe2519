package snapfile

import (
	"io"
	"os"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// Backlog passes an encrypted snapshot on to an upload. If that falls behind, it reads the rest into a temporary file,
// because etcd's database grows with each write for as long as the snapshot is open.
type Backlog struct {
	source   io.Reader
	patience time.Duration
	behind   *time.Timer

	mutex         sync.Mutex
	file          *os.File
	read, written int64 // offsets in file
	err           error // follows the content of file
}

// NewBacklog begins to use dir once nothing has been read for the time patience, and only if dir has this much room.
// The caller must close the result.
func NewBacklog(source io.Reader, patience time.Duration, dir string, room int64) *Backlog {
	b := &Backlog{source: source, patience: patience}
	b.behind = time.AfterFunc(patience, sync.OnceFunc(func() {
		if roomIn(dir) >= room {
			b.drainInto(dir)
		}
	}))
	return b
}

func (b *Backlog) drainInto(dir string) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.err == nil {
		b.file, _ = unlinkedTempFile(dir) // without it, the upload may still be fast enough
	}

	w := &atomicfile.StepWriter{File: b.file}
	for b.file != nil && b.err == nil {
		var n int64
		n, b.err = io.CopyN(w, b.source, 1<<20)
		b.written += n
		b.mutex.Unlock() // the upload goes on meanwhile
		b.mutex.Lock()
	}
}

func (b *Backlog) Read(p []byte) (n int, err error) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.behind.Reset(b.patience)
	if b.read < b.written {
		n, err = b.file.ReadAt(p[:min(int64(len(p)), b.written-b.read)], b.read)
		b.read += int64(n)
		return n, err
	}
	if b.err == nil {
		n, b.err = b.source.Read(p)
	}
	return n, b.err
}

// Close deletes the file.
func (b *Backlog) Close() {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.err = os.ErrClosed
	if b.file != nil {
		atomicfile.Free(b.file)
		b.file.Close()
	}
}
