// Package filering stores small files in a directory, up to a maximum number and total size. When a limit is exceeded,
// it deletes the oldest files.
//
// It does not interpret their content. Package internal/state/decisionlog uses it to store the decisions that
// elastic-etcd explain shows.
package filering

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

// Ring is a size-limited directory of files, which are named by time and label. Several processes may use it
// concurrently.
type Ring struct {
	Dir   string
	Files int   // the maximum number of files, not counting those that are being written
	Bytes int64 // the maximum total size of all files
}

// timeLayout has a fixed width, so that names sort by time.
const timeLayout = "20060102T150405.000000000Z"

const (
	extension        = ".json"
	unfinishedPrefix = ".new-"
)

// Name returns the file name for a time and a label. The label must be valid as part of a file name.
func Name(at time.Time, label string) string {
	return at.UTC().Format(timeLayout) + "-" + label + extension
}

// label returns the part of a name that follows the time.
func label(name string) string { return name[min(len(timeLayout), len(name)):] }

// Keep adds a file to the ring: it writes the file, and then deletes old files until the ring is within its limits. If
// consecutive files have the same label, it keeps only the first and the last. It does not fsync, so the newest file
// may be empty after a power failure.
func (r Ring) Keep(name string, data []byte) error {
	if int64(len(data)) > r.Bytes {
		return fmt.Errorf("write %s: its %d bytes exceed the limit of %d for the whole history", name, len(data), r.Bytes)
	}
	if err := atomicfile.MakePrivateDir(r.Dir); err != nil {
		return fmt.Errorf("create the history directory: %w", err)
	}
	// Every start of etcd would wait for a sync, and no decision depends on the history.
	if err := atomicfile.ReplaceUnsynced(filepath.Join(r.Dir, name), unfinishedPrefix, data); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return r.prune(name)
}

// Names returns the file names, oldest first. A missing directory is not an error.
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

// prune deletes repeated and excess files. It treats the file that was just written as the newest, even if its name
// sorts earlier, because the names depend on a clock that may be wrong.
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

// remove deletes a file. It is not an error if another process has already done so.
func (r Ring) remove(name string) error {
	err := os.Remove(filepath.Join(r.Dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// removeUnfinished deletes the temporary files of processes that were killed while writing.
func (r Ring) removeUnfinished() error {
	left, err := filepath.Glob(filepath.Join(r.Dir, unfinishedPrefix+"*"))
	for _, path := range left {
		if info, statErr := os.Lstat(path); statErr == nil && time.Since(info.ModTime()) > time.Hour {
			err = errors.Join(err, r.remove(filepath.Base(path)))
		}
	}
	return err
}
