package cli

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/jump"
	"github.com/sttts/elastic-etcd/joiner"
)

func (a *app) restoreCommand() *cli.Command {
	return a.command(&cli.Command{
		Name:      "restore",
		Usage:     "found a cluster on this host from a snapshot",
		UsageText: "elastic-etcd restore [--yes] [-o text|json] [--unit UNIT] " + globalOptions + " FILE",
		Description: `Use it if the data of all members is lost. Stop etcd on all hosts first. It makes the data of a
new cluster with this host as its only member, and calls etcdutl for that. It prints how the other
hosts join. Of a directory, it restores the newest snapshot.

The cluster gets a new ID. Its revision, raft index and raft term begin above all that clients have
seen. So a watch from an old revision ends with "compacted", and no client needs a restart. An alarm
NOSPACE or CORRUPT in the snapshot remains, and the command says how to clear it.

It refuses if
- an etcd of the former cluster runs, here or on another host,
- this host has data, and --yes is not given: the data is renamed to *.removed-TIME, never deleted,
- the snapshot is damaged, or of a newer etcd than this host has, or
- there is no etcdutl, or one that is too old.

EXAMPLE:
   elastic-etcd restore --yes /var/backups/etcd && systemctl start etcd`,
		Flags: []cli.Flag{
			formatFlag(),
			&cli.BoolFlag{Name: "yes", Usage: "archive the data that this host has"},
			&cli.IntFlag{Name: "bump-revision", DefaultText: "up to the microseconds since 2020", Usage: "`number` of revisions to skip; 0: clients may see older data under a revision that they know"},
			&cli.StringFlag{Name: "etcdutl", Usage: "etcdutl `file` to call (default: the one in PATH)", Sources: a.variable("etcdutl")},
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.changing(a.restore),
	})
}

func (a *app) restore(ctx context.Context, c *cli.Command) error {
	path, err := argument(c, "file or directory")
	if err != nil {
		return err
	}
	if _, err := wantsJSON(c); err != nil {
		return err
	}
	if c.Int("bump-revision") < 0 {
		return exit.Usagef("--bump-revision=%d is below 0", c.Int("bump-revision"))
	}
	util, err := findEtcdutl(ctx, c.String("etcdutl"), !c.IsSet("bump-revision") || c.Int("bump-revision") > 0)
	if err != nil {
		return err
	}
	log, err := newLogger(c, a.stderr)
	if err != nil {
		return err
	}
	util.meter = a.meter(log)
	f, found, err := openSnapshot(path, util.meter)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := util.fits(found.Etcd); err != nil {
		return err
	}
	t, err := a.runningTarget(ctx, c)
	if err != nil {
		return err
	}
	defer t.close()
	s, err := a.applied(c, t)
	if err != nil {
		return err
	}
	s.policy.Consents = c.Bool("yes")
	s.policy.Restore = restoring(found)
	s.policy.Former, s.policy.ClientURLs = found.listed, ownClientURLs(unitDefaults{c, t}, s)
	if err := datadir.Room(s.policy.DataDir, s.policy.WALDir, found.Size); err != nil {
		return unrestored(err)
	}
	return a.restoreHere(ctx, c, s, util, f, found)
}

func (a *app) restoreHere(ctx context.Context, c *cli.Command, s settings, util etcdutl, f *os.File, found shownSnapshot) error {
	w, err := a.open(c, s)
	if err != nil {
		return err
	}
	defer w.close()
	former := w.formerClusters(found) // before the data is archived
	w.warnOfLostV2(found)
	plan, err := w.run(ctx, joiner.RunRestore)
	if err != nil {
		return err
	}
	if plan.Step != joiner.StepEmit {
		return a.finish(c, w, plan)
	}
	w.reporter.log.Info(plan.Text)
	bump := bumpOf(c, found.Revision)
	done, err := util.restore(ctx, f, *plan.Config, former, found.ids(), bump)
	if err != nil {
		return unrestored(err)
	}
	w.warnOfRestored(done, bump, found.Revision)
	return a.finish(c, w, joiner.Restored(s.policy, w.last, plan))
}

// bumpOf returns how many revisions to skip after that of the snapshot.
func bumpOf(c *cli.Command, revision int64) int64 {
	if c.IsSet("bump-revision") {
		return int64(c.Int("bump-revision"))
	}
	return jump.Revision(revision, time.Now()) - revision
}

func restoring(found shownSnapshot) *joiner.Restoring {
	r := &joiner.Restoring{File: found.File, Version: found.Etcd, Members: found.hosts(), Token: "restored-" + strings.ToLower(rand.Text())}
	if found.Cluster != nil {
		r.Cluster = *found.Cluster
	}
	if len(found.Members) > 0 {
		r.Member = found.Members[0].ID
	}
	return r
}

// formerClusters returns the clusters that this restore leaves behind. A restore that failed
// has archived this host's data already.
func (w *host) formerClusters(found shownSnapshot) []joiner.ID {
	d, _ := w.readDisk() // the decision reads it again, and says what is wrong
	if d.State == joiner.DiskFresh {
		var taken time.Time
		if found.Time != nil {
			taken = *found.Time // older archives have nothing to do with this disaster
		}
		d = datadir.LastArchive(w.s.policy.DataDir, w.s.policy.WALDir, taken)
	}
	return formerOf(d, found)
}

// formerOf returns the clusters of the snapshot and of this host's data. They differ if an
// earlier restore is repeated. Other hosts may have joined each earlier one.
func formerOf(d joiner.Disk, found shownSnapshot) []joiner.ID {
	ids := append([]joiner.ID{d.ClusterID}, d.Restore.Former...)
	if found.Cluster != nil {
		ids = append(ids, *found.Cluster)
	}
	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id joiner.ID) bool { return id == 0 })
}

func unrestored(err error) *exit.Error {
	code := joiner.ExitNeedsHuman
	if exit.Temporary(err) || datadir.Passing(err) {
		code = joiner.ExitNotNow
	}
	return exit.With(code, fmt.Errorf("the snapshot is not restored: %w", err))
}
