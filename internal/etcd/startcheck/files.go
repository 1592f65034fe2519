package startcheck

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/sys/selinux"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// read checks the file that a flag names. It returns the content if both etcd and this process can
// read it.
func (c *check) read(flag string) (content []byte, ok bool) {
	if !c.inContainer {
		return c.readAt(flag, c.text(flag))
	}
	if path := c.settings[flag].onHost; path != "" { // the container has its own users, and resolves links itself
		if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) && nearestExisting(path) == filepath.Dir(path) {
			c.failAt(flag, path, "does not exist", true)
		}
	}
	return nil, false
}

func (c *check) readAt(flag, value string) (content []byte, ok bool) {
	path := c.process.abs(value)
	if value == "" || !c.checkUsable(flag, path, account.Read) || !c.process.seesSameFile(path) {
		return nil, false
	}

	info, err := os.Stat(path)
	if err == nil && info.IsDir() {
		c.failAt(flag, path, "is a directory", false)
	}

	if err != nil || !info.Mode().IsRegular() { // reading a pipe would consume its content
		return nil, false
	}

	content, err = boundedfile.Read(path)
	return content, err == nil
}

// checkUsable reports a problem if a path is missing, or if etcd lacks a permission for it. It returns false in that
// case, and also if the path cannot be checked.
func (c *check) checkUsable(flag, path string, want account.Right) bool {
	return c.checkUsableFor(flag, path, path, want)
}

// checkUsableFor is like checkUsable, but distinguishes two paths. The flag names configuredPath, which appears in the
// message. The check applies to path, which etcd needs in order to use configuredPath, such as its parent directory.
func (c *check) checkUsableFor(flag, configuredPath, path string, want account.Right) bool {
	if !c.process.sharesPath(configuredPath) {
		return false
	}

	pending := fspath.IsBelow(path, c.pendingChown...)
	if pending && want != account.Read {
		return false
	}

	if fspath.IsBelow(path, c.process.Hidden...) {
		c.failAt(flag, configuredPath, "the unit hides from etcd (ProtectHome=, InaccessiblePaths=): move it", false)
		return false
	}

	var user account.Account // root by default, for whom the file must still exist
	if c.user != nil && !pending {
		user = *c.user
	}

	denial, err := user.FindDenial(path, want)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		c.failAt(flag, configuredPath, "does not exist", true)
	case errors.Is(err, syscall.ENOTDIR), errors.Is(err, syscall.ELOOP):
		c.failAt(flag, configuredPath, "cannot be opened: "+errors.Unwrap(err).Error(), false)
	case denial != nil:
		c.failAt(flag, configuredPath, c.explainDenial(*denial, configuredPath), false)
	}

	return denial == nil && err == nil
}

// failAt reports a problem with a path. The parameter wrong completes the sentence "FLAG names PATH, which ...". The
// problem is uncertain if a command of the unit may fix it before etcd starts.
func (c *check) failAt(flag, path, wrong string, transient bool) {
	p := Problem{Text: fmt.Sprintf("names %s, which %s", path, wrong), Transient: transient, Uncertain: c.process.mayPrepare(path)}
	if p.Uncertain {
		p.Text += " (unless a command of the unit takes care of that)"
	}
	c.report(flag, p)
}

// explainDenial explains why etcd's user cannot use a path, and how to fix it. The text completes the sentence "FLAG names
// PATH, which ...".
func (c *check) explainDenial(d account.Denial, configuredPath string) string {
	u := c.process.user
	at := format.ShellWord(d.Path)
	who := "user " + u.Name
	if d.Right == account.Search {
		return fmt.Sprintf("%s cannot reach, because it may not enter %s (%s): move it, or run chmod a+x %s", who, d.Path, d, at)
	}

	fix := fmt.Sprintf("run chown %s %s", format.ShellWord(u.Name), at)
	if d.Right == account.Read {
		if u.Dynamic {
			fix = "pass it with LoadCredential="
		} else if d.Mode&0o400 == 0 {
			fix += " && chmod u+r " + at
		}
		return fmt.Sprintf("%s may not read (%s): %s", who, d, fix)
	}

	if real, err := filepath.EvalSymlinks(configuredPath); err != nil || !fspath.IsBelow(d.Path, real) {
		// This is a parent directory, which other users may share.
		return fmt.Sprintf("%s has no permission to create in %s (%s): move it to a directory which that user owns", who, d.Path, d)
	}

	return fmt.Sprintf("%s may not write (%s has %s): run chown -R %s %s && chmod -R u+rwX %[5]s", who, d.Path, d, format.ShellWord(u.Name), at)
}

// tokenKeys checks the key files for JWT tokens.
func (c *check) tokenKeys() {
	if options := c.list("auth-token"); len(options) > 0 && options[0] == "jwt" {
		for _, option := range options {
			if name, file, _ := strings.Cut(option, "="); name == "pub-key" || name == "priv-key" {
				c.readAt("auth-token", file)
			}
		}
	}
}

// labels checks the SELinux labels of the files that systemd executes and reads for the unit, and of the data
// directories. The parameter packaged is Program.PackagedBinary.
func (c *check) labels(packaged string) {
	if c.SELinux == nil {
		return
	}
	p := c.process
	program := p.executedProgram(packaged)
	if !p.OwnDomain { // the unit does not set SELinuxContext=
		elasticEtcd := p.Decider // the binary that systemd runs before each start of etcd
		c.checkLabels(selinux.UnfitForService, program, elasticEtcd)
		c.checkLabels(func(k selinux.Kernel, dir string) *selinux.Problem { return selinux.Unwritable(k, program, dir) }, c.DataDir, c.WALDir)
	}
	c.checkLabels(selinux.Unreadable, slices.Concat(p.files, p.Credentials)...)
}

func (c *check) checkLabels(rule func(selinux.Kernel, string) *selinux.Problem, paths ...string) {
	for _, path := range paths {
		if !c.process.sharesPath(path) {
			continue
		}
		if found := rule(c.SELinux, path); found != nil {
			c.problems = append(c.problems, Problem{Text: found.String(), Uncertain: c.process.mayPrepare(path)})
		}
	}
}
