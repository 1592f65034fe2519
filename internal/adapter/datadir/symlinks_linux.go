package datadir

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// maxLinks is the number of links that Linux follows in one path.
const maxLinks = 40

// walk resolves a path step by step. It holds each directory open, so that a concurrent
// rename cannot change what was checked.
type walk struct {
	dir          int      // the current directory
	path         []string // its path, without links
	rest         []string // the remaining names
	links        int
	foreignLinks []link // symlinks that belong to neither root nor the current user
}

type link struct {
	path, target string
	owner        uint32
}

// resolveLinks resolves all symlinks in a path. It fails with ErrLink for a symlink that belongs to
// neither root, nor the current user, nor the owner of the file that the path leads to.
func resolveLinks(path string) (string, fs.FileInfo, error) {
	if path == "" {
		return "", nil, unix.ENOENT
	}

	if !filepath.IsAbs(path) {
		wd, err := os.Getwd()
		if err != nil {
			return "", nil, err
		}
		path = wd + "/" + path
	}

	root, err := unix.Open("/", unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return "", nil, err
	}

	w := &walk{dir: root, rest: split(path)}
	defer func() { _ = unix.Close(w.dir) }()
	for len(w.rest) > 0 {
		if err := w.step(); err != nil {
			return "", nil, err
		}
	}

	return w.checkTarget()
}

func split(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
}

func (w *walk) step() error {
	name := w.rest[0]
	w.rest = w.rest[1:]
	if name == "." {
		return nil
	}

	at, err := unix.Openat(w.dir, name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}

	var s unix.Stat_t
	if err := unix.Fstat(at, &s); err != nil || s.Mode&unix.S_IFMT == unix.S_IFLNK {
		defer unix.Close(at)
		if err == nil {
			err = w.follow(at, name, s.Uid)
		}
		return err
	}

	_ = unix.Close(w.dir)
	w.dir = at
	if name != ".." {
		w.path = append(w.path, name)
	} else if len(w.path) > 0 {
		w.path = w.path[:len(w.path)-1]
	}

	return nil
}

func (w *walk) follow(at int, name string, owner uint32) error {
	w.links++
	if w.links > maxLinks {
		return unix.ELOOP
	}

	buf := make([]byte, unix.PathMax)
	n, err := unix.Readlinkat(at, "", buf)
	if err != nil {
		return err
	}

	target := string(buf[:n])
	if owner != 0 && owner != uint32(os.Geteuid()) {
		w.foreignLinks = append(w.foreignLinks, link{"/" + strings.Join(append(w.path, name), "/"), target, owner})
	}

	if strings.HasPrefix(target, "/") {
		root, err := unix.Open("/", unix.O_PATH|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		_ = unix.Close(w.dir)
		w.dir = root
		w.path = nil
	}

	w.rest = append(split(target), w.rest...)
	return nil
}

// checkTarget checks the file or directory at the end of the path, and the links that led there.
func (w *walk) checkTarget() (string, fs.FileInfo, error) {
	var s unix.Stat_t
	if err := unix.Fstat(w.dir, &s); err != nil {
		return "", nil, err
	}

	path := "/" + strings.Join(w.path, "/")
	for _, l := range w.foreignLinks {
		if l.owner != s.Uid {
			return "", nil, fmt.Errorf("%q is %w: user %d owns it, but not its target %q", l.path, ErrLink, l.owner, l.target)
		}
	}

	info, err := os.Lstat(path)
	if err == nil && !sameInode(info, s) {
		err = errMoved
	}

	return path, info, err
}

func sameInode(info fs.FileInfo, s unix.Stat_t) bool {
	at, ok := info.Sys().(*syscall.Stat_t)
	return ok && at.Dev == s.Dev && at.Ino == s.Ino
}
