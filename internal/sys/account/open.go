package account

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/util/symlinks"
)

// Open opens a file whose path root has configured, in a directory that another user can change. If that user has put a
// symbolic link into the path, the file is opened with that user's permissions. Otherwise root's permissions apply, so
// that a file which only root can read also works in a directory of etcd's user.
func Open(path string, flag int) (f *os.File, err error) {
	if os.Geteuid() != 0 {
		return os.OpenFile(path, flag, 0)
	}

	fd, err := openFollowingRootLinks(path, flag)
	if err == nil {
		return os.NewFile(uintptr(fd), path), nil
	}

	link, foreign := errors.AsType[foreignLink](err)
	if !foreign {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}

	user, err := Lookup(strconv.Itoa(link.uid), "", nil)
	if err != nil {
		user = Account{UID: link.uid, GID: nobody}
	}

	err = user.Do(func() (err error) {
		f, err = os.OpenFile(path, flag, 0)
		return err
	})

	if errors.Is(err, os.ErrPermission) {
		err = fmt.Errorf("%w: %w, who is not allowed to read its target: give a path without such a link", err, link)
	}

	return f, err
}

// foreignLink is a link that a user other than root may have made.
type foreignLink struct {
	name string
	uid  int
}

func (l foreignLink) Error() string {
	return fmt.Sprintf("%q may be a link of user %d", l.name, l.uid)
}

// openFollowingRootLinks follows a path one component at a time. It holds each directory open, so that no link can appear
// between the check of a component and its use.
func openFollowingRootLinks(path string, flag int) (int, error) {
	dir, err := unix.Open(".", unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	defer func() { _ = unix.Close(dir) }()

	for rest, links := splitPath(path), 0; links <= symlinks.MaxLinks; {
		name := rest[0]
		rest = rest[1:]
		next, target, err := step(dir, name)
		switch {
		case err != nil:
			return -1, err
		case target != "":
			rest = append(splitPath(target), rest...)
			links++
		case len(rest) == 0:
			_ = unix.Close(next)
			return openUnlessHardLink(dir, name, flag)
		default:
			_ = unix.Close(dir)
			dir = next
		}
	}

	return -1, unix.ELOOP
}

// splitPath splits a path. An absolute one starts with the name "/".
func splitPath(path string) []string {
	all := strings.Split(path, "/")
	all[0] = cmp.Or(all[0], "/")
	for i := range all {
		all[i] = cmp.Or(all[i], ".")
	}
	return all
}

// step returns a handle for a name in a directory. For a symbolic link that root owns, it returns the target instead.
func step(dir int, name string) (fd int, target string, err error) {
	fd, stat, err := openAt(dir, name, unix.O_PATH)
	if err != nil || stat.Mode&unix.S_IFMT != unix.S_IFLNK {
		return fd, "", err
	}
	defer unix.Close(fd)

	if stat.Uid != 0 {
		return -1, "", foreignLink{name, int(stat.Uid)}
	}

	buf := make([]byte, unix.PathMax)
	n, err := unix.Readlinkat(fd, "", buf)
	if err != nil {
		return -1, "", err
	}

	return -1, string(buf[:n]), nil
}

// openUnlessHardLink opens a file, unless it is a hard link in a directory that other users can write. There is no way
// to find out who created such a link.
func openUnlessHardLink(dir int, name string, flag int) (int, error) {
	var parent unix.Stat_t
	if err := unix.Fstat(dir, &parent); err != nil {
		return -1, err
	}
	fd, stat, err := openAt(dir, name, flag)
	isHardLink := stat.Mode&unix.S_IFMT == unix.S_IFREG && stat.Nlink > 1
	othersCanWriteDir := parent.Uid != 0 || parent.Mode&0o022 != 0
	if err == nil && isHardLink && othersCanWriteDir {
		_ = unix.Close(fd)
		return -1, foreignLink{name, cmp.Or(int(parent.Uid), int(stat.Uid), nobody)}
	}
	return fd, err
}

func openAt(dir int, name string, flag int) (fd int, stat unix.Stat_t, err error) {
	if fd, err = unix.Openat(dir, name, flag|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0); err != nil {
		return -1, stat, err
	}
	if err = unix.Fstat(fd, &stat); err != nil {
		_ = unix.Close(fd)
	}
	return fd, stat, err
}
