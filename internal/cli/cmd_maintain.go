package cli

import (
	"cmp"
	"context"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/command/maintain"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/endpoints"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

type maintainCmd struct {
	*app
	yes     bool
	dryRun  bool
	noSpace bool
	wake    bool
	hashes  string
	file    endpoints.File
	defrag  maintain.DefragOptions

	assumeRoom bool
}

const maintainDescription = `elastic-etcd-maintain.timer runs this command once a minute, and elastic-etcd-wake.service
whenever a rolling operation begins. Its tasks are:
- Renew the certificates that are derived from the secret, after half of their lifetime. This
  needs neither a quorum nor a restart.
- Enable authentication, once, in a cluster that was bootstrapped with a secret.
- Copy the cluster's settings to this host, or back into the cluster if they were deleted there.
- Take a health sample of this host's member, for elastic-etcd doctor.
- Record in the cluster that a member is down, so that later commands do not have to wait for
  --dead-after again.
- Release the restart lock if a restart on this host was killed. A lock that was taken with
  elastic-etcd hold is never released.
- Promote this host's learner once it has caught up, as elastic-etcd promote does. In a full
  cluster whose voters are all alive, it remains a learner.
- Start etcd if it has exited because its member was removed as dead, so that it joins again.
- Register this host's member with the discovery token if it is not registered. Mark any free
  slots of the token as used, so that no hosts bootstrap a second cluster with it.
- Update the file given as --endpoints-file, as elastic-etcd endpoints --write does.
- Compare a few keys of the members in each run, and their data hashes once a day. maintain fails
  for as long as they differ. If a quorum contradicts the leader's data, it transfers leadership.
  If one contradicts this host's, it stops etcd, and the next start repairs the host if it can.
- Stop etcd if it has started without seeing that its cluster was restored elsewhere.
- Restart an etcd that has found no room for its next WAL file, once there is room again.
- Save a snapshot and compact if old revisions fill the database. During the alarm NOSPACE,
  defragment this host's member in its turn, and clear the alarm once no member is full.
- Defragment this host's member if much of its database is unused. Only one member is
  defragmented at a time, and a leader transfers leadership first. --defrag=now ignores the
  thresholds and --defrag-hours, but all safety checks still apply.
- Save a snapshot if the destination has none, on one host whose snapshot timer is enabled.
- Release Patroni's election after a restore or a recovery, once all its nodes have reported.
- Restart an etcd that had to start at a different address, once its own address is back.
- Carry out this host's part of a rolling operation, such as restart --all. maintain keeps
  running until that operation has finished.

On a host with --group, it has these additional tasks:
- Evict a member that has been dead for ten times --dead-after, but keep at least as many voters
  as the size of the discovery token.
- Delete the registrations of former members from the token.
- Publish once an hour whether etcd's next minor version could run on this host's data, and
  force a raft snapshot if that version needs one.
- Save a snapshot, on the leader's host, whenever the cluster's latest snapshot is older than a
  day and the snapshot timer is enabled.

Use --nospace if the cluster rejects writes because a database has reached its quota. It saves
a snapshot, discards all old revisions, defragments the members one at a time, and clears the
NOSPACE alarm. If the snapshot fails, it asks first; without a terminal, it then needs --yes.
You can run it on any host that reaches the cluster. However, etcd before 3.4.35 and 3.5.17
crashes if its disk is too full for a defragmentation, so such a member is defragmented only by
its own host. So is the member of a host that has reported a nearly full disk. In that case,
run the command on those hosts too, or pass --assume-room.

EXAMPLES:
   elastic-etcd maintain --dry-run
   elastic-etcd maintain --nospace

EXIT STATUS:
    0   all tasks that were due are done
   75   a task is due but has to wait; the next run tries again
   78   a task needs an operator`

func maintainCommand(a *app) *cli.Command {
	cmd := &maintainCmd{app: a}
	return &cli.Command{
		Name:        "maintain",
		Usage:       "run the maintenance tasks that are due on this host",
		UsageText:   "elastic-etcd maintain [--nospace] [--dry-run] [-o text|json] [--unit UNIT] " + help.GlobalOptions,
		Description: maintainDescription,
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.dryRun, Usage: "only print the tasks that are due, and change nothing"},
			&cli.BoolFlag{Name: "nospace", Destination: &cmd.noSpace, Usage: "only free up space in a cluster that has reached its quota"},
			&cli.BoolFlag{Name: "assume-room", Destination: &cmd.assumeRoom,
				Usage: "with --nospace: assume that the other members' disks have room for a copy of the database"},
			&cli.BoolFlag{Name: "wake", Destination: &cmd.wake,
				Usage: "run no task, but start elastic-etcd-maintain.service whenever a rolling operation begins; for elastic-etcd-wake.service"},
			&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Usage: "with --nospace: do not ask before compacting without a snapshot"},
			anyCase(a.flags.string(&cmd.hashes, "hashes", maintain.HashesDaily,
				"`when` to compare the members' data hashes: daily, now or no")),
			anyCase(a.flags.string(&cmd.defrag.When, "defrag", "auto",
				"`when` to defragment this host's member: auto, now or no")),
			a.flags.string(&cmd.defrag.Hours, "defrag-hours", "", "defragment only during this daily time `window`, such as 22:30-04:00"),
			a.flags.string(&cmd.defrag.Despite, "defrag-despite", "",
				"defragment despite these comma-separated `risks`: few-members (the other voters are not a quorum, "+
					"so clients may have to wait), defect (this etcd version can corrupt its data)"),
			a.flags.format(), a.flags.unit(), a.flags.config(),
		}, a.flags.endpointsFile(&cmd.file)...),
		Action: a.loader.withWholeConfig(withoutArguments(func(ctx context.Context, c *cli.Command) error {
			if cmd.noSpace {
				return a.withFirstAid(cmd.run)(ctx, c)
			}
			return cmd.run(ctx, c)
		})),
	}
}

