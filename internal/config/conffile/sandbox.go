package conffile

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/sys/mounts"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/symlinks"
)

// Paths lists the paths that the commands use on this host, in addition to those that the configuration names.
type Paths struct {
	Reads    []string          // files and directories that all commands read
	Defaults map[string]string // the values of flags that the configuration does not set
}

// UnitReader returns a unit as systemd has loaded it.
type UnitReader interface {
	Unit(ctx context.Context, name string) (generator.Unit, error)
}

// CheckSandboxes warns about each path that is accessible from a shell, but not from the sandbox of an elastic-etcd
// unit as systemd has loaded it. This happens if the unit file is an old copy, or if the host lacks the generator.
func (c *Config) CheckSandboxes(ctx context.Context, m UnitReader, p Paths) (all []Finding) {
	if m == nil || !c.installed {
		return nil
	}

	setting := func(flag string) string {
		if value, set := c.Variables().Lookup(environ.OfFlag(flag)); set {
			return value
		}
		return p.Defaults[flag]
	}

	for _, s := range generator.Sandboxes(setting) {
		u, err := m.Unit(ctx, s.Unit)
		if err != nil || !u.Loaded || !(s.Timed || u.Enabled) {
			continue
		}
		reads := slices.Clone(p.Reads)
		for _, flag := range extraReadFlags[s.Unit] {
			reads = append(reads, strings.Split(setting(flag), ",")...)
		}
		all = append(all, c.checkSandbox(s, u.Execution, reads)...)
	}

	return append(all, c.checkFrequentTimer(ctx, m, setting("snapshot-every"))...)
}

// checkFrequentTimer warns of an interval below a minute if nothing has shortened the timer, as on a host without the generator.
func (c *Config) checkFrequentTimer(ctx context.Context, m UnitReader, every string) []Finding {
	const timer = "elastic-etcd-frequent.timer"
	schedule, isOn, _ := snapring.ParseSchedule(every) // another check reports a bad value
	if !isOn || schedule.Tick() >= time.Minute {
		return nil
	}

	if u, err := m.Unit(ctx, timer); err != nil || !u.Loaded || len(u.DropIns) > 0 {
		return nil
	}
	return []Finding{{Place: c.location([]string{"snapshot-every"}), Warning: true,
		Text: fmt.Sprintf("%s runs only every minute: run systemctl daemon-reload, and if this warning persists, "+
			"add OnUnitActiveSec=%s to [Timer] with systemctl edit %[1]s", timer, schedule.Tick())}}
}

// extraReadFlags maps a unit to the flags that name the files which it reads in addition to Paths.Reads.
var extraReadFlags = map[string][]string{
	"elastic-etcd-maintain.service": {"endpoints-run"},
	"elastic-etcd-snapshot.service": {"snapshot-run", "snapshot-recipient"},
	"elastic-etcd-frequent.service": {"snapshot-recipient"},
	generator.LeaveUnit:             {"snapshot-run", "snapshot-recipient"},
}

func (c *Config) checkSandbox(s generator.Sandbox, e generator.Execution, reads []string) (all []Finding) {
	warn := func(flag, text string) {
		f := Finding{Place: c.location([]string{flag}), Text: text, Warning: true}
		if !slices.Contains(all, f) {
			all = append(all, f)
		}
	}

	closed := func(verb, path, setting string) string {
		return fmt.Sprintf("%s cannot %s %s: run systemctl daemon-reload, and if this warning persists, "+
			"add %s to [Service] with systemctl edit %s", s.Unit, verb, path, setting, s.Unit)
	}

	for _, path := range reads {
		if cure := settingToExpose(e, path); cure != "" {
			warn("", closed("read", path, cure))
		}
	}

	for _, w := range s.Writes {
		switch cure := settingToExpose(e, w.Dir); {
		case !filepath.IsAbs(w.Dir):
			warn(w.Flag, fmt.Sprintf("--%s is a relative path, which %s would resolve differently from a shell: give an absolute path", w.Flag, s.Unit))
		case cure != "":
			warn(w.Flag, closed("write to", w.Dir, cure))
		case e.ReadOnly && !resolvesBelow(w.Dir, slices.Concat(e.Writable, e.Managed)):
			cure := "ReadWritePaths=" + format.ShellWord(symlinks.ResolveExisting(w.Dir))
			warn(w.Flag, closed("write to", w.Dir, cure))
		}
	}

	return all
}

// settingToExpose returns the systemd setting that would make a path visible to a unit, or "" if it is already visible.
func settingToExpose(e generator.Execution, path string) string {
	tmpDirs := []string{"/tmp", "/var/tmp"}
	emptied := slices.Concat(tmpDirs, e.Emptied)
	bound := filter.Drop(e.Mounted, func(dir string) bool { return slices.Contains(emptied, dir) })
	avoided := mounts.Own().ThatMayHang()
	leadsThrough := func(dirs []string) bool { return symlinks.LeadsThrough("", path, dirs, avoided) }
	switch {
	case leadsThrough(bound):
		return ""
	case leadsThrough(e.Hidden):
		return "ProtectHome=read-only"
	case slices.Contains(e.Mounted, "/tmp") && leadsThrough(tmpDirs):
		return "PrivateTmp=no"
	}
	return ""
}

// CheckReadable returns an error if the sandbox of a unit of elastic-etcd hides one of the member's directories.
func CheckReadable(u generator.Unit, dataDir, walDir string) error {
	for _, dir := range []string{dataDir, cmp.Or(walDir, filepath.Join(dataDir, "member", "wal"))} {
		if cure := settingToExpose(u.Execution, dir); cure != "" {
			return exit.Refused(fmt.Errorf("the sandbox of %s hides the member's data in %q", u.Name, dir)).
				WithHintf("run `systemctl daemon-reload`, and if that does not help, "+
					"add %s to [Service] with `systemctl edit %s`", cure, u.Name)
		}
	}
	return nil
}

// resolvesBelow reports whether a path leads into one of the directories, after following symbolic links.
func resolvesBelow(path string, dirs []string) bool {
	path = symlinks.ResolveExisting(path) + "/"
	return slices.ContainsFunc(dirs, func(dir string) bool {
		return strings.HasPrefix(path, strings.TrimSuffix(symlinks.ResolveExisting(dir), "/")+"/")
	})
}
