package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// lockTimeout is how long Open waits for another process to release the file. That is long enough
// for a restart in which the old and the new process overlap.
const lockTimeout = time.Second

// ErrDamaged means that the store file is corrupt and cannot be read.
var ErrDamaged = errors.New("damaged")

// ErrForeign means that the file is the database of another program.
var ErrForeign = errors.New("not a discovery store")

// Open opens the store in a file, and creates the file with mode 0600 if it does not exist. It
// fails after a second if another process has locked the file, and immediately if the file is
// damaged or is not a discovery store.
func Open(path string) (*FileStore, error) {
	store, err := open(path)
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return nil, fmt.Errorf("open discovery store %s: another process is using it", path)
	case isDamage(err):
		return nil, fmt.Errorf("open discovery store: the file %s is %w: restore it from a copy (%w)", path, ErrDamaged, err)
	case err != nil:
		return nil, fmt.Errorf("open discovery store %s: %w", path, err)
	}
	return store, nil
}

// isDamage reports whether err means that the file is damaged. bbolt returns these errors if both
// meta pages are missing or invalid. An empty file is not damaged: it is new, or a power failure
// interrupted its creation.
func isDamage(err error) bool {
	for _, damage := range []error{ErrDamaged, bolterrors.ErrInvalid, bolterrors.ErrVersionMismatch, bolterrors.ErrChecksum} {
		if errors.Is(err, damage) {
			return true
		}
	}
	return err != nil && strings.HasPrefix(err.Error(), "file size too small") // bbolt exports no variable for it
}

// open treats a panic, including a memory fault for a missing page, as damage. In that case it
// closes nothing, because bbolt may still hold its locks, and the process is about to exit anyway.
func open(path string) (_ *FileStore, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if broken := recover(); broken != nil {
			err = fmt.Errorf("%w: %v", ErrDamaged, broken)
		}
	}()

	var file *os.File // the file that bbolt opened; later the path may refer to a different one
	openFile := func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
		file, err = os.OpenFile(name, flag, mode)
		return file, err
	}

	db, err := bbolt.Open(path, 0o600, &bbolt.Options{Timeout: lockTimeout, OpenFile: openFile})
	if err != nil {
		return nil, err
	}

	c := newCommitter(db, func() error { return syncMeta(file, db.Info().PageSize) })
	if err := prepare(db, c, path); err != nil {
		db.Close()
		return nil, err
	}

	return &FileStore{db: db, commits: c}, nil
}

// prepare initializes the file. It checks the file before writing to it, because the path might be
// that of an etcd database. It also syncs the directory, because bbolt syncs only the file.
func prepare(db *bbolt.DB, c *committer, path string) error {
	for _, check := range []func(*bbolt.Tx) error{checkIsDiscoveryStore, checkSize, checkPages} {
		if err := db.View(check); err != nil {
			return err
		}
	}

	err := c.write(func(tx *bbolt.Tx) error {
		if _, err := tx.CreateBucketIfNotExists([]byte(rootBucket)); err != nil {
			return err
		}
		return recount(tx)
	})
	if err != nil {
		return err
	}

	return atomicfile.SyncDir(filepath.Dir(path))
}

func checkIsDiscoveryStore(tx *bbolt.Tx) error {
	first, _ := tx.Cursor().First()
	if first != nil && tx.Bucket([]byte(rootBucket)) == nil {
		return fmt.Errorf("%w: it contains the bucket %q", ErrForeign, first)
	}
	return nil
}

// checkSize checks that the file is not truncated. Reading past its end would crash the process.
func checkSize(tx *bbolt.Tx) error {
	info, err := os.Stat(tx.DB().Path())
	if err == nil && info.Size() < tx.Size() {
		err = fmt.Errorf("%w: it has only %d of %d bytes", ErrDamaged, info.Size(), tx.Size())
	}
	return err
}

// checkPages reads all data once. bbolt panics on an invalid page, which would otherwise crash the
// service later.
func checkPages(tx *bbolt.Tx) error {
	root := tx.Bucket([]byte(rootBucket))
	if root == nil {
		return nil
	}
	return root.ForEachBucket(func(token []byte) error {
		return root.Bucket(token).ForEach(func(_, _ []byte) error { return nil })
	})
}

// syncMeta rewrites and syncs bbolt's two meta pages, which identify the newest transaction.
func syncMeta(file *os.File, pageSize int) error {
	pages := make([]byte, 2*pageSize)
	if _, err := file.ReadAt(pages, 0); err != nil {
		return err
	}
	if _, err := file.WriteAt(pages, 0); err != nil {
		return err
	}
	return file.Sync()
}
