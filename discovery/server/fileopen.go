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
)

// lockTimeout is how long Open waits for another process that holds the file. It is
// enough for an overlapping restart.
const lockTimeout = time.Second

// ErrDamaged means that a store file cannot be read.
var ErrDamaged = errors.New("damaged")

// ErrForeign means that the file is the database of another program.
var ErrForeign = errors.New("not a discovery store")

// Open opens the store in a file. It creates a missing file with mode 0600. It fails
// after a second if another process holds the file, and at once if the file is damaged
// or not a discovery store.
func Open(path string) (*FileStore, error) {
	store, err := open(path)
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return nil, fmt.Errorf("open discovery store %s: another process uses it", path)
	case isDamage(err):
		return nil, fmt.Errorf("open discovery store: the file %s is %w: restore it from a copy (%w)", path, ErrDamaged, err)
	case err != nil:
		return nil, fmt.Errorf("open discovery store %s: %w", path, err)
	}
	return store, nil
}

// isDamage reports whether a file is damaged. Then both pages that name the newest
// transaction are missing or invalid. An empty file is new, or a power failure
// interrupted its creation.
func isDamage(err error) bool {
	for _, word := range []error{ErrDamaged, bolterrors.ErrInvalid, bolterrors.ErrVersionMismatch, bolterrors.ErrChecksum} {
		if errors.Is(err, word) {
			return true
		}
	}
	return err != nil && strings.HasPrefix(err.Error(), "file size too small") // bbolt exports no variable for it
}

// open treats a panic, even one for a missing page, as damage. It then closes nothing,
// because bbolt may still hold its locks. The process ends anyway.
func open(path string) (_ *FileStore, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if broken := recover(); broken != nil {
			err = fmt.Errorf("%w: %v", ErrDamaged, broken)
		}
	}()
	var file *os.File // opened by bbolt: the path may lead to another file later
	openFile := func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
		file, err = os.OpenFile(name, flag, mode)
		return file, err
	}
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{Timeout: lockTimeout, OpenFile: openFile})
	if err != nil {
		return nil, err
	}
	c := newCommits(db, func() error { return syncMeta(file, db.Info().PageSize) })
	if err := prepare(db, c, path); err != nil {
		db.Close()
		return nil, err
	}
	return &FileStore{db: db, commits: c}, nil
}

// prepare checks the file before it writes: the path may lead to the database of an
// etcd. It syncs the directory, because bbolt only syncs the file.
func prepare(db *bbolt.DB, c *commits, path string) error {
	for _, check := range []func(*bbolt.Tx) error{checkOurs, checkSize, checkPages} {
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
	return syncDir(filepath.Dir(path))
}

func checkOurs(tx *bbolt.Tx) error {
	first, _ := tx.Cursor().First()
	if first != nil && tx.Bucket([]byte(rootBucket)) == nil {
		return fmt.Errorf("%w: it holds bucket %q", ErrForeign, first)
	}
	return nil
}

// checkSize checks that the file has all its pages. A read behind its end would kill
// the process.
func checkSize(tx *bbolt.Tx) error {
	info, err := os.Stat(tx.DB().Path())
	if err == nil && info.Size() < tx.Size() {
		err = fmt.Errorf("%w: it has only %d of %d bytes", ErrDamaged, info.Size(), tx.Size())
	}
	return err
}

// checkPages reads everything. bbolt panics on an invalid page, which would end the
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

// syncMeta writes and syncs both pages that name the newest transaction.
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

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	return dir.Sync()
}
