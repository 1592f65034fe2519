package confwrite

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/unitcopy"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// ThisProgram returns the path of the running binary.
func ThisProgram() string {
	program, _ := os.Executable() // without /proc, the name of the command has to do
	return cmp.Or(program, os.Args[0])
}

// checkProgram returns an error if units cannot rely on the running binary.
func (h Host) checkProgram() error {
	install := fmt.Sprintf("run install -D %s /opt/bin/elastic-etcd and use that file", format.ShellWord(h.Program))
	switch {
	case !IsPersistent(h.Program):
		return exit.Refused(fmt.Errorf("elastic-etcd is not installed, but systemd has to run it at each boot: "+
			"install the package, or %s", install))
	case !unitcopy.CanRun(h.Program):
		return exit.Refused(fmt.Errorf("systemd runs no program whose path has a quote, a backslash "+
			"or a control character: %s", install))
	}

	return checkOnlyRootCanChange(h.path("/"), h.Program)
}

// IsPersistent reports whether a program is in a standard location, and will therefore still exist after a reboot.
func IsPersistent(program string) bool {
	dirs := []string{"/usr/", "/opt/", "/var/opt/", "/var/usrlocal/", "/bin/", "/sbin/"}
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(program, dir) })
}

// PrepareUnits returns the changes that give this host the timers and services of elastic-etcd.
func (h Host) PrepareUnits() unitcopy.Plan {
	if h.checkProgram() != nil {
		return unitcopy.Prepare(h.Root, "")
	}
	return unitcopy.Prepare(h.Root, h.Program)
}

// UnitRemedy says what to do about a unit of elastic-etcd that is not loaded, even after the plan of PrepareUnits has
// been applied.
func (h Host) UnitRemedy(unit string, state generator.State) string {
	err := h.checkProgram()
	switch {
	case state.Masked():
		return "unmask it, and run this command again"
	case state.Load != "not-found":
		return "see systemctl status " + unit
	case err != nil:
		return err.Error()
	}
	return "reinstall the elastic-etcd package, which lacks it"
}

// OutdatedLink returns the target of the generator link, if elastic-etcd has made that link for a binary at another path
// than the running one. Otherwise it returns "". text is the content of the configuration file.
func (h Host) OutdatedLink(text string) string {
	target, _ := os.Readlink(h.path(etcdunit.GeneratorLink)) // most hosts have none
	if !HasMadeLink(text) || target == h.Program || h.checkProgram() != nil {
		return ""
	}
	return target
}
