package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/flock"
)

// These are the modes that etcd itself uses (client/pkg/fileutil).
const (
	dirMode  = 0o700
	fileMode = 0o600
)

// errNotOurFile is the error for a file that elastic-etcd cannot have written.
var errNotOurFile = errors.New("not a small regular file")

// Passing reports whether an error of this package is transient, such as a full or failing disk, exhausted
// resources or a running etcd.
func Passing(err error) bool {
	return exit.IsTransient(err, errMoved, ErrRunning, ErrCarriedOut, errCancelled)
}

// withLock calls change while it holds a lock on the directory against other elastic-etcd processes. The
// parameter doing describes the change in error messages. It locks the directory itself, which etcd does not
// lock. The os.Root that change receives cannot leave the directory, because the etcd user may have planted
// links.
func withLock(dataDir, doing string, change func(*os.Root) error) error {
	root, err := openDir(dataDir)
	if err != nil {
		return wrap(doing, err)
	}
	defer root.Close()

	dir, err := root.Open(".")
	if err != nil {
		return wrap(doing, err)
	}
	defer dir.Close()

	if err := flock.Lock(dir, lockTimeout); err != nil {
		return fmt.Errorf("%s: lock %q: %w", doing, dataDir, err)
	}

	return wrap(fmt.Sprintf("%s in %q", doing, dataDir), change(root))
}

// lockTimeout is how long to wait for another elastic-etcd process, which normally holds the lock for
// milliseconds.
const lockTimeout = 5 * time.Second

func readFile(root *os.Root, name string) ([]byte, error) {
	f, info, err := openFile(root, name)
	if errors.Is(err, errNotRegular) {
		return nil, errNotOurFile
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info.Size() > maxFile {
		return nil, errNotOurFile
	}
	return io.ReadAll(io.LimitReader(f, maxFile))
}

// writeFile replaces a file atomically: after a crash, either the old or the new
// content exists.
func writeFile(root *os.Root, name string, data []byte) error {
	tmp := name + ".tmp"
	if err := remove(root, tmp); err != nil {
		return err
	}

	chown := func(f *os.File) error { return chownToParent(root, path.Dir(name), f) }
	return atomicfile.ReplaceIn(root, name, tmp, data, chown)
}

// writeJSON is like writeFile, for a record that is stored as one line of JSON.
func writeJSON[T any](root *os.Root, name string, record T) error {
	b, err := json.Marshal(record)
	if err != nil {
		return err
	}
	return writeFile(root, name, append(b, '\n'))
}

func remove(root *os.Root, name string) error {
	err := root.Remove(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return syncDir(root, path.Dir(name))
}

func syncDir(root *os.Root, name string) error {
	d, err := root.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// makeDir opens a directory. It creates missing directories, as etcd does.
func makeDir(dir string) (*os.Root, error) { return inherited.makeDir(dir) }

func (o *Owner) makeDir(dir string) (*os.Root, error) {
	root, err := openDir(dir)
	if !errors.Is(err, fs.ErrNotExist) {
		return root, err
	}

	dir, err = filepath.Abs(dir)
	if err != nil {
		return nil, err
	}

	above, err := o.makeDir(filepath.Dir(dir))
	if err != nil {
		return nil, err
	}
	defer above.Close()

	if err := o.mkdirIn(above, filepath.Base(dir)); err != nil {
		return nil, err
	}

	return openDir(dir)
}

func mkdirIn(root *os.Root, name string) error { return inherited.mkdirIn(root, name) }

func (o *Owner) mkdirIn(root *os.Root, name string) error {
	err := root.Mkdir(name, dirMode)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	dir, err := root.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(o.chown(root, path.Dir(name), dir), dir.Close(), syncDir(root, path.Dir(name)))
}

// chownToParent changes the owner of a new file or directory to the owner of its parent directory.
func chownToParent(root *os.Root, dir string, f *os.File) error { return inherited.chown(root, dir, f) }
