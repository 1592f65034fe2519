package startcheck

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/sys/mounts"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// executedProgram returns the program that the unit's ExecStart= runs. If packaged is not "", that binary runs instead of
// the unit's own etcd.
func (p process) executedProgram(packaged string) string {
	if packaged != "" && slices.Contains([]string{"etcd", "etcd2"}, filepath.Base(p.program)) {
		return packaged
	}
	return p.program
}

// programs checks that the unit's program, and the etcd that it starts, can be executed. It is not enough that
// root can run them, because systemd switches to the unit's user first.
func (c *check) programs(packaged string) {
	p := c.process
	executed := p.executedProgram(packaged)
	etcd := cmp.Or(packaged, p.etcd)
	var user account.Account // root by default, who still needs at least one execute bit
	if c.user != nil {
		user = *c.user
	}

	if etcd != executed {
		c.reportProgram(etcd, p.whyNotExecutable(etcd, user), c.hasUnknownWrapper || p.mayPrepare(etcd))
	}

	if p.switchesUser {
		user = account.Account{}
	}

	p.Before = p.startPre // only ExecStartPre= commands can make a wrapper script executable, not the script itself
	c.reportProgram(executed, p.whyNotExecutable(executed, user), p.mayPrepare(executed))
}

// MissingProgram returns a problem if the unit's program does not exist. Check omits that, because the program may
// still be installed before the start.
func (e Etcd) MissingProgram(p Program) *Problem {
	path := e.process.executedProgram(p.PackagedBinary)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) || !filepath.IsAbs(path) || !e.process.sharesPath(path) {
		return nil
	}

	remedy := "install it, or correct ExecStart="
	if packaged, _ := filepath.Glob("/usr/lib/elastic-etcd/etcd/*/etcd"); len(packaged) > 0 { // the pattern is valid
		remedy = "install it, or start " + packaged[len(packaged)-1] + " in ExecStart="
	}
	return &Problem{Text: "the unit's program " + path + " does not exist: " + remedy, Uncertain: e.process.mayPrepare(path)}
}

func (c *check) reportProgram(path, why string, uncertain bool) {
	if why != "" {
		c.problems = append(c.problems, Problem{Text: "the program " + path + " cannot be run, because " + why, Uncertain: uncertain})
	}
}

// whyNotExecutable returns the cause and how to fix it, or "" if no cause is known. A missing program is not
// reported, because it may still be installed.
func (p process) whyNotExecutable(path string, user account.Account) string {
	real, err := filepath.EvalSymlinks(path)
	if err != nil || !p.sharesPath(path) || !p.sharesPath(real) {
		return ""
	}

	info, err := os.Stat(real)
	switch {
	case err != nil:
		return ""
	case fspath.IsBelow(path, p.Hidden...), fspath.IsBelow(real, p.Hidden...):
		return "the unit hides it (ProtectHome=, InaccessiblePaths=): move it"
	case !info.Mode().IsRegular():
		return "it is not a regular file: install it again"
	case info.Size() == 0:
		return "it is empty: install it again"
	case info.Mode()&0o111 == 0:
		return fmt.Sprintf("it is not executable (mode %04o): run chmod a+rx %s", info.Mode().Perm(), format.ShellWord(real))
	case mounts.NoExec(real):
		return "its file system is mounted with noexec: move it"
	}

	want := account.Search // for a file, this is the execute bit
	if isScript(real) {
		want |= account.Read
	}

	switch d, _ := user.FindDenial(path, want); {
	case d == nil:
		return ""
	case d.Mode.IsDir():
		return fmt.Sprintf("user %s may not enter %s (%s): move the program, or run chmod a+x %s", p.user.Name, d.Path, d, format.ShellWord(d.Path))
	default:
		return fmt.Sprintf("user %s may not execute it (%s): run chmod a+rx %s", p.user.Name, d, format.ShellWord(d.Path))
	}
}

func isScript(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	start := make([]byte, 2)
	_, err = io.ReadFull(f, start)
	return err == nil && string(start) == "#!"
}

// hiddenFromTimer are the directories whose real content is hidden by the sandbox of elastic-etcd-maintain.service.
// A file there may exist although this process cannot see it.
var hiddenFromTimer = []string{"/home", "/root", "/run/user", "/tmp", "/var/tmp"}

// requiredUnitFiles checks the files that must exist before systemd runs any command of the unit.
func (c *check) requiredUnitFiles() {
	for _, path := range c.process.EnvironmentFiles {
		c.neededBySystemd("EnvironmentFile=", path)
	}
	for _, path := range c.process.Credentials {
		c.neededBySystemd("LoadCredential=", path)
	}
}

func (c *check) neededBySystemd(directive, path string) {
	_, err := os.Stat(path)
	isPattern := strings.ContainsAny(path, "*?[")
	if !errors.Is(err, fs.ErrNotExist) || !filepath.IsAbs(path) || isPattern {
		return
	}
	// Another unit may write a file below /run before each start.
	uncertain := fspath.IsBelow(path, "/run") || fspath.IsBelow(path, hiddenFromTimer...)
	c.problems = append(c.problems, Problem{
		Text:      directive + path + " of the unit does not exist: create it, or correct the unit",
		Transient: true,
		Uncertain: uncertain,
	})
}
