package account

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/util/symlinks"
)

// Right is the access that a process needs, in the bits of a file mode.
type Right uint16

// The rights. Creating a file in a directory takes Write|Search.
const (
	Search Right = 1 << iota
	Write
	Read
)

// Denial describes the file or directory that denies a user access.
type Denial struct {
	Path     string // without links
	Right    Right  // Search alone for a directory on the way
	UID, GID uint32
	Mode     fs.FileMode
}

// FindDenial returns what denies the user access to an absolute path, or nil if nothing does. An error means that this
// process could not inspect the path, so fs.ErrPermission says nothing about the user. Unlike a test with Do,
// FindDenial does not need root, writes nothing, and names the directory that blocks the access.
func (a Account) FindDenial(path string, want Right) (*Denial, error) {
	var denial *Denial
	resolved, _, err := symlinks.Follow("", path, func(dir, name string) (err error) {
		if name == "" {
			return nil
		}
		if info, err := os.Stat(dir); err == nil && !info.IsDir() {
			return &fs.PathError{Op: "open", Path: path, Err: syscall.ENOTDIR}
		}
		if denial, err = a.deniedAt(dir, Search); denial != nil {
			return fs.SkipAll
		}
		return err
	})

	switch {
	case denial != nil:
		return denial, nil
	case err != nil:
		return nil, err
	}
	return a.deniedAt(resolved, want)
}

// deniedAt checks the permissions of one file, and ignores those of its parent directories.
func (a Account) deniedAt(path string, want Right) (*Denial, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	s, known := info.Sys().(*syscall.Stat_t)
	if !known || a.UID == 0 || a.hasRight(want, s.Uid, s.Gid, info.Mode(), aclOf(path)) || serverDecides(path) {
		return nil, nil
	}
	return &Denial{Path: path, Right: want, UID: s.Uid, GID: s.Gid, Mode: info.Mode()}, nil
}

// The kinds of entries in an access control list that the mode does not show, from linux/posix_acl.h.
const (
	aclUser        = 0x02
	aclOwningGroup = 0x04
	aclGroup       = 0x08
)

type aclEntry struct {
	Tag    uint16
	Rights Right
	ID     uint32
}

// hasRight implements the access check of acl(5). If there is an access control list, the group bits of the mode are
// its mask, and Linux ignores the list if they are all clear.
func (a Account) hasRight(want Right, uid, gid uint32, mode fs.FileMode, acl []aclEntry) bool {
	owner := Right(mode >> 6 & 7)
	mask := Right(mode >> 3 & 7)
	other := Right(mode & 7)
	if a.UID == int(uid) {
		return owner&want == want
	}

	if len(acl) == 0 || mask == 0 {
		acl = []aclEntry{{Tag: aclOwningGroup, Rights: mask}}
	}

	for _, e := range acl { // sorted by tag, so users come first
		granted := e.Rights&mask&want == want
		switch {
		case e.Tag == aclUser && int(e.ID) == a.UID:
			return granted
		case e.Tag == aclOwningGroup && a.isInGroup(gid), e.Tag == aclGroup && a.isInGroup(e.ID):
			if granted {
				return true
			}
			other = 0
		}
	}

	return other&want == want
}

// String describes the owner and the mode of the file.
func (d Denial) String() string {
	return fmt.Sprintf("owner %d:%d, mode %04o", d.UID, d.GID, d.Mode.Perm())
}

func (a Account) isInGroup(group uint32) bool {
	return int(group) == a.GID || slices.Contains(a.Groups, int(group))
}
