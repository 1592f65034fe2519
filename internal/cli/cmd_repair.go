package cli

import (
	"cmp"
	"context"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/keptoff"
	"github.com/sttts/elastic-etcd/internal/ops/repair"
	"github.com/sttts/elastic-etcd/internal/ops/restore"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

type repairCmd struct {
	*app
	yes, forRestore bool
	freshStart      bool
	join, keep      string
	members         string
}

func repairCommand(a *app) *cli.Command {
	cmd := &repairCmd{app: a}
	return &cli.Command{
		Name:  "repair",
		Usage: "this host's data is damaged: archive it, and rejoin as a new member",
		UsageText: "elastic-etcd repair [--yes|--join ID=URL] [--members IDS] [-o text|json] [--unit UNIT]\n   " + help.GlobalOptions + "\n" +
			"elastic-etcd repair --for-restore [--yes] [--keep ID] [--members IDS] [--unit UNIT]\n   " + help.GlobalOptions + "\n" +
			"elastic-etcd repair --fresh-start [--yes] [--unit UNIT] " + help.GlobalOptions,
		Description: `Use this if the data is damaged or was rolled back, or in other cases where elastic-etcd does
not archive it automatically. repair stops etcd, renames the data to *.removed-TIME, starts etcd,
and returns once this host votes as a new member. Nothing is deleted. After an interruption, run
it again. Without a unit, it only archives the data, and you stop and start etcd.

Without --yes, it only prints the steps, and the first keys in which the data differs from that
of the others. It checks before it stops anything, and refuses if:
- the other members would have no quorum,
- the data belongs to another cluster, or to a member that --members does not name, or
- this host would not be able to join again.

On a host that was never adopted, pass --unit. With --yes, repair then also configures the host,
so that etcd can join even if its data is gone already.

Before another host restores a snapshot, --for-restore stops etcd and archives the data, even
without a quorum. This host then bootstraps no cluster. After the restore, --join checks that the
URL serves the restored cluster, starts etcd as its new member, and returns once that votes.
restore prints both lines.

Listed hosts that have had a cluster do not bootstrap an empty one in its place. If all data is
lost, run --fresh-start on each of them to allow that. It refuses on a host that has data, and
deletes no snapshot.

EXAMPLE:
   elastic-etcd repair --yes`,
		Flags: []cli.Flag{
			a.flags.format(),
			&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Usage: "repair this host, instead of only printing the steps"},
			&cli.BoolFlag{Name: "for-restore", Destination: &cmd.forRestore, Usage: "stop etcd and archive the data, because another host restores a snapshot"},
			&cli.BoolFlag{Name: "fresh-start", Destination: &cmd.freshStart,
				Usage: "let this host bootstrap an empty cluster from its list, despite its records and snapshots"},
			&cli.StringFlag{Name: "keep", Destination: &cmd.keep, Usage: "with --for-restore, do nothing if the data belongs to the cluster with this `ID`"},
			&cli.StringFlag{Name: "members", Destination: &cmd.members,
				Usage: "do nothing if this host has the data of a member that is not among these `IDS`, which may be none"},
			&cli.StringFlag{Name: "join", Destination: &cmd.join, Usage: "join only the restored cluster with this `ID=URL`, and start etcd"},
			a.flags.unit(), a.flags.config(),
		},
		Action: a.loader.withWholeConfig(withoutArguments(a.withFirstAid(cmd.run))),
	}
}

// checkFlags returns the cluster of --keep.
func (cmd *repairCmd) checkFlags(c *cli.Command) (keep joiner.ID, err error) {
	keep, _ = joiner.ParseID(cmd.keep)
	switch {
	case cmd.forRestore && c.IsSet("join"):
		return 0, exit.Usagef("--for-restore and --join are separate steps, before and after the restore")
	case cmd.freshStart && (cmd.forRestore || c.IsSet("join")):
		return 0, exit.Usagef("--fresh-start starts an empty cluster, but --for-restore and --join belong to a restore")
	case c.IsSet("members") && (cmd.freshStart || c.IsSet("join")):
		return 0, exit.Usagef("--members cannot be used with --fresh-start or --join")
	case c.IsSet("keep") && !cmd.forRestore:
		return 0, exit.Usagef("--keep needs --for-restore")
	case c.IsSet("keep") && keep == 0:
		return 0, exit.Usagef("--keep=%q is not the ID of a cluster, as elastic-etcd restore prints it", cmd.keep)
	}
	return keep, nil
}

func (cmd *repairCmd) run(ctx context.Context, c *cli.Command) error {
	keep, err := cmd.checkFlags(c)
	if err != nil {
		return err
	}

	members, err := cmd.parseMembers(c)
	if err != nil {
		return err
	}

	if cmd.freshStart {
		return cmd.permitFreshStart(ctx)
	}

	config, release, configErr := cmd.configureUnadopted(ctx, c)
	defer release()

	h, t, disconnect, err := cmd.connect(ctx, cmd.resolver.asNextStart(func(s *settings.Settings) {
		s.Policy.OnlyMembers = members
	}))
	if err != nil {
		return err
	}
	defer disconnect()

	if err := cmd.tolerateUnconfigured(h, configErr); err != nil {
		return err
	}

	if c.IsSet("join") {
		return cmd.joinRestored(ctx, h, t, config)
	}

	if cmd.forRestore {
		plan, err := restore.PrepareOtherHost(ctx, h, t, restore.Limits{Keep: keep, Members: members}, config)
		if err != nil {
			return err
		}
		return cmd.report(h, plan)
	}

	return cmd.rejoin(ctx, h, repair.New(ctx, h, t, config))
}

