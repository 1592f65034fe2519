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

// snapshotDirDefault returns the directory of the snapshots for a second unit of the host, and nothing for any other.
func (c *Config) snapshotDirDefault() environ.Vars {
	if statedir.ReadSnapshotPlace(c.Root, c.Unit) != statedir.InOwnDir {
		return nil
	}
	return environ.Vars{environ.OfFlag("snapshot-dir") + "=" + backup.DirOfUnit(c.Unit)}
}

// UnitsWithSnapshotsIn returns the configurations of the host's units that keep their snapshots in a directory, other
// than that of one unit. It asks systemd only if another unit has had a hook.
func (h Host) UnitsWithSnapshotsIn(dir, except string) []*Config {
	isConfigured := func(unit string) bool { return h.Config != nil && h.Config.Unit == unit }
	isKnown := func(unit string) bool { return unit == except || isConfigured(unit) }
	others := hookedAmong(h.Root, slices.DeleteFunc(hookstate.HookedUnits(h.Root), isKnown))
	if h.Config != nil && !isConfigured(except) {
		others = append(others, h.Config)
	}

	return slices.DeleteFunc(others, func(c *Config) bool {
		return filepath.Clean(backup.ReadConfig(c.Variables()).Directory()) != filepath.Clean(dir)
	})
}

// HasStarted reports whether there is a record that elastic-etcd has started the unit's etcd on this host.
func (c *Config) HasStarted() bool {
	byDefault := filepath.Join("/", c.Root, statedir.DefaultHistoryDir)
	history := cmp.Or(c.Variables().Get(environ.OfFlag("history-dir")), byDefault)
	_, err := os.Lstat(string(statedir.StartFileOf(history, c.Unit)))
	return err == nil
}
