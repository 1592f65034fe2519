// Package atomicfile changes files, links and directories so that a reader sees the old or the new state, even after a
// crash. A change is on the disk when its function returns. A function that finds nothing to change syncs nothing.
package atomicfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// Guard is called before each change of a file, which its error prevents. Tests replace it to interrupt a command.
var Guard = func(path string) error { return nil }

// Write writes a file atomically: a reader sees the old or the new content, even after
// a crash. It does not touch a file that has the content already. It creates missing
// directories.
func Write(path string, content []byte, mode fs.FileMode) (changed bool, err error) {
	return write(path, content, func(f *os.File) error { return f.Chmod(mode) })
}

// WriteJSON is like Write, for a record that is stored as one line of JSON.
func WriteJSON[T any](path string, record T, mode fs.FileMode) error {
	line, err := json.Marshal(record)
	if err == nil {
		_, err = Write(path, append(line, '\n'), mode)
	}
	return err
}

// ReadJSON reads such a record. With an error it returns the zero value, and never a part of a damaged record.
func ReadJSON[T any](path string) (zero T, err error) {
	text, err := boundedfile.Read(path)
	if err != nil {
		return zero, err
	}
	var record T
	if err := json.Unmarshal(text, &record); err != nil {
		return zero, err
	}
	return record, nil
}

// Remove removes a file, a link or an empty directory, and frees a large file in steps. It is no error if there is
// none.
func Remove(path string) error {
	err := unlinkInSteps(path, func() error {
		if err := os.Remove(path); err != nil {
			return err
		}
		return SyncNames(path)
	})

	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Update is like Write, but an existing file keeps its owner, group and mode. mode applies only to a new file. Update
// refuses a symbolic link, because the new file would replace the link.
func Update(path string, content []byte, mode fs.FileMode) (changed bool, err error) {
	old, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Write(path, content, mode)
	case err != nil:
		return false, writeError(path, err)
	case !old.Mode().IsRegular():
		return false, writeError(path, errors.New("it is not a regular file"))
	}

	owner := old.Sys().(*syscall.Stat_t)
	return write(path, content, func(f *os.File) error {
		// Chmod comes before Chown, because it needs CAP_FOWNER once the file has another owner.
		if err := f.Chmod(old.Mode().Perm()); err != nil {
			return err
		}
		if f.Chown(int(owner.Uid), int(owner.Gid)) != nil {
			return fmt.Errorf("this user cannot preserve the file's owner and group, %d:%d", owner.Uid, owner.Gid)
		}
		return nil
	})
}

func write(path string, content []byte, setRights func(*os.File) error) (changed bool, err error) {
	old, err := boundedfile.Read(path)
	if err == nil && bytes.Equal(old, content) {
		return false, nil
	}

	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, writeError(path, err)
	}

	if err := MakeDirs(filepath.Dir(path)); err != nil {
		return false, writeError(path, err)
	}

	if err := Guard(path); err != nil {
		return false, writeError(path, err)
	}

	if err := replace(path, content, setRights); err != nil {
		return false, writeError(path, err)
	}

	return true, nil
}

// CanWrite checks that Write could write size bytes now. It creates missing
// directories, but no file.
func CanWrite(path string, size int) error {
	if _, err := boundedfile.Read(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return writeError(path, err)
	}

	if err := MakeDirs(filepath.Dir(path)); err != nil {
		return writeError(path, err)
	}

	f, err := os.OpenFile(filepath.Join(filepath.Dir(path), temporaryFor(path)), createNew, privateFile)
	if err != nil {
		return writeError(path, err)
	}

	_, err = f.Write(make([]byte, size))
	if err = errors.Join(os.Remove(f.Name()), err, f.Sync(), f.Close()); err != nil {
		return writeError(path, err)
	}

	return nil
}

// writeError returns the error of Write, without the name of the temporary file.
func writeError(path string, err error) error {
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		err = p.Err
	}
	return fmt.Errorf("write %s: %w", path, err)
}

const publicDir = 0o755

// MakeDirs creates a directory and its missing parents so that every user can read them, whatever
// the umask is. Our units run with UMask=0077, but the files that they write must be readable by
// applications, node_exporter and etcd's user. A directory that exists keeps its mode.
func MakeDirs(path string) error {
	path = filepath.Clean(path)
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	if err := MakeDirs(filepath.Dir(path)); err != nil {
		return err
	}

	if err := os.Mkdir(path, publicDir); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}

	// The owner of the parent may have replaced the new directory with a link.
	dir, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer dir.Close()

	info, err := dir.Stat()
	if err == nil && info.Mode()&publicDir != publicDir {
		err = dir.Chmod(info.Mode() | publicDir) // an inherited setgid bit stays
	}
	if err != nil {
		return err
	}

	return errors.Join(fsync(dir), SyncNames(path))
}

// Mkdir is like os.Mkdir.
func Mkdir(path string, mode fs.FileMode) error {
	if err := os.Mkdir(path, mode); err != nil {
		return err
	}
	return SyncNames(path)
}

// MakePrivateDir creates a directory that only this user can access, unless it exists. Missing parents are created as
// by MakeDirs.
func MakePrivateDir(path string) error {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return nil
	}

	if err := MakeDirs(filepath.Dir(filepath.Clean(path))); err != nil {
		return err
	}

	// MkdirAll accepts a directory that another process has just created, and refuses a file.
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}

	return SyncNames(path)
}
