package conffile

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// snapshotDirDefault returns a default for --snapshot-dir if the unit needs a directory of its own, because another
// etcd unit of this host uses the usual one. Otherwise it returns nothing.
func (c *Config) snapshotDirDefault() environ.Vars {
	if statedir.ReadSnapshotPlace(c.Root, c.Unit) != statedir.InOwnDir {
		return nil
	}
	return environ.Vars{environ.OfFlag("snapshot-dir") + "=" + backup.DirOfUnit(c.Unit)}
}

// UnitsWithSnapshotsIn returns the configurations of the host's units that keep their snapshots in a directory, other
// than that of one unit. It finds the hook of the usual unit even before its first start.
func (h Host) UnitsWithSnapshotsIn(dir, except string) []*Config {
	isConfigured := func(unit string) bool { return h.Config != nil && h.Config.Unit == unit }
	isKnown := func(unit string) bool { return unit == except || isConfigured(unit) }
	others := hookedAmong(h.Root, slices.DeleteFunc(candidatesForHook(h.Root), isKnown))
	others = slices.DeleteFunc(others, (*Config).isAlias)
	if h.Config != nil && !isConfigured(except) {
		others = append(others, h.Config)
	}

	return slices.DeleteFunc(others, func(c *Config) bool {
		return filepath.Clean(backup.ReadConfig(c.Variables()).Directory()) != filepath.Clean(dir)
	})
}

// isAlias reports whether c.Unit is only an alias of another unit, and so shows that unit's hook. A hook saves its
// record under the real name, so a unit with a record is not an alias.
func (c *Config) isAlias() bool {
	if hookstate.HookFileOf(c.Root, c.Unit).Exists() {
		return false
	}
	u, _, err := loadUnits(c.Unit, "")
	return err != nil || filepath.Base(u.File) != c.Unit
}

// NeedsUnitFlag reports whether a command without --unit may not be about this unit, because the files are about
// another one, or because another hook has run on this host. c may be nil.
func (c *Config) NeedsUnitFlag() bool {
	if !c.HasHook() || c.installed {
		return false
	}
	isOther := func(unit string) bool { return unit != c.Unit }
	return c.hook.otherOwner != "" || slices.ContainsFunc(hookstate.HookedUnits(c.Root), isOther)
}

// HistoryDir returns the unit's value of --history-dir.
func (c *Config) HistoryDir() string {
	byDefault := filepath.Join("/", c.Root, statedir.DefaultHistoryDir)
	return cmp.Or(c.Variables().Get(environ.OfFlag("history-dir")), byDefault)
}

// HasStarted reports whether there is a record that elastic-etcd has started the unit's etcd on this host.
func (c *Config) HasStarted() bool {
	_, err := os.Lstat(string(statedir.StartFileOf(c.HistoryDir(), c.Unit)))
	return err == nil
}
