package risk

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/sys/proc"
	"github.com/sttts/elastic-etcd/internal/util/background"
	"github.com/sttts/elastic-etcd/internal/util/diskspace"
	"github.com/sttts/elastic-etcd/internal/util/room"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// filesTimeout limits CollectHostInfo, because the snapshots may be on a network file system that hangs.
	filesTimeout     = 2 * time.Second
	defaultHeartbeat = 100 * time.Millisecond
)

// CollectHostInfo collects the information that this host publishes about itself. Its member is s.Self. A value whose
// source fails is copied from previous, which is what the host published last. The exceptions are etcd's timeouts and
// SharesDisk, which are then zero.
func CollectHostInfo(ctx context.Context, own settings.Settings, t *etcdunit.Target, s joiner.Status,
	on snapcatalog.Timeline, previous hostinfo.Host) hostinfo.Host {
	ctx, cancel := context.WithTimeout(ctx, filesTimeout)
	defer cancel()
	current, finished := background.Start(func() hostinfo.Host { return readHost(ctx, own, t, s, on, previous) }).Await(ctx)
	if !finished {
		return previous
	}
	return current
}

func readHost(ctx context.Context, own settings.Settings, t *etcdunit.Target, s joiner.Status, on snapcatalog.Timeline, previous hostinfo.Host) hostinfo.Host {
	p := own.Policy
	current := previous
	current.DeclinesAuth = own.DeclinesAuth
	secretUnread := own.SecretMode == settings.SecretIssues && own.CAs == nil
	if !secretUnread {
		current.DroppedSecret = own.IgnoredSecret.ID
		never, _ := confload.NeverCompacts("/", own, s.Own().Version)
		current.NeverCompacts = never && allSettingsKnown(own, t)
	}

	current.HeartbeatMillis, current.ElectionMillis = readTimeouts(own, t)
	current.SharesDisk = sharesDisk("", p.DataDir, p.WALDir)
	if d, err := t.Dependents(ctx); err == nil {
		current.Dependents = strings.Join(d.Running, ", ")
	}

	if free, err := datadir.LeastFree(p.DataDir, p.WALDir); err == nil {
		current.WALFiles = datadir.CountWALFiles(p.DataDir, p.WALDir)
		current.DiskNearlyFull = isNearlyFull(free, s.Own().Details, current.WALFiles, previous.DiskNearlyFull)
		current.TooManyArchives = datadir.HasTooManyArchives(p.DataDir)
		archives := datadir.ReadLeftArchives(p.DataDir, p.WALDir)
		current.LeftArchives = archives.Count
		current.ArchivesFillDisk = archives.Size > free
	}

	last, err := backup.Newest(ctx, backup.Directory(own.Backup.Directory()), nil, on, time.Now())
	isKnown := err == nil && on.Cluster != 0
	if member, err := os.Stat(filepath.Join(p.DataDir, "member")); err == nil && isKnown {
		current.Snapshots, current.LastSnapshot = snapshotState(time.Now(), last.Time, own.Backup.TimerEnabled, member.ModTime())
	}

	return current
}

// allSettingsKnown reports whether a setting of etcd that was not found has its default. Without a systemd unit, etcd may
// have settings that this process cannot see.
func allSettingsKnown(own settings.Settings, t *etcdunit.Target) bool {
	knownFromUnit := t.Manager != nil && own.EtcdConf.IsComplete()
	return own.EtcdConf.File != "" || knownFromUnit
}

// readTimeouts returns etcd's heartbeat interval and election timeout in milliseconds, or 0 for a value that is
// unknown.
func readTimeouts(own settings.Settings, t *etcdunit.Target) (heartbeat, election uint32) {
	conf := own.EtcdConf
	var running []string
	if t.Manager == nil {
		running, _ = proc.Of("", datadir.Process(own.Policy.DataDir)).Args()
	}

	millis := func(flag string, byDefault time.Duration) uint32 {
		text := cmp.Or(flagValue(running, "--"+flag), conf.Get(flag))
		if text == "" && allSettingsKnown(own, t) {
			return uint32(byDefault.Milliseconds())
		}
		if ms, err := strconv.ParseUint(text, 0, 31); err == nil {
			return uint32(ms)
		}
		return 0
	}

	return millis("heartbeat-interval", defaultHeartbeat), millis("election-timeout", incident.DefaultTimeout)
}

// isNearlyFull reports whether the disk lacks the room for a second member that has grown to its full size. That is what a
// repair needs beside its archive, and it covers a defragmentation and the growth of the log too. The threshold is higher if
// the disk was nearly full before, so that a disk near the limit does not change the host info every minute.
func isNearlyFull(free int64, db joiner.Details, walFiles int, wasNearlyFull bool) bool {
	needed := room.OfNewMember(max(db.DBSize, db.CopySize()), max(int64(walFiles)*room.WALFile, room.FullLog)).Total()
	if wasNearlyFull {
		needed += 2 * room.WALFile
	}
	return free < needed
}

// snapshotState classifies this host's snapshots, and returns the time of the last one unless it is recent. lastAt is
// zero if there is no snapshot, and timerEnabledAt is zero if the timer is not enabled.
func snapshotState(now, lastAt, timerEnabledAt, joinedAt time.Time) (state hostinfo.Snapshots, old time.Time) {
	isRecent := func(t time.Time) bool { return now.Sub(t) < snapcatalog.MaxBackupAge }
	switch {
	case isRecent(lastAt):
		return hostinfo.SnapshotRecent, time.Time{}
	case timerEnabledAt.IsZero():
		return hostinfo.SnapshotsOff, lastAt
	case isRecent(timerEnabledAt), isRecent(joinedAt):
		return hostinfo.SnapshotAwaited, lastAt
	}
	return hostinfo.SnapshotOverdue, lastAt
}

// maxSegments limits the number of processes that sharesDisk inspects.
const maxSegments = 64

// sharesDisk reports whether a running PostgreSQL has its tables or its WAL on the same file system as one of etcd's
// directories. Every PostgreSQL server creates a System V shared memory segment, so /proc/sysvipc/shm lists all
// candidates. Scanning all processes instead would cost more than the rest of maintain.
func sharesDisk(root string, etcdDirs ...string) bool {
	table, _ := os.ReadFile(filepath.Join(root, "/proc/sysvipc/shm"))
	segments := strings.Split(string(table), "\n")
	for _, segment := range segments[:min(len(segments), maxSegments)] {
		const creator = 4
		columns := strings.Fields(segment)
		if len(columns) <= creator {
			continue
		}
		pid, _ := strconv.Atoi(columns[creator]) // there is no process 0
		p := proc.Of(root, pid)
		args, _ := p.Args()
		if len(args) == 0 || !slices.Contains([]string{"postgres", "postmaster"}, filepath.Base(args[0])) {
			continue
		}
		dir := flagValue(args, "-D")
		if !filepath.IsAbs(dir) { // only a fallback, because the sandbox of maintain cannot follow the cwd link
			dir = p.Path("cwd")
		}
		for _, own := range etcdDirs {
			if diskspace.IsShared(own, filepath.Join(dir, "base")) || diskspace.IsShared(own, filepath.Join(dir, "pg_wal")) {
				return true
			}
		}
	}

	return false
}

// flagValue returns the last value of a flag, or "".
func flagValue(args []string, flag string) (value string) {
	for i, arg := range args {
		if after, found := strings.CutPrefix(arg, flag+"="); found {
			value = after
		} else if arg == flag && i+1 < len(args) {
			value = args[i+1]
		}
	}
	return value
}
