package trial

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// nobody stands in for a user that systemd allocates.
var nobody = account.Account{UID: 65534, GID: 65534}

// systemd allocates users from this range.
const firstDynamicUID, lastDynamicUID = 61184, 65519

func (s Start) isPrivileged() bool {
	return s.Unit.Execution.Privileged || s.Settings.EtcdConf.HasPrivilegedCommand()
}

// user returns the account whose permissions etcd will have.
func (s Start) user() (account.Account, error) {
	u := s.Settings.EtcdConf.User
	switch {
	case s.isPrivileged():
		return account.Account{}, nil
	case !u.Dynamic:
		return u.Account()
	}

	// Even with DynamicUser=, systemd takes a user and a group that exist.
	u.Name = cmp.Or(u.Name, strings.TrimSuffix(s.Unit.Name, ".service"))
	a, err := u.Account()
	isAllocated := firstDynamicUID <= a.UID && a.UID <= lastDynamicUID
	if err == nil && !isAllocated {
		return a, nil
	}

	// An allocated user owns the unit's directories and nothing else, so their present owner has the same permissions.
	a, err = account.Lookup("", "", u.Groups)
	for _, dir := range s.Unit.Execution.Managed {
		a.UID = cmp.Or(a.UID, ownerOf(dir))
	}

	a.UID = cmp.Or(a.UID, nobody.UID)
	a.GID = nobody.GID
	if group, err := account.Lookup("", cmp.Or(u.Group, u.Name), nil); err == nil {
		a.GID = group.GID
	}

	return a, err
}

// awaitsChown reports whether systemd will first give a path to etcd's user, so that its present permissions say nothing.
func (s Start) awaitsChown(path string, user account.Account) bool {
	return slices.ContainsFunc(s.Unit.Execution.Managed, func(dir string) bool {
		return fspath.IsBelow(path, dir) && ownerOf(dir) != user.UID
	})
}

// ownerOf returns the ID of root for a path that is missing.
func ownerOf(path string) int {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return int(info.Sys().(*syscall.Stat_t).Uid)
}
