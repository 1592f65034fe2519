package apply

// Two units of a host should not share a directory of snapshots, because each takes the other's for a reason not to
// bootstrap. So one of them gets a directory of its own. That is decided once, before the unit's first start: a unit
// that is moved later is cut off from its snapshots, and may then bootstrap an empty cluster beside them.

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/flock"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/joiner"
)

// placeFacts are what decides where a unit that has never started keeps its snapshots.
type placeFacts struct {
	hasOwnDir bool // from before a reinstallation
	// mayHaveSnapshots means that the host's directory has some that are not known to be another unit's.
	mayHaveSnapshots bool
	isHostDirTaken   bool
}

func choosePlace(f placeFacts) statedir.SnapshotPlace {
	if f.hasOwnDir || (f.isHostDirTaken && !f.mayHaveSnapshots) {
		return statedir.InOwnDir
	}
	return statedir.InHostDir
}

// recordSnapshotPlace decides where a hook's unit keeps its snapshots, unless that is settled. The caller has the lock
// of lockFirstStart.
func (c *Command) recordSnapshotPlace(ctx context.Context, t *etcdunit.Target, config conffile.Host) error {
	hasDir := backup.ReadConfig(c.Config(t, config).Variables()).Dir != ""
	if hasDir || c.hasStarted(t) || statedir.ReadSnapshotPlace(c.HostRoot, t.Name) != "" {
		return nil
	}

	ownDir := filepath.Join(c.HostRoot, backup.DirOfUnit(t.Name))
	s := settings.Settings{UnmountedSnapshots: t.Unmounted(ctx, backup.DefaultDir)}
	s.Backup.Dir = filepath.Dir(ownDir)
	files, err := host.LocalSnapshots(ctx, s)
	if isUnreadable := err != nil; isUnreadable { // a bootstrap waits for the directory, and its next attempt decides
		return nil
	}

	others := config.UnitsWithSnapshotsIn(backup.DefaultDir, t.Name)
	f := placeFacts{
		hasOwnDir:      fspath.Exists(ownDir),
		isHostDirTaken: slices.ContainsFunc(others, func(o *conffile.Config) bool { return keepsHostDir(config, o) }),
	}
	if f.isHostDirTaken && len(files) > 0 {
		listing, err := host.DescribeLocalSnapshots(ctx, s)
		f.mayHaveSnapshots = err != nil || len(listing.UnrelatedTo(clustersOf(others)...)) > 0
	}

	place := choosePlace(f)
	if place == statedir.InOwnDir {
		// After a reinstallation, only the directory shows the decision. In a sandbox, the first snapshot creates it.
		_ = snapshots.CreateDir(filepath.Dir(ownDir))
		_ = snapshots.CreateDir(ownDir)
	}
	return place.Save(c.HostRoot, t.Name)
}

// keepsHostDir reports whether another unit uses the host's directory, or has the first claim to it. With that claim,
// all hosts decide alike, whichever unit is faster on each.
func keepsHostDir(config conffile.Host, other *conffile.Config) bool {
	preferred := generator.DefaultUnit
	if config.Config != nil {
		preferred = config.Config.Unit
	}
	return other.Unit == preferred || other.HasStarted() || statedir.ReadSnapshotPlace(other.Root, other.Unit) != ""
}

// clustersOf returns the clusters of which units are members, as far as those are known.
func clustersOf(units []*conffile.Config) (clusters []joiner.ID) {
	for _, conf := range units {
		dataDir, _ := statedir.StartFileOf(conf.HistoryDir(), conf.Unit).DataDir()
		cluster := statedir.PeersFileOf(conf.HistoryDir(), dataDir).Read().Cluster
		if cluster == 0 && dataDir != "" {
			disk, _ := datadir.Read(dataDir, "") // the zero value is related to no snapshot
			cluster = disk.ClusterID
		}
		clusters = append(clusters, cluster)
	}
	return clusters
}

// firstStartTimeout is enough for several units to list a directory that hangs.
const firstStartTimeout = 30 * time.Second

// lockFirstStart makes units that start together claim the directory and the timers one after the other. If it gets no
// lock, the start continues without one.
func (c *Command) lockFirstStart(t *etcdunit.Target) (unlock func()) {
	if c.hasStarted(t) {
		return func() {}
	}

	dir := filepath.Join(c.HostRoot, filepath.Dir(hookstate.GeneratorInputFile))
	_ = atomicfile.MakeDirs(dir) // Open reports a failure
	lock, err := flock.Open(filepath.Join(dir, "first-start.lock"), os.O_CREATE|os.O_RDONLY, firstStartTimeout)
	if err != nil {
		c.Log.Debugf("starting without the lock for first starts: %v", err)
		return func() {}
	}
	return func() { lock.Close() }
}
