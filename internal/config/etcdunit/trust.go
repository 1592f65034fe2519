package etcdunit

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Packages and playbooks often make etcd's user the owner of etcd's settings. Anyone who can change those settings
// already has the permissions of that user. When elastic-etcd acts on these settings as root, it therefore limits
// itself to the permissions of etcd's user: it reads the files that the settings name as that user, and works only in
// directories that the user owns. Member names and URLs need no check, because they grant no access to this host.

// CheckSettings returns an error if etcd's settings cannot be read. It applies the rule above to the settings that a user
// other than root may have written, and must be called before any of them is used.
func (st *Start) CheckSettings(o settings.Options) error {
	if st.Etcd.ReadErr != nil {
		return exit.Refused(st.configFileError())
	}

	if !slices.ContainsFunc(st.Etcd.Flags(), st.isUntrusted) {
		return nil
	}

	user, runsEtcd := st.limitingUser()
	for _, flag := range st.Etcd.Flags() {
		if path := st.Etcd.Path(flag); st.isUntrusted(flag) && strings.HasSuffix(flag, "-file") && !slices.Contains(o.Files(), path) {
			boundedfile.ReadAs(path, user.Do)
		}
	}

	for _, dir := range st.untrustedDirs(o) {
		// If etcd runs as root, root owns its data, and it must still be able to resume.
		err := checkDirOf(user, dir.path)
		isRootsMember := func() bool { return !runsEtcd && holdsMember(dir.path) }
		if err != nil && !isRootsMember() {
			return exit.Refused(fmt.Errorf("etcd's --%s refused: a user other than root may have set it, and %w: "+
				"%s, or give elastic-etcd --%s; or fix the permissions: %s",
				dir.flag, err, chownAdvice(user, dir.path), dir.flag, remedies(st.untrustedFiles())))
		}
	}

	return nil
}

// chownAdvice returns advice on how to make the user own a directory. If the directory is missing, as on a new disk, the
// advice is to create it, because its parent, such as /data, may contain the data of other users.
func chownAdvice(user account.Account, path string) string {
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Sprintf("make user %d the owner of the directory", user.UID)
	}
	return fmt.Sprintf("if the path is right and its disk is mounted, run install -d -o %d -g %d -m 700 %s", user.UID, user.GID, format.ShellWord(path))
}

func (st *Start) isUntrusted(flag string) bool {
	v, _ := st.Etcd.Lookup(flag)
	return v.Untrusted
}

// untrustedFiles returns an error for each file with etcd settings that a user other than root can change.
func (st *Start) untrustedFiles() []error {
	all := slices.Concat(st.Unit.Strangers(), st.Etcd.UntrustedFiles())
	if st.Etcd.File != "" {
		if err := boundedfile.OnlyRoot("/", st.Etcd.File); err != nil {
			all = append(all, err)
		}
	}
	return all
}

// limitingUser returns the user whose permissions limit the untrusted settings. That is etcd's user. If etcd runs as
// root or its user is unknown, it is the user who owns all of the untrusted files, or "nobody" if there is no such
// user.
func (st *Start) limitingUser() (user account.Account, runsEtcd bool) {
	if user, err := st.Etcd.User.Account(); err == nil && user.UID != 0 {
		return user, true
	}

	var owners []int
	for _, err := range st.untrustedFiles() {
		owners = append(owners, ownerOf(err))
	}

	uid := nobody
	if owners = slices.Compact(owners); len(owners) == 1 {
		uid = cmp.Or(owners[0], nobody)
	}

	if user, err := account.Lookup(strconv.Itoa(uid), "", nil); err == nil {
		return user, false
	}

	return account.Account{UID: uid, GID: nobody}, false
}

const nobody = 65534

// ownerOf returns the owner of the path that an error of boundedfile.OnlyRoot names.
func ownerOf(err error) int {
	if c, is := errors.AsType[*boundedfile.Changeable](err); is {
		if info, err := os.Lstat(c.Path); err == nil {
			return int(info.Sys().(*syscall.Stat_t).Uid)
		}
	}
	return nobody
}

type etcdDir struct{ flag, path string }

// untrustedDirs returns the directories that another user may have chosen, unless a flag overrides them.
func (st *Start) untrustedDirs(o settings.Options) []etcdDir {
	var dirs []etcdDir
	name := st.Etcd.Get("name")
	untrustedName := st.isUntrusted("name") && !o.Given.Name
	untrustedDefault := st.isUntrusted("data-dir") || untrustedName
	switch {
	case o.Given.DataDir:
	case st.Etcd.Get("data-dir") == "" && untrustedDefault:
		if o.Given.Name || name == "" {
			name = o.Name
		}
		dirs = append(dirs, etcdDir{"data-dir", st.Unit.Path(name + ".etcd")}) // etcd's default
	case st.isUntrusted("data-dir"):
		dirs = append(dirs, etcdDir{"data-dir", st.Etcd.Path("data-dir")})
	}

	if path := st.Etcd.Path("wal-dir"); path != "" && st.isUntrusted("wal-dir") && !o.Given.WALDir {
		dirs = append(dirs, etcdDir{"wal-dir", path})
	}

	return dirs
}

// checkDirOf returns an error unless the directory belongs to the user, or would be created in a directory that does.
//
// The user can insert a symbolic link into the path after this check. Package datadir follows such a link only to files
// that the user owns. But datadir would not notice a ".." after the link, nor the links in /proc, whose owner changes,
// so such paths are rejected here.
func checkDirOf(user account.Account, path string) error {
	if slices.Contains(strings.Split(path, "/"), "..") {
		return fmt.Errorf("%q contains \"..\"", path)
	}

	for dir := path; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if real, _ := filepath.EvalSymlinks(dir); strings.HasPrefix(real+"/", "/proc/") {
			return fmt.Errorf("%q leads through /proc", path)
		}
	}

	info, err := os.Stat(path)
	for err != nil && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		info, err = os.Stat(path)
	}

	if err == nil && !belongsTo(user, info) {
		err = fmt.Errorf("%q does not belong to user %d", path, user.UID)
	}

	return err
}

// belongsTo reports whether the user owns a directory, or has full access to it through its group.
func belongsTo(user account.Account, info fs.FileInfo) bool {
	stat := info.Sys().(*syscall.Stat_t)
	inGroup := int(stat.Gid) == user.GID || slices.Contains(user.Groups, int(stat.Gid))
	groupControls := inGroup && info.Mode()&(0o070|fs.ModeSticky) == 0o070
	return int(stat.Uid) == user.UID || groupControls
}

// holdsMember reports whether a directory contains an etcd database or WAL, and only root can change the path that leads
// to it.
func holdsMember(dir string) bool {
	if strings.HasPrefix(filepath.Clean(dir), "/proc/") || boundedfile.OnlyRoot("/", dir) != nil {
		return false
	}
	return datadir.HasData(dir, dir)
}
