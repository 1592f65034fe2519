package boundedfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// Changeable is the error for a path that users other than root can change.
type Changeable struct {
	Path string // the file, directory or symlink that other users can change
	Why  string
	Mend string // the fix: a command to run, or advice
}

func (c *Changeable) Error() string { return c.Path + " " + c.Why }

// OnlyRoot returns an error if a user other than root and the user of this process can change the file at
// path, or make path refer to another file. It checks the file, each parent directory up to base, and each
// symlink on the way. A missing file passes only if no other user can create it, because another user may
// have had a file there a moment ago, and deleted it since.
func OnlyRoot(base, path string) error {
	base, err := filepath.Abs(base)
	if err != nil {
		return err
	}

	w := walk{resolved: base, rest: components(path)}
	if err := w.enter(base); err != nil {
		return err
	}

	for len(w.rest) > 0 {
		if err := w.step(); err != nil {
			return err
		}
	}

	return nil
}

// maxLinks is the number of links that Linux follows in one path.
const maxLinks = 40

// walk resolves a path one component at a time. The field resolved is the part that has been resolved so
// far, and contains no symlinks.
type walk struct {
	resolved       string
	rest           []string
	links          int
	othersCanWrite bool // other users can create files in the resolved directory
}

func components(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
}

func (w *walk) step() error {
	next := filepath.Join(w.resolved, w.rest[0])
	w.rest = w.rest[1:]
	err := w.enter(next)
	if errors.Is(err, fs.ErrNotExist) {
		w.rest = nil
		return w.checkMissing(next)
	}
	return err
}

// checkMissing returns an error if other users could create a missing file.
func (w *walk) checkMissing(path string) error {
	if !w.othersCanWrite {
		return nil
	}
	return &Changeable{path, "does not exist, and any user can create it", "move it to a directory that only root can write"}
}

func (w *walk) enter(path string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return err
	}
	if err := checkUnchangeable(path, info); err != nil {
		return err
	}
	if info.Mode()&fs.ModeSymlink != 0 {
		return w.follow(path)
	}
	w.resolved, w.othersCanWrite = path, info.Mode().Perm()&0o022 != 0
	return nil
}

func (w *walk) follow(link string) error {
	if w.links++; w.links > maxLinks {
		return &fs.PathError{Op: "follow", Path: link, Err: syscall.ELOOP}
	}
	target, err := os.Readlink(link)
	if err != nil {
		return err
	}
	w.rest = append(components(target), w.rest...)
	if filepath.IsAbs(target) {
		return w.enter("/")
	}
	return nil
}

// checkUnchangeable returns an error if other users can change this file, directory or symlink. A directory with
// the sticky bit passes, because users can change only their own files in it.
func checkUnchangeable(path string, info fs.FileInfo) error {
	stat, known := info.Sys().(*syscall.Stat_t)
	mode := info.Mode()
	switch {
	case !known:
		return fmt.Errorf("%s: its owner is not known", path)
	case stat.Uid != 0 && int(stat.Uid) != os.Geteuid():
		return &Changeable{path, fmt.Sprintf("belongs to user %d", stat.Uid), fixFor("chown root "+path, info)}
	case mode&fs.ModeSymlink != 0, mode.IsDir() && mode&fs.ModeSticky != 0, mode.Perm()&0o022 == 0:
		return nil
	}
	return &Changeable{path, fmt.Sprintf("can be written by users other than its owner (mode %04o)", mode.Perm()), fixFor("chmod go-w "+path, info)}
}

// fixFor returns the advice for a path. For a directory, it first suggests moving the file elsewhere,
// because some directories, such as a data directory, must keep their owner.
func fixFor(command string, info fs.FileInfo) string {
	if !info.IsDir() {
		return command
	}
	return "move the file to a directory that only root can write, or, if no other user needs to write to this directory, run: " + command
}

// nobodyID is the user ID and group ID of the user that owns no files.
const nobodyID = 65534

// AsNobody returns the credential of the user nobody, with which root should run a program that other users
// can replace. It returns nil if this process is not root, or if only root can replace the program.
func AsNobody(program string) *syscall.Credential {
	if os.Geteuid() != 0 {
		return nil
	}
	if path, err := exec.LookPath(program); err == nil && filepath.IsAbs(path) && OnlyRoot("/", path) == nil {
		return nil
	}
	return &syscall.Credential{Uid: nobodyID, Gid: nobodyID}
}
