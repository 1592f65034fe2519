package atomicfile

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
)

// A temporary file is always new, so it is never a link that another user has planted, and nobody else can open it
// before it has its owner and mode.
const (
	createNew   = os.O_WRONLY | os.O_CREATE | os.O_EXCL
	privateFile = 0o600
)

// ReplaceIn replaces a file atomically and durably, and follows no link out of root. The file temporary must be in the
// same directory, and must not exist. setRights gives it its owner and mode before it gets its name. Unlike Write,
// ReplaceIn fails on a file system that cannot sync directories, and does not call Guard.
func ReplaceIn(root *os.Root, name, temporary string, content []byte, setRights func(*os.File) error) error {
	if err := writeAndRename(root, name, temporary, content, thenSync(setRights)); err != nil {
		return err
	}

	dir, err := root.Open(filepath.Dir(name))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// ReplaceUnsynced replaces a private file so that readers never see a part of it. After a power failure, the file may
// be empty. The name of the temporary file begins with prefix.
func ReplaceUnsynced(path, prefix string, content []byte) error {
	return replaceAt(path, fmt.Sprint(prefix, rand.Uint32()), content, func(*os.File) error { return nil })
}

func replace(path string, content []byte, setRights func(*os.File) error) error {
	if err := replaceAt(path, temporaryFor(path), content, thenSync(setRights)); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// temporaryFor returns a name that is hidden and does not end in .conf, so systemd never reads a partial file. It is
// random, because several processes may write the same file at once.
func temporaryFor(path string) string {
	return fmt.Sprintf(".%s.%d.tmp", filepath.Base(path), rand.Uint32())
}

func thenSync(setRights func(*os.File) error) func(*os.File) error {
	return func(f *os.File) error { return errors.Join(setRights(f), f.Sync()) }
}

func replaceAt(path, temporary string, content []byte, finish func(*os.File) error) error {
	dir, name := filepath.Split(path)
	root, err := os.OpenRoot(cmp.Or(dir, "."))
	if err != nil {
		return err
	}
	defer root.Close()
	return writeAndRename(root, name, temporary, content, finish)
}

// writeAndRename calls finish between the write and the rename.
func writeAndRename(root *os.Root, name, temporary string, content []byte, finish func(*os.File) error) error {
	f, err := root.OpenFile(temporary, createNew, privateFile)
	if err != nil {
		return err
	}

	_, err = f.Write(content)
	err = errors.Join(err, finish(f), f.Close())
	if err == nil {
		err = root.Rename(temporary, name)
	}
	if err != nil {
		_ = root.Remove(temporary)
	}
	return err
}
