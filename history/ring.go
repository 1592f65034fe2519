// Package history keeps a bounded number of small files in a directory. The oldest go
// first.
//
// It is the lower layer, and knows only names and bytes: internal/state/decisionlog stores decisions in it.
package history

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// Ring is a directory of files, named by time and label. Several processes may use it
// at once.
type Ring struct {
	Dir   string
	Files int   // at most, without those that are being written
	Bytes int64 // at most, in all files together
}

// stamp has a fixed width, so that names sort by time.
const stamp = "20060102T150405.000000000Z"

const extension = ".json"

// Name returns the name of a file. The label must be fit for a file name.
func Name(at time.Time, label string) string {
	return at.UTC().Format(stamp) + "-" + label + extension
}

// label returns the part of a name that follows the time.
func label(name string) string { return name[min(len(stamp), len(name)):] }

// Keep writes a file, and deletes what the bounds do not allow. Of files in a row with
// the same label, only the first and the last stay. It does not sync: after a power
// failure, the newest file may be empty.
func (r Ring) Keep(name string, data []byte) error {
	if int64(len(data)) > r.Bytes {
		return fmt.Errorf("keep %s: %d bytes are more than the %d of all files", name, len(data), r.Bytes)
	}
	if err := r.makeDir(); err != nil {
		return fmt.Errorf("make the directory of the history: %w", err)
	}
	if err := r.write(name, data); err != nil {
		return fmt.Errorf("keep %s: %w", name, err)
	}
	return r.prune(name)
}

// write makes the file appear complete or not at all.
func (r Ring) write(name string, data []byte) error {
	f, err := os.CreateTemp(r.Dir, ".new-") // with mode 0600
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	err = errors.Join(err, f.Close())
	if err == nil {
		err = os.Rename(f.Name(), filepath.Join(r.Dir, name))
	}
	if err != nil {
		_ = os.Remove(f.Name())
	}
	return err
}

// Names lists the files, the oldest first. Without a directory there are none.
func (r Ring) Names() ([]string, error) {
	files, err := os.ReadDir(r.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list the history: %w", err)
	}
	var names []string
	for _, f := range files {
		if strings.HasSuffix(f.Name(), extension) && !strings.HasPrefix(f.Name(), ".") {
			names = append(names, f.Name())
		}
	}
	return names, nil
}

// prune takes the file just written for the newest, because names follow a clock that may be wrong.
func (r Ring) prune(written string) error {
	names, err := r.Names()
	if err != nil {
		return err
	}
	if i := slices.Index(names, written); i >= 0 {
		names = append(slices.Delete(names, i, i+1), written)
	}
	if n := len(names); n >= 3 && label(names[n-1]) == label(names[n-2]) && label(names[n-2]) == label(names[n-3]) {
		err = r.remove(names[n-2])
		names = slices.Delete(names, n-2, n-1)
	}
	var total int64
	for i, name := range slices.Backward(names) {
		total += r.size(name)
		if len(names)-i > r.Files || total > r.Bytes {
			err = errors.Join(err, r.remove(name))
		}
	}
	return errors.Join(err, r.removeUnfinished())
}

func (r Ring) size(name string) int64 {
	info, err := os.Lstat(filepath.Join(r.Dir, name))
	if err != nil {
		return 0
	}
	return info.Size()
}

// remove deletes a file. Another process may have been faster.
func (r Ring) remove(name string) error {
	err := os.Remove(filepath.Join(r.Dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// removeUnfinished deletes what a process left that was killed while it wrote.
func (r Ring) removeUnfinished() error {
	left, err := filepath.Glob(filepath.Join(r.Dir, ".new-*"))
	for _, path := range left {
		if info, gone := os.Lstat(path); gone == nil && time.Since(info.ModTime()) > time.Hour {
			err = errors.Join(err, r.remove(filepath.Base(path)))
		}
	}
	return err
}

// makeDir creates the directory for this user only. Its parents stay open, because etcd's
// certificates are beside it.
func (r Ring) makeDir() error {
	if err := atomicfile.MakeDirs(filepath.Dir(filepath.Clean(r.Dir))); err != nil {
		return err
	}
	return os.MkdirAll(r.Dir, 0o700)
}
