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

type restoreCmd struct {
	*app
	yes, bumpGiven bool
	bump           int
	etcdutl        string
}

func restoreCommand(a *app) *cli.Command {
	cmd := &restoreCmd{app: a}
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
			a.formatFlag(),
			&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Usage: "archive the data that this host has"},
			tracked(&cmd.bumpGiven, &cli.IntFlag{Name: "bump-revision", Destination: &cmd.bump, DefaultText: "up to the microseconds since 2020", Usage: "`number` of revisions to skip; 0: clients may see older data under a revision that they know"}),
			&cli.StringFlag{Name: "etcdutl", Destination: &cmd.etcdutl, Usage: "etcdutl `file` to call (default: the one in PATH)", Sources: a.variable("etcdutl")},
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.changing(cmd.run),
	})
}

func (cmd *restoreCmd) run(ctx context.Context, c *cli.Command) error {
	r, err := cmd.prepare(ctx, c)
	if err != nil {
		return err
	}
	defer r.File.Close()
	t, err := cmd.etcdUnit(ctx)
	if err != nil {
		return err
	}
	defer t.close()
	s, err := cmd.startSettings(t)
	if err != nil {
		return err
	}
	s.policy.Consents = cmd.yes
	s.policy.ClientURLs = t.ownClientURLs(s, cmd.options.Given.ClientPort)
	w, err := cmd.open(s)
	if err != nil {
		return err
	}
	defer w.close()
	plan, err := r.run(ctx, w)
	if err != nil {
		return err
	}
	return cmd.finish(w, plan)
}

// prepare checks the arguments, etcdutl and the snapshot.
func (cmd *restoreCmd) prepare(ctx context.Context, c *cli.Command) (r restoration, err error) {
	path, err := argument(c, "file or directory")
	if err != nil {
		return r, err
	}
	if _, err := cmd.wantsJSON(); err != nil {
		return r, err
	}
	if cmd.bump < 0 {
		return r, exit.Usagef("--bump-revision=%d is below 0", cmd.bump)
	}
	if cmd.bumpGiven {
		r.Bump = new(int64(cmd.bump))
	}
	if r.Etcdutl, err = findEtcdutl(ctx, cmd.etcdutl, !cmd.bumpGiven || cmd.bump > 0); err != nil {
		return r, err
	}
	log, err := cmd.logger()
	if err != nil {
		return r, err
	}
	r.Etcdutl.meter = cmd.meter(log)
	if r.File, r.Snapshot, err = openSnapshot(path, r.Etcdutl.meter); err != nil {
		return r, err
	}
	if err = r.Etcdutl.fits(r.Snapshot.Etcd); err != nil {
		r.File.Close()
	}
	return r, err
}

// restoration founds a cluster on this host from a checked snapshot.
type restoration struct {
	Etcdutl  etcdutl
	File     *os.File
	Snapshot shownSnapshot
	// Bump is how many revisions to skip. nil means past all that clients can have seen.
	Bump *int64
}

// run decides whether the restore is safe, and carries it out. It returns the last plan.
func (r restoration) run(ctx context.Context, w *host) (plan joiner.Plan, err error) {
	p, found := &w.s.policy, r.Snapshot
	p.Restore, p.Former = restoring(found), found.listed
	if err := datadir.Room(p.DataDir, p.WALDir, found.Size); err != nil {
		return plan, unrestored(err)
	}
	former := formerClusters(w, found) // before the data is archived
	warnOfLostV2(w, found)
	if plan, err = w.run(ctx, joiner.RunRestore); err != nil || plan.Step != joiner.StepEmit {
		return plan, err
	}
	w.reporter.log.Info(plan.Text)
	bump := r.bump()
	done, err := r.Etcdutl.restore(ctx, r.File, *plan.Config, former, found.ids(), bump)
	if err != nil {
		return plan, unrestored(err)
	}
	warnOfRestored(w, done, bump, found.Revision)
	return joiner.Restored(*p, w.last, plan), nil
}

func (r restoration) bump() int64 {
	if r.Bump != nil {
		return *r.Bump
	}
	return jump.Revision(r.Snapshot.Revision, time.Now()) - r.Snapshot.Revision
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
func formerClusters(w *host, found shownSnapshot) []joiner.ID {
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
