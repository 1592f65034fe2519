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
)

// process says how the etcd process differs from this one. The zero value is an unknown user who
// sees the same files and addresses.
type process struct {
	generator.Execution
	user    *etcdconf.User // nil if unknown
	dir     string         // the working directory, "" if unknown
	command []string
	program string   // what the unit's own ExecStart= executes, which may be a shell or a script
	files   []string // the unit's file and its drop-ins

	etcd         string     // the etcd that program is or starts, "" if unknown
	startPre     [][]string // Before, without a script that starts etcd
	switchesUser bool       // program runs as another user than etcd, as sudo does
}

// unallocated stands for an ID that systemd chooses at the start. No file has it.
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
		c.problems = append(c.problems, Problem{Text: "etcd cannot run as the unit's user, because " + err.Error() + ": create it, or correct the unit", Passing: true, Doubt: c.process.runsOthers()})
		return
	}
	c.user = &a
	for _, dir := range c.process.Managed { // systemd changes no owner if that of the top is right
		if info, err := os.Stat(dir); u.Dynamic || err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != a.UID {
			c.pending = append(c.pending, dir)
		}
	}
}

// sees reports whether the file that this process finds at a path is the one that etcd will find.
func (p process) sees(path string) bool {
	return p.shares(path) && !p.prepares(path)
}

// shares is sees, but for what the commands of the unit may do.
func (p process) shares(path string) bool {
	private := p.OwnRoot || belowAny(path, p.Mounted) || belowAny(path, []string{"/run/credentials", "/proc", "/dev"})
	return filepath.IsAbs(path) && !private
}

// plainTools change no path that is not among their arguments.
var plainTools = strings.Fields("chgrp chmod chown cp echo install ln mkdir mv restorecon rm setfacl sleep test touch true")

var engines = []string{"docker", "nerdctl", "podman"}

// prepares reports whether a command of the unit may create a path, or change who can use it.
func (p process) prepares(path string) bool {
	related := func(word string) bool {
		word = word[strings.LastIndex(word, "=")+1:] // --target-directory=DIR
		if strings.Contains(word, "$") {
			return true
		}
		if !filepath.IsAbs(word) {
			return p.dir != "/" && below(path, p.abs(word))
		}
		return below(path, word) || below(word, path)
	}
	return p.runsOthers() || slices.ContainsFunc(p.Before, func(command []string) bool { return slices.ContainsFunc(command[1:], related) })
}

// runsOthers reports whether the unit runs a command that may do anything.
func (p process) runsOthers() bool {
	return slices.ContainsFunc(p.Before, func(command []string) bool {
		cleansUp := len(command) > 1 && slices.Contains(engines, filepath.Base(command[0])) && slices.Contains([]string{"kill", "pull", "rm", "stop"}, command[1])
		return !cleansUp && !slices.Contains(plainTools, filepath.Base(command[0]))
	})
}

// abs returns the path that etcd opens for a value. It stays relative if the working directory is
// unknown. It is not cleaned, because .. follows links.
func (p process) abs(path string) string {
	if filepath.IsAbs(path) || !filepath.IsAbs(p.dir) {
		return path
	}
	return strings.TrimSuffix(p.dir, "/") + "/" + path
}

// below reports whether path is dir, or lies in it.
func below(path, dir string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}

func belowAny(path string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return below(path, dir) })
}

// protects reports whether the unit mounts a directory read-only.
func (p process) protects(dir string) bool {
	if !p.ReadOnly {
		return false
	}
	real, _ := filepath.EvalSymlinks(nearest(dir))
	return !slices.ContainsFunc(slices.Concat(p.Writable, p.Managed), func(open string) bool {
		target, err := filepath.EvalSymlinks(open)
		return below(dir, open) || (err == nil && below(real, target))
	})
}
