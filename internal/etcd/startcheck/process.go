package startcheck

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// process describes how the etcd process will differ from the current process. The zero value means an unknown user who
// sees the same files and network addresses.
//
// Among the fields of Execution, Before has the commands that run before etcd. Managed has the directories that systemd
// creates, as with StateDirectory=, and Mounted the paths at which etcd sees other files than the host does.
type process struct {
	generator.Execution
	user    *etcdconf.User // nil if unknown
	dir     string         // the working directory, "" if unknown
	command []string
	program string   // what the unit's own ExecStart= executes, which may be a shell or a script
	files   []string // the unit's file and its drop-ins

	etcd         string     // the etcd binary, which is program or is started by it; "" if unknown
	startPre     [][]string // the ExecStartPre= commands. Unlike Execution.Before, this omits the wrapper script that starts etcd
	switchesUser bool       // program and etcd run as different users, as with sudo
}

// unallocated is a placeholder for a user or group ID that systemd allocates at the start. It owns no file.
const unallocated = -1

func (c *check) findUser() {
	u := c.process.user
	if u == nil {
		return
	}

	a, err := u.Account()
	if err != nil && u.Dynamic {
		if a, err = account.Lookup("", "", u.Groups); err == nil {
			a.UID, a.GID = unallocated, unallocated
		}
		if group, err := account.Lookup("", cmp.Or(u.Group, u.Name), nil); err == nil {
			a.GID = group.GID
		}
	}

	if err != nil {
		c.problems = append(c.problems, Problem{
			Text:      "etcd cannot run as the unit's user, because " + err.Error() + ": create it, or correct the unit",
			Transient: true,
			Uncertain: c.process.runsUnknownCommands(),
		})
		return
	}

	c.user = &a
	for _, dir := range c.process.Managed { // systemd changes the ownership only if the top directory has the wrong owner
		if info, err := os.Stat(dir); u.Dynamic || err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != a.UID {
			c.pendingChown = append(c.pendingChown, dir)
		}
	}
}

// seesSameFile reports whether the file that this process finds at a path is the one that etcd will find.
func (p process) seesSameFile(path string) bool {
	return p.sharesPath(path) && !p.mayPrepare(path)
}

// sharesPath is like seesSameFile, but ignores the changes that the commands of the unit may make before etcd starts.
func (p process) sharesPath(path string) bool {
	private := p.OwnRoot || fspath.IsBelow(path, p.Mounted...) || fspath.IsBelow(path, "/run/credentials", "/proc", "/dev")
	return filepath.IsAbs(path) && !private
}

// plainTools are commands that change only the paths in their arguments.
var plainTools = strings.Fields("chgrp chmod chown cp echo install ln mkdir mv restorecon rm setfacl sleep test touch true")

var engines = []string{"docker", "nerdctl", "podman"}

// mayPrepare reports whether a command of the unit may create a path, or change its permissions.
func (p process) mayPrepare(path string) bool {
	related := func(word string) bool {
		word = word[strings.LastIndex(word, "=")+1:] // --target-directory=DIR
		if strings.Contains(word, "$") {
			return true
		}
		if !filepath.IsAbs(word) {
			return p.dir != "/" && fspath.IsBelow(path, p.abs(word))
		}
		return fspath.IsBelow(path, word) || fspath.IsBelow(word, path)
	}
	return p.runsUnknownCommands() || slices.ContainsFunc(p.Before, func(command []string) bool { return slices.ContainsFunc(command[1:], related) })
}

// runsUnknownCommands reports whether the unit runs a command before etcd whose effects are unknown.
func (p process) runsUnknownCommands() bool {
	return slices.ContainsFunc(p.Before, func(command []string) bool {
		cleansUp := len(command) > 1 && slices.Contains(engines, filepath.Base(command[0])) && slices.Contains([]string{"kill", "pull", "rm", "stop"}, command[1])
		return !cleansUp && !slices.Contains(plainTools, filepath.Base(command[0]))
	})
}

// abs returns the path that etcd opens for a setting's value. The path stays relative if the working directory is
// unknown. It is not cleaned, because the meaning of ".." depends on symbolic links.
func (p process) abs(path string) string {
	if filepath.IsAbs(path) || !filepath.IsAbs(p.dir) {
		return path
	}
	return strings.TrimSuffix(p.dir, "/") + "/" + path
}

// isReadOnly reports whether the unit mounts a directory read-only.
func (p process) isReadOnly(dir string) bool {
	if !p.ReadOnly {
		return false
	}
	real, _ := filepath.EvalSymlinks(nearestExisting(dir))
	return !slices.ContainsFunc(slices.Concat(p.Writable, p.Managed), func(open string) bool {
		target, err := filepath.EvalSymlinks(open)
		belowLinkTarget := err == nil && fspath.IsBelow(real, target)
		return fspath.IsBelow(dir, open) || belowLinkTarget
	})
}

// MayPrepare reports whether a command of the unit may create a path, or change it, before etcd starts.
func (e Etcd) MayPrepare(path string) bool {
	path = e.process.abs(path)
	mayPrepareSource := len(e.process.Before) > 0 && fspath.IsBelow(path, e.process.Mounted...)
	return mayPrepareSource || e.process.mayPrepare(path)
}

// SeesSameFiles reports whether etcd will find at these paths what is there now. It does not if a command of the unit
// may change one of them first, or if the unit mounts something else there.
func (e Etcd) SeesSameFiles(paths []string) bool {
	return !slices.ContainsFunc(paths, func(path string) bool { return !e.process.seesSameFile(e.process.abs(path)) })
}
