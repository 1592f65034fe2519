package confload

import (
	"cmp"
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/mounts"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	mountPause = 250 * time.Millisecond // between two readings of the mount table
	// gatePatience limits the wait if systemd will retry the start. Exiting early makes the reason visible in systemctl
	// status.
	gatePatience = 10 * time.Second
)

// disks is what is known of the disks of the data before anything is read from them.
type disks struct {
	Input
	dataDir string // "" if it follows from a name that is not derived yet
	record  statedir.MountRecord
}

func (in Input) disks() disks {
	f := facts{Input: in, etcd: in.Unit.Etcd}
	if in.Options.Fleet.Given() && f.inheritsSettings() {
		f.etcd = etcdconf.OfEnviron(in.Env)
	}
	return in.disksOf(f.dataDirs(in.Options))
}

// disksOf keeps the record in the history, or beside the certificates if the host keeps none.
func (in Input) disksOf(dataDir, walDir string) disks {
	o := in.Options
	o.DataDir, o.Given.DataDir = dataDir, true
	dir := cmp.Or(statedir.HistoryDir(o.HistoryDir), string(facts{Input: in}.certsDir(o)))
	return disks{in, dataDir, statedir.MountRecordOf(dir, dataDir, walDir)}
}

// missing returns a disk that is not mounted although the last start had it or systemd knows it, or nil.
func (d disks) missing(ctx context.Context) *joiner.Unmounted {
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

// await waits for a missing disk for up to --timeout, and returns it if it has not come.
func (d disks) await(ctx context.Context) *joiner.Unmounted {
	u := d.missing(ctx)
	if u == nil {
		return nil
	}
	patience := d.Options.Timeout
	if d.Unit.Gates {
		patience = min(patience, gatePatience)
	}
	d.Logf("%s: waiting for it for up to %s; %s", u.Text(), patience, u.Hint())
	for end := time.Now().Add(patience); u != nil && time.Now().Before(end); {
		sleep.For(ctx, mountPause)
		if ctx.Err() != nil {
			break
		}
		hostHasIt := mountedOnHost(u.Point)
		u = d.missing(ctx)
		if hostHasIt { // if it is still missing here, only a new start gets a mount namespace that has it
			break
		}
	}
	return u
}

func mountedOnHost(point string) bool {
	table := mounts.OfInit()
	return len(table) > 0 && table.Missing([]string{point}, point) == ""
}
