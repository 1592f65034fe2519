package cli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/maintain"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/ops/endpoints"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

type maintainCmd struct {
	*app
	dryRun  bool
	noSpace bool
	hashes  string
	file    endpoints.File
	defrag  defragOptions

	assumeRoom bool
}

func maintainCommand(a *app) *cli.Command {
	cmd := &maintainCmd{app: a}
	return a.command(&cli.Command{
		Name:      "maintain",
		Usage:     "do the upkeep of this host's etcd that is due",
		UsageText: "elastic-etcd maintain [--nospace] [--dry-run] [-o text|json] [--unit UNIT] " + help.GlobalOptions,
		Description: `elastic-etcd-maintain.timer runs it every minute. It renews the certificates from the secret
after half of their lifetime, which needs no quorum and no restart. In a cluster that a
secret has founded, it switches auth on, once.

It takes a reading of its member, from which elastic-etcd doctor tells what has happened.

It records in the cluster that a member is down, so that no later command waits --dead-after anew.

It releases the restart lock of a restart on this host that was killed, but never that of hold.

It promotes this host's learner once that has caught up, as elastic-etcd promote does. In a
full cluster whose voters are all alive, the learner stays one.

With --group it evicts a member that has been dead for ten times --dead-after, but keeps as many
voters as the size of the discovery token. It also registers its member in the token if that is
missing, and deletes the registrations of former members. Once an hour it publishes whether the
next minor version of etcd could run on its data, and forces a raft snapshot if that is needed.

With --endpoints-file it keeps that file current, as elastic-etcd endpoints --write does.

Once a day it compares the hashes of the members. It fails for as long as one differs, and
repairs nothing.

It defragments the member of this host if much of its database is free: one member at a time,
and a leader hands over first. --defrag=now ignores the thresholds and the hours. All safety
checks still apply.

If the snapshot timer is enabled, the leader's host saves the first snapshot of a cluster. With
--group it also saves one whenever the cluster's last is older than a day.

It restarts an etcd that had to start at another address, once its own is back.

It does this host's part of an order, such as that of restart --all, and stays until that ends.

--nospace is for a cluster that takes no writes because a database has reached its quota. On
any host that reaches the cluster, it drops all old revisions, defragments the members in turn,
and clears the alarm NOSPACE. etcd before 3.4.35 and 3.5.17 crashes if its disk has no room for
that, so only its own host defragments such a member: run it on each, or pass --assume-room.

EXAMPLES:
   elastic-etcd maintain --dry-run
   elastic-etcd maintain --nospace --endpoints=http://10.0.0.1:2379

EXIT CODES:
    0   nothing was due, or it is done
   75   something is due and must wait: the next run tries again
   78   something needs a human`,
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.dryRun, Usage: "print what is due, and change nothing"},
			&cli.BoolFlag{Name: "nospace", Destination: &cmd.noSpace, Usage: "free the space of a full cluster, and do nothing else"},
			&cli.BoolFlag{Name: "assume-room", Destination: &cmd.assumeRoom, Usage: "with --nospace: the disks of the other members have room for a copy of the database"},
			a.stringFlag(&cmd.hashes, "hashes", maintain.HashesDaily, "`when` to compare the hashes of the members: daily, now or no"),
			a.stringFlag(&cmd.defrag.when, "defrag", "auto", "`when` to defragment this host's member: auto, now or no"),
			a.stringFlag(&cmd.defrag.hours, "defrag-hours", "", "defragment only in this `window`, such as 22:30-04:00"),
			a.stringFlag(&cmd.defrag.despite, "defrag-despite", "", "defragment despite these `risks`: few-members, defect"),
			a.formatFlag(), a.unitFlag(), a.configFlag(),
		}, a.endpointsChoreFlags(&cmd.file)...),
		Action: a.withWholeConfig(cmd.run),
	})
}

func (cmd *maintainCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	asJSON, err := cmd.wantsJSON()
	if err != nil {
		return err
	}
	if cmd.noSpace {
		return cmd.freeSpace(ctx, asJSON)
	}
	if cmd.assumeRoom {
		return exit.Usagef("--assume-room needs --nospace")
	}
	defrag, err := cmd.defrag.read(cmd.env)
	if err = cmp.Or(maintain.CheckHashes(cmd.hashes), err); err != nil {
		cmd.renewAnyway(ctx)
		return err
	}
	t, err := cmd.etcdUnit(ctx)
	if err != nil {
		return err
	}
	defer t.Close()
	h, err := cmd.openOwnMember(ctx, t, cmd.options)
	if err != nil {
		return err
	}
	defer h.Close()
	if !cmd.dryRun { // promote may have come before etcd had data
		cmd.spendMark(h.Settings)
	}
	if err := cmd.confineWithFile(h, rightsToMaintain(h.Settings), cmd.file); err != nil {
		return err
	}
	if defrag != nil {
		defrag.Quota = maintain.QuotaOf(h.Settings.EtcdConf)
	}
	cmd.file.Env, cmd.file.Log = cmd.env, cmd.stderr
	run := maintain.Run{Host: h, Endpoints: cmd.file, Defrag: defrag, DryRun: cmd.dryRun, Hashes: cmd.hashes, Open: cmd.openForOrder, Unit: t, Version: version()}
	report, failed := run.All(ctx)
	if len(report.Done) == 0 && !asJSON && (failed != nil || logging.UnderJournal()) { // no line every minute
		return failed
	}
	if err := report.Write(cmd.stdout, asJSON); err != nil {
		return exit.Unexpected(fmt.Errorf("write the report: %w", err))
	}
	return failed
}

// renewAnyway renews the certificates in a run that ends with a wrong setting of another chore. A
// typing error there must not let them expire. The next good run reports what fails here.
func (cmd *maintainCmd) renewAnyway(ctx context.Context) {
	t, err := cmd.etcdUnit(ctx)
	if err != nil {
		return
	}
	defer t.Close()
	if s, err := confload.Resolve(ctx, cmd.input(t, cmd.options), confload.Member); err == nil && s.Certs != nil && !cmd.dryRun {
		_, _ = s.Certs.Renew(time.Now())
	}
}
