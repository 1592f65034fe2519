package apply

// Two units of a host must not share a directory of snapshots. Each would prune the other's, restore them, and take
// them for a reason not to bootstrap. So the unit that comes second gets a directory of its own.

import (
	"context"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
)

// placeFacts are what decides where a hook's unit keeps its snapshots.
type placeFacts struct {
	recorded   statedir.SnapshotPlace
	hasStarted bool

	// These are about the other units that use the host's directory, and whose etcd has been started.
	otherHasStarted, otherHasTimers bool

	// These are read only before the first start.
	isUnreadable, hasOwnDir, hostDirHasSnapshots bool
}

// choosePlace returns the place to record, or "" to leave the question open.
func choosePlace(f placeFacts) statedir.SnapshotPlace {
	switch {
	case f.hasStarted && f.otherHasTimers: // both have started at once, or with a release that had only one directory
		return statedir.InOwnDir
	case f.hasStarted || f.recorded != "" || f.isUnreadable:
		return f.recorded
	case f.hasOwnDir || f.otherHasStarted:
		return statedir.InOwnDir
	case f.hostDirHasSnapshots:
		// They have outlasted a reinstallation, and may be this unit's. It has to go on waiting for their restore, even
		// if another unit starts meanwhile.
		return statedir.InHostDir
	}
	return ""
}

// recordSnapshotPlace gives a hook's unit a directory of its own for its snapshots, if it needs one.
func (c *Command) recordSnapshotPlace(ctx context.Context, t *etcdunit.Target, config conffile.Host) error {
	if hasDir := backup.ReadConfig(c.Config(t, config).Variables()).Dir != ""; hasDir {
		return nil
	}

	f := placeFacts{recorded: statedir.ReadSnapshotPlace(c.HostRoot, t.Name), hasStarted: c.hasStarted(t)}
	for _, other := range config.UnitsWithSnapshotsIn(backup.DefaultDir, t.Name) {
		if other.HasStarted() {
			f.otherHasStarted = true
			f.otherHasTimers = f.otherHasTimers || other == config.Config || isTimersOwner(config, other.Unit)
		}
	}

	// A member's start does not touch the directory otherwise, because its disk may hang.
	ownDir := filepath.Join(c.HostRoot, backup.DirOfUnit(t.Name))
	isFirstStart := !f.hasStarted && f.recorded == ""
	if isFirstStart || f.otherHasTimers {
		s := settings.Settings{UnmountedSnapshots: t.Unmounted(ctx, backup.DefaultDir)}
		s.Backup.Dir = filepath.Dir(ownDir)
		files, err := host.LocalSnapshots(ctx, s)
		f.isUnreadable, f.hostDirHasSnapshots = err != nil, len(files) > 0
		f.hasOwnDir = err == nil && exists(ownDir)
	}

	place := choosePlace(f)
	if place == f.recorded {
		return nil
	}

	if place == statedir.InOwnDir && !f.isUnreadable {
		// After a reinstallation, only the directory shows which unit was the second. In a sandbox, the first snapshot
		// creates it.
		_ = snapshots.CreateDir(filepath.Dir(ownDir))
		_ = snapshots.CreateDir(ownDir)
	}
	return place.Save(c.HostRoot, t.Name)
}

// isTimersOwner reports whether the timers work for the hook of a unit. They follow the files, if there are any.
func isTimersOwner(config conffile.Host, unit string) bool {
	return config.Config == nil && hookstate.ReadOwner(config.Root).Unit == unit
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
