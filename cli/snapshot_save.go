package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/progress"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/snapshot"
)

// saving says where to save a snapshot.
type saving struct {
	dir    string
	keep   int
	most   int64 // bytes; 0 = any size
	beside int64 // how many times the size of the snapshot stays free
	meter  *progress.Meter
}

const (
	snapshotDir   = "/var/backups/etcd"
	keptSnapshots = 7
)

func (a *app) saveSnapshot(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	asJSON, err := wantsJSON(c)
	if err != nil {
		return err
	}
	to := saving{dir: c.String("dir"), keep: c.Int("keep")}
	if to.keep < 1 {
		return exit.Usagef("--keep=%d is not a number from 1", to.keep)
	}
	program, err := trusted("--run", c.String("run"))
	if err != nil {
		return err
	}
	w, err := a.openToLook(ctx, c)
	if err != nil {
		return err
	}
	defer w.close()
	if program == "" { // which may need any right
		if err := a.confineHost(c, w, rightsToWatch().alsoWriting(to.dir)); err != nil {
			return err
		}
	}
	to.meter = a.meter(w.reporter.log)
	saved, err := w.saveSnapshot(ctx, to)
	if err != nil {
		return err
	}
	if err := a.printSaved(saved, asJSON); err != nil {
		return err
	}
	if program == "" {
		return nil
	}
	if err := a.runWith(ctx, program, saved.File); err != nil {
		return exit.NotNow(fmt.Errorf("%s is saved, but %s failed: %w", saved.File, program, err))
	}
	return nil
}

// printSaved prints the path, for scripts.
func (a *app) printSaved(s shownSnapshot, asJSON bool) error {
	if asJSON {
		return a.showSnapshot(s, true)
	}
	return a.deliver("the path of the snapshot", []byte(s.File+"\n"))
}

// saveSnapshot saves a snapshot of this host's cluster, and deletes old ones. It waits for
// no quorum.
func (w *host) saveSnapshot(ctx context.Context, to saving) (none shownSnapshot, err error) {
	s, o, err := watchStatus(ctx, w.s.policy, w.Observe)
	if err != nil {
		return none, exit.Refused(err)
	}
	if denial, denied := joiner.NotRoot(w.s.policy, o, "save a snapshot"); denied {
		return none, deniedEnd(denial)
	}
	if err := statusEnd(w.s.policy, o, s, func(joiner.Status) error { return nil }); err != nil {
		return none, err
	}
	w.warnOfV2(ctx, s.Cluster, o.Disk)
	return w.saveOf(ctx, s, to)
}

// saveOf saves a snapshot of a cluster, and deletes old ones.
func (w *host) saveOf(ctx context.Context, s joiner.Status, to saving) (none shownSnapshot, err error) {
	if s.Cluster.API == "v2" {
		return none, exit.Refused(errors.New("an etcd 2.3 sends no snapshots: use etcdctl backup"))
	}
	dir, err := snapshot.Open(to.dir)
	if err != nil {
		return none, unsaved(err)
	}
	defer dir.Close()
	for from := s.SnapshotSources(); ; {
		saved, by, err := w.saveFrom(ctx, dir, s.Cluster.ID, from, to)
		if from = slices.DeleteFunc(from, func(m joiner.ID) bool { return m == by }); !errors.Is(err, errDamaged) || len(from) == 0 {
			return saved, err
		}
		w.reporter.log.Warnf("%v: trying another member", err)
	}
}

// errDamaged is the error for a snapshot that is not whole. Its member may have a bad
// disk.
var errDamaged = errors.New("the snapshot is not saved, as it is damaged")

// saveFrom saves the snapshot of the first member that sends one, and returns that member.
func (w *host) saveFrom(ctx context.Context, dir *snapshot.Dir, cluster joiner.ID, from []joiner.ID, to saving) (saved shownSnapshot, by joiner.ID, err error) {
	stream, err := w.api.Snapshot(ctx, cluster, from)
	if err != nil {
		return saved, 0, exit.NotNow(err)
	}
	defer stream.Close()
	if to.most > 0 && stream.Size > to.most {
		return saved, stream.Member, fmt.Errorf("the database has %s, and a change of the members waits only for %s", format.Bytes(stream.Size), format.Bytes(to.most))
	}
	f, err := dir.Create(stream.Size, to.beside*stream.Size)
	if err != nil {
		return saved, 0, unsaved(err)
	}
	defer f.Drop()
	if err = receive(stream, f, to.meter); err != nil {
		if exit.Temporary(err) {
			return saved, 0, unsaved(err)
		}
		return saved, 0, exit.NotNow(err)
	}
	found, err := checkSnapshot(f.File, to.meter)
	if err != nil {
		return saved, stream.Member, exit.NotNow(fmt.Errorf("%w: member %s at %s: %w", errDamaged, stream.Member, stream.From, err))
	}
	saved, err = keepSnapshot(dir, f, cluster, found, to.keep)
	return saved, stream.Member, err
}

func receive(stream *etcdapi.Stream, f *snapshot.File, meter *progress.Meter) error {
	var received atomic.Int64
	defer meter.Start(progress.Task{What: "saving the snapshot", Size: stream.Size, Done: received.Load})()
	_, err := stream.WriteTo(counting{f, &received})
	return err
}

// counting adds up the bytes that are written.
type counting struct {
	io.Writer
	total *atomic.Int64
}

func (c counting) Write(b []byte) (int, error) {
	n, err := c.Writer.Write(b)
	c.total.Add(int64(n))
	return n, err
}

func checkSnapshot(f *os.File, meter *progress.Meter) (datadir.Snapshot, error) {
	info, err := f.Stat()
	if err != nil {
		return datadir.Snapshot{}, err
	}
	defer meter.Start(progress.Task{What: "checking the snapshot", Size: info.Size()})()
	return datadir.ReadSnapshot(f)
}

// keepSnapshot gives a checked snapshot its name. Only then are older ones deleted.
func keepSnapshot(dir *snapshot.Dir, f *snapshot.File, cluster joiner.ID, found datadir.Snapshot, keep int) (saved shownSnapshot, err error) {
	name := snapshot.Name{At: time.Now().UTC().Truncate(time.Second), Cluster: cluster, Revision: found.Revision}
	path, err := f.Keep(name)
	if err != nil {
		return saved, unsaved(err)
	}
	saved = describeSnapshot(path, found)
	if saved.Deleted, err = dir.Prune(name, keep); err != nil {
		return saved, exit.WriteFailed(fmt.Errorf("%s is saved, but older snapshots are not deleted: %w", path, err))
	}
	return saved, nil
}

// meter shows the progress of long transfers: on a terminal in one line, otherwise in the log.
func (a *app) meter(log *logrus.Logger) *progress.Meter {
	if _, terminal := terminalOf(a.stderr); terminal {
		return progress.OnTerminal(a.stderr)
	}
	return progress.InLog(func(line string) { log.Info(line) })
}
