package confload

import (
	"cmp"
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/mounts"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	mountPollInterval = 250 * time.Millisecond // how often the mount table is polled
	// maxWaitBeforeRetry limits the wait if systemd will retry the start. Exiting early makes the reason visible in systemctl
	// status.
	maxWaitBeforeRetry = 10 * time.Second
)

// disks describes where etcd's data is, as far as that is known before anything is read from those disks.
type disks struct {
	Input
	dataDir string // "" if it depends on a member name that has not been derived yet
	record  statedir.MountRecord
}

func (in Input) disks() disks {
	f := facts{Input: in, etcd: in.Unit.Etcd}
	if in.Options.Fleet.Given() && f.inheritsSettings() {
		f.etcd = etcdconf.OfEnviron(in.Env)
	}
	return in.disksOf(f.dataDirs(in.Options))
}

// disksOf returns the disks of the given directories. Their mount record is in the history directory, or next to the
// certificates if the host keeps no history.
func (in Input) disksOf(dataDir, walDir string) disks {
	o := in.Options
	o.DataDir = dataDir
	o.Given.DataDir = true
	dir := cmp.Or(statedir.HistoryDir(o.HistoryDir), string(facts{Input: in}.certsDir(o)))
	return disks{in, dataDir, statedir.MountRecordOf(dir, dataDir, walDir)}
}

// findUnmounted returns a disk that should be mounted but is not, or nil. A disk should be mounted if it was at etcd's last
// start, or if systemd has a mount unit for it.
func (d disks) findUnmounted(ctx context.Context) *joiner.Unmounted {
	if u := d.record.Missing(mounts.Own); u != nil {
		u.HasUnit = d.Unit.Unmounted(ctx, u.Point) == u.Point
		return u
	}
	for _, dir := range d.record.EmptyDirs() {
		if point := d.Unit.Unmounted(ctx, dir); point != "" {
			return &joiner.Unmounted{Dir: dir, Point: point, HasUnit: true}
		}
	}
	return nil
}

// await waits up to --timeout for a missing disk to be mounted, and returns the disk if it is still missing.
func (d disks) await(ctx context.Context) *joiner.Unmounted {
	u := d.findUnmounted(ctx)
	if u == nil {
		return nil
	}

	patience := d.Options.Timeout
	if d.Unit.IsRetried() {
		patience = min(patience, maxWaitBeforeRetry)
	}

	logrole.Warnf(d.Log, "%s: waiting for it for up to %s; %s", u.Text(), patience, u.Hint())

	for end := time.Now().Add(patience); u != nil && time.Now().Before(end); {
		sleep.For(ctx, mountPollInterval)
		if ctx.Err() != nil {
			break
		}
		hostHasIt := mountedOnHost(u.Point)
		u = d.findUnmounted(ctx)
		if hostHasIt { // if our mount namespace still lacks the disk, only a new start of the unit will see it
			break
		}
	}

	return u
}

func mountedOnHost(point string) bool {
	table := mounts.OfInit()
	return len(table) > 0 && table.Missing([]string{point}, point) == ""
}