// rejoin repairs this host, or prints the steps if the operator has not consented.
func (cmd *repairCmd) rejoin(ctx context.Context, h *host.Host, r *repair.Repair) error {
	before, _ := h.ReadDisk() // the run reports an error
	plan, o, err := r.Run(ctx)
	if err != nil {
		return err
	}

	after, _ := h.ReadDisk()
	cmd.deed.isNone = after.MemberID == before.MemberID

	if plan.Reason != joiner.RepairUnasked {
		return cmd.report(h, plan)
	}

	steps := render.Steps{Plans: joiner.RepairSteps(r.Policy(), o)}
	if err := cmd.term.Result("the plan", render.Repair{Steps: steps, Next: plan.Steps}); err != nil {
		return err
	}

	return h.Finish(plan)
}

func (cmd *repairCmd) connect(ctx context.Context, as role) (*host.Host, *etcdunit.Target, func(), error) {
	return cmd.hosts.connect(ctx, as.with(func(s *settings.Settings) {
		s.Policy.Consents = cmd.yes
		s.Rejoins = true
	}))
}

// resolveForFreshStart needs only the data directory on a host without a unit. Its other settings may be known only to
// the script that starts etcd.
func (cmd *repairCmd) resolveForFreshStart(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
	if t.Manager == nil && cmd.in.options.DataDir != "" {
		return cmd.resolver.asObserver(true)(ctx, t)
	}
	return cmd.resolver.asNextStart()(ctx, t)
}

func (cmd *repairCmd) permitFreshStart(ctx context.Context) error {
	h, t, disconnect, err := cmd.connect(ctx, cmd.resolveForFreshStart)
	if err != nil {
		return err
	}
	defer disconnect()

	plan, err := restore.PermitFreshStart(ctx, h, t)
	if err != nil {
		return err
	}
	return cmd.report(h, plan)
}

// tolerateUnconfigured decides whether repair continues although an unadopted host cannot be configured, for the reason
// why. It continues with a warning if the host has intact data, or with --for-restore. The operator can then archive
// the data, and add the member by hand.
func (cmd *repairCmd) tolerateUnconfigured(h *host.Host, why error) error {
	if why == nil {
		return nil
	}

	disk, err := h.ReadDisk()
	if err != nil || (disk.State != joiner.DiskData && !cmd.forRestore) {
		return why
	}
	h.Reporter().Warn("this host stays unadopted, so its etcd will not join by itself", advice.In(why))
	return nil
}

// report is like terminal.reportResult, and adds what the operator does next.
func (cmd *repairCmd) report(h *host.Host, plan joiner.Plan) error {
	result := h.Finish(plan)
	if !cmd.term.IsJSON() {
		return result
	}

	done := render.Repair{Plans: append(h.CompletedSteps(), plan)}
	done.Next = append([]advice.Step{}, cmd.term.invocation.Complete(plan.Advice().Or(plan.FollowUp())).Steps()...)
	return cmp.Or(cmd.term.Result("the steps", done), result)
}

func (cmd *repairCmd) parseMembers(c *cli.Command) (members []joiner.ID, err error) {
	switch {
	case !c.IsSet("members"):
		return nil, nil
	case cmd.members == joiner.NoMember:
		return []joiner.ID{0}, nil
	}

	for text := range strings.SplitSeq(cmd.members, ",") {
		id, _ := joiner.ParseID(text)
		if id == 0 {
			return nil, exit.Usagef("--members has %q, which is not the ID of a member", text)
		}
		members = append(members, id)
	}
	return members, nil
}

func (cmd *repairCmd) joinRestored(ctx context.Context, h *host.Host, t *etcdunit.Target, config *firstaid.Config,
) error {
	target, err := restore.ParseTarget(cmd.join)
	if err != nil {
		return err
	}

	disk, err := h.ReadDisk()
	if err != nil {
		return exit.Refused(err)
	}
	if err := target.Check(ctx, h, disk); err != nil {
		return err
	}
	if err := config.Install(ctx, h.Log()); err != nil {
		return err
	}
	if err := target.Record(h.Settings(), disk); err != nil {
		return err
	}
	if err := keptoff.EndOn(ctx, h, t); err != nil {
		return err
	}

	text := "the next start of etcd joins cluster "
	if t.Manager != nil {
		cmd.term.announce("starting " + t.Name)
		if err := restore.StartToJoin(ctx, t, disk); err != nil {
			return err
		}
		// The new member begins as a learner, which answers no client.
		if _, err := repair.AwaitVote(ctx, h, t); err != nil {
			return err
		}
		text = "etcd runs as a member of cluster "
	}

	done := joiner.Plan{Step: joiner.StepDone, Reason: joiner.RepairDone, Cluster: target.Cluster, Text: text + target.Cluster.String()}
	return cmd.report(h, done)
}
