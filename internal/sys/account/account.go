// Package account looks up the user that a systemd unit runs as, and lets root access files with that user's
// permissions. This keeps etcd's user from tricking root into reading or writing other files.
package account

import (
	"context"
	"fmt"
	"os"
	"os/user"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/sys/program"
)

// Account is a user with its groups. The zero value is root.
type Account struct {
	UID, GID int
	Groups   []int
}

// Lookup returns the account that systemd uses for User=, Group= and SupplementaryGroups=.
func Lookup(name, group string, supplementary []string) (a Account, err error) {
	if name != "" {
		if a, err = ofUser(name); err != nil {
			return a, err
		}
	}

	if group != "" {
		a.Groups = slices.DeleteFunc(a.Groups, func(gid int) bool { return gid == a.GID })
		if a.GID, err = groupID(group); err != nil {
			return a, err
		}
	}

	for _, group := range supplementary {
		gid, err := groupID(group)
		if err != nil {
			return a, err
		}
		a.Groups = append(a.Groups, gid)
	}

	return a, nil
}

func ofUser(name string) (Account, error) {
	u, err := user.Lookup(name)
	if err != nil {
		u, err = user.LookupId(name)
	}

	if err != nil {
		if fields := getent("passwd", name); len(fields) > 3 {
			u = &user.User{Username: fields[0], Uid: fields[2], Gid: fields[3]}
			err = nil
		}
	}

	if err != nil {
		return Account{}, fmt.Errorf("there is no user %q", name)
	}

	groups, _ := u.GroupIds()                                                                 // without /etc/group, the user has only its own group
	groups = append(groups, strings.Fields(output("/usr/bin/id", "-G", "--", u.Username))...) // see getent
	slices.Sort(groups)
	a := Account{UID: id(u.Uid), GID: id(u.Gid)}
	for _, gid := range slices.Compact(groups) {
		a.Groups = append(a.Groups, id(gid))
	}

	return a, nil
}

func groupID(name string) (int, error) {
	if gid, err := strconv.Atoi(name); err == nil {
		return gid, nil
	}
	if g, err := user.LookupGroup(name); err == nil {
		return id(g.Gid), nil
	}
	if fields := getent("group", name); len(fields) > 2 {
		return id(fields[2]), nil
	}
	return 0, fmt.Errorf("there is no group %q", name)
}

// nobody replaces an ID that is not a number, so that it is not mistaken for root's ID.
const nobody = 65534

func id(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		return nobody
	}
	return n
}

// getent returns the fields of an entry that only the C library finds, if any. Flatcar and
// Fedora CoreOS keep their system users below /usr, and a static binary reads only /etc.
func getent(database, key string) []string {
	return strings.Split(output("/usr/bin/getent", database, "--", key), ":")
}

// output returns what a program prints, "" if it fails.
func output(tool string, args ...string) string {
	out, err := program.Output(context.Background(), 5*time.Second, nil, tool, args...)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(out)
}

// Do runs f with the account's file permissions, so that the kernel checks modes, ACLs and links. f must not hand its work
// to another goroutine. Only root can assume another user's permissions, so if this process is not root, f runs with
// the permissions of the process.
func (a Account) Do(f func() error) error {
	if os.Geteuid() != 0 || a.UID == 0 {
		return f()
	}

	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with this goroutine
		if err := a.assumeOnThread(); err != nil {
			done <- fmt.Errorf("act as user %d: %w", a.UID, err)
			return
		}
		done <- f()
	}()

	return <-done
}

// assumeOnThread changes the IDs of this thread alone. Package syscall would change all threads.
func (a Account) assumeOnThread() error {
	if err := unix.Setgroups(a.Groups); err != nil {
		return err
	}
	_ = unix.Setfsgid(a.GID) // these calls report no errors: the IDs are read back
	_ = unix.Setfsuid(a.UID)
	uid, _ := unix.SetfsuidRetUid(-1)
	gid, _ := unix.SetfsgidRetGid(-1)
	if uid != a.UID || gid != a.GID {
		return unix.EPERM
	}
	return nil
}