func (cmd *maintainCmd) run(ctx context.Context, _ *cli.Command) error {
	if cmd.wake {
		return cmd.runWaker(ctx)
	}

	if cmd.noSpace {
		return cmd.freeSpace(ctx)
	}

	if cmd.assumeRoom {
		return exit.Usagef("--assume-room needs --nospace")
	}

	defrag, err := cmd.defrag.Parse(cmd.in.env)
	if err = cmp.Or(maintain.CheckHashes(cmd.hashes), err); err != nil {
		cmd.renewAnyway(ctx)
		return err
	}

	h, t, disconnect, err := cmd.hosts.connect(ctx, cmd.memberSettings)
	if err != nil {
		return err
	}
	defer disconnect()

	if h.Settings().SecretMode == settings.SecretIssues && h.Settings().Certs == nil {
		h.Reporter().Warn("this machine has no etcd member to maintain", advice.Of("run maintain on a member, "+
			"with its --data-dir if it has no unit"))
	}

	if !cmd.dryRun { // promote also revokes the permit, but may have run before etcd had data
		cmd.hosts.revokeBootstrapPermit(h.Settings().Policy)
	}

	if err := cmd.sandbox.confineWithFile(h, rightsToMaintain(h.Settings()), cmd.file); err != nil {
		return err
	}

	if defrag != nil {
		defrag.Quota = maintain.QuotaOf(h.Settings().EtcdConf)
	}

	cmd.file.Env = cmd.in.env
	cmd.file.Log = cmd.term.stderr
	run := maintain.Run{
		Host:      h,
		Snapshots: snapshots.Job{Config: h.Settings().Backup, Env: cmd.in.env, Stderr: cmd.term.stderr, Log: cmd.term.log},
		Endpoints: cmd.file,
		Defrag:    defrag,
		DryRun:    cmd.dryRun,
		Hashes:    cmd.hashes,
		Open:      cmd.hosts.openForRollout,
		Unit:      t,
		Version:   version(),
	}
	run.OnlyRenews = h.Settings().Config.OnlyRenews() && generator.OwnUnit() == "elastic-etcd-maintain.service"
	report, failed := run.RunTasks(ctx)
	omitEmptyReport := failed != nil || logging.UnderJournal() // the timer must not log a line every minute
	if len(report.Done) == 0 && !cmd.term.IsJSON() && omitEmptyReport {
		return failed
	}

	return cmp.Or(cmd.term.Result("the report", report), failed)
}

// memberSettings resolves the settings of this host's member. A machine that has no member gets no certificate files.
func (cmd *maintainCmd) memberSettings(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
	s, err := cmd.resolver.asMember(cmd.in.options)(ctx, t)
	if err == nil && maintain.WouldLeaveKeys(cmd.in.options, s) {
		s.Certs = nil
	}
	return s, err
}

// renewAnyway renews the certificates in a run that fails because another task has an invalid setting.
// A typo in such a setting must not let the certificates expire. Errors are ignored here, because the
// next run with valid settings reports them.
func (cmd *maintainCmd) renewAnyway(ctx context.Context) {
	t, err := cmd.resolver.etcdUnit(ctx)
	if err != nil {
		return
	}
	defer t.Close()
	if s, err := cmd.memberSettings(ctx, t); err == nil && s.Certs != nil && !cmd.dryRun {
		_, _ = s.Certs.Renew(time.Now())
	}
}

// freeSpace implements maintain --nospace. Unlike the other maintenance tasks, it runs on any host
// that reaches the cluster.
func (cmd *maintainCmd) freeSpace(ctx context.Context) error {
	h, t, disconnect, err := cmd.hosts.connect(ctx, cmd.resolver.asObserver(false))
	if err != nil {
		return err
	}
	defer disconnect()

	job := snapshots.Job{Config: h.Settings().Backup, Env: cmd.in.env, Stderr: cmd.term.stderr, Log: cmd.term.log}
	if job.Program == "" { // that program may need any access
		if err := cmd.sandbox.confineHost(h, rightsToReadAll().AlsoWriting(job.Directory())); err != nil {
			return err
		}
	}

	consent := cmd.term.consent(cmd.yes || cmd.dryRun)
	run := maintain.Run{Host: h, Unit: t, DryRun: cmd.dryRun}
	report, failed := run.FreeSpace(ctx, maintain.NoSpace{AssumeRoom: cmd.assumeRoom, Job: job, Meter: cmd.term.progressMeter(), Consent: consent})
	cmd.deed.isNone = len(report.Done) == 0
	if len(report.Done) == 0 && !cmd.term.IsJSON() && failed != nil {
		return failed
	}

	return cmp.Or(cmd.term.Result("the report", report), failed)
}
