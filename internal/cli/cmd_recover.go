package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/command/recover"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

type recoverCmd struct {
	*app
	out, lost, confirm              string
	fromLearner, ignoreBackups, yes bool
}

func recoverCommand(a *app) *cli.Command {
	cmd := &recoverCmd{app: a}
	return &cli.Command{
		Name:      "recover",
		Usage:     "most members are lost: rebuild the cluster from a surviving member's data",
		UsageText: "elastic-etcd recover --lost NAMES [--yes] [--unit UNIT] " + help.GlobalOptions,
		Description: `Use this only if a majority of the members is permanently lost. If their hosts are merely down,
start them instead, and no data is lost. In an auto-scaling group, first suspend the replacement
of hosts.

If one member survives, run recover --lost on its host. It shows the plan and asks. Then it stops
etcd, copies the data, starts etcd as a single-member cluster, and checks that a write succeeds.
It never stops an etcd that has a quorum, and refuses if the backups have later writes than this
host. If it is interrupted, run it again.

If several members survive, stop etcd on all hosts. Run recover collect on each, and copy the
files to one host. There, run recover plan, which finds the newest data and says what to do next.

On a host that was never adopted, pass --unit. recover then also configures the host.

EXAMPLE, if n2 and n3 are permanently lost:
   elastic-etcd recover --lost=n2,n3`,
		Flags: []cli.Flag{
			cmd.lostFlag(true), cmd.learnerFlag(true), cmd.backupsFlag(true),
			&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Local: true, Usage: "do not ask for consent"},
			notInherited(cmd.flags.unit()), notInherited(cmd.flags.config()),
		},
		Commands: []*cli.Command{cmd.collectCommand(), cmd.planCommand(), cmd.applyCommand(), cmd.verifyCommand()},
		Before:   rejectFlagsBeforeSubcommand,
		Action:   withoutArguments(cmd.loader.withWholeConfig(a.withFirstAid(cmd.fromThisHost))),
	}
}

// rejectFlagsBeforeSubcommand refuses "recover --unit=UNIT apply", where the default of apply would silently replace the unit.
func rejectFlagsBeforeSubcommand(ctx context.Context, c *cli.Command) (context.Context, error) {
	sub := c.Args().First()
	args := c.Root().Args().Slice()
	if c.Command(sub) == nil {
		return ctx, nil
	}
	for _, arg := range args[:max(slices.Index(args, sub), 0)] {
		flag, _, _ := strings.Cut(arg, "=")
		if slices.ContainsFunc(help.FlagNames(c.Flags), func(name string) bool { return isFlag(flag, name) }) {
			return ctx, exit.Usagef("%s cannot come before %s (see %s %s --help)", flag, sub, c.FullName(), sub)
		}
	}
	return ctx, nil
}

// notInherited keeps the subcommands from inheriting a string flag.
func notInherited(f cli.Flag) cli.Flag {
	f.(*cli.StringFlag).Local = true
	return f
}

// lostFlag returns --lost. Subcommands do not inherit a local flag.
func (cmd *recoverCmd) lostFlag(local bool) cli.Flag {
	return &cli.StringFlag{
		Name:        "lost",
		Destination: &cmd.lost,
		Local:       local,
		Usage:       "comma-separated `names` or IDs of the members whose data is permanently lost",
	}
}

func (cmd *recoverCmd) learnerFlag(local bool) cli.Flag {
	return &cli.BoolFlag{Name: "from-learner", Destination: &cmd.fromLearner, Local: local, Usage: "allow recovery from a learner if it has the newest data"}
}

func (cmd *recoverCmd) backupsFlag(local bool) cli.Flag {
	return &cli.BoolFlag{Name: recover.IgnoreBackupsFlag, Destination: &cmd.ignoreBackups, Local: local,
		Usage: "recover from this host even if the backups have later writes, which are then lost"}
}

func (cmd *recoverCmd) declared() recovery.Options {
	return recovery.Options{Lost: settings.SplitList(cmd.lost), Learner: cmd.fromLearner}
}

func (cmd *recoverCmd) fromThisHost(ctx context.Context, c *cli.Command) error {
	if len(cmd.declared().Lost) == 0 {
		return exit.Usagef("elastic-etcd recover needs --lost=NAMES, with the lost members as elastic-etcd status names them; " +
			"if several members survive, it needs a command: collect, plan, apply or verify")
	}
	return cmd.runRecovery(ctx, c, recovery.Plan{}, func(ctx context.Context, r *recover.Recovery) error {
		result, err := r.RunAsSoleSurvivor(ctx, cmd.declared(), cmd.term.consent(cmd.yes))
		if err != nil {
			return err
		}
		defer r.ShowNextSteps()
		return cmd.term.Deliver("the result", result)
	})
}

// success returns a result that is one sentence.
func success(text string) output.Result {
	return output.Drawn(text, func(p *screen.Page) { p.Styled(screen.Good, text) })
}

// refuseRecovery logs why a recover command refuses to continue, and returns an error with the exit
// status for a refusal.
func (cmd *recoverCmd) refuseRecovery(r recovery.Refusal) error {
	plan := joiner.Plan{Step: joiner.StepRefuse, Reason: joiner.Reason(r.Reason), Text: r.Text, Exit: joiner.ExitNeedsHuman}
	reporter := logging.Reporter{Log: cmd.term.log, Invocation: cmd.term.invocation}
	reporter.End(*plan.WithHint(r.Advice()))
	return exit.Silently(joiner.ExitNeedsHuman)
}

func (cmd *recoverCmd) collectCommand() *cli.Command {
	return &cli.Command{
		Name:      "collect",
		Usage:     "describe this host's etcd data, as input for recover plan",
		UsageText: "elastic-etcd recover collect [--out FILE] [--unit UNIT] " + help.GlobalOptions,
		Description: `Stop etcd first. The data is only read, never changed. On a configured host, no flags are
needed, and etcd then starts again only once its cluster has a quorum, or with recover apply.

EXAMPLES:
   systemctl stop etcd && elastic-etcd recover collect --out=$(hostname).json
   elastic-etcd recover collect --data-dir=/mnt/old-disk/etcd --out=n3.json`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "out", Destination: &cmd.out, Usage: "write to this `file` instead of standard output"},
			cmd.flags.unit(), cmd.flags.config(),
		},
		Action: cmd.loader.withReadableConfig(withoutArguments(cmd.withFirstAid(cmd.collect))),
	}
}

func (cmd *recoverCmd) collect(ctx context.Context, _ *cli.Command) error {
	t, err := cmd.resolver.etcdUnit(ctx)
	if err != nil {
		return err
	}
	defer t.Close()

	s, err := recover.Collect(ctx, cmd.in.options, t, cmd.unadopted != nil, cmd.term.log)
	if failed := (*exit.Error)(nil); errors.As(err, &failed) {
		return failed
	}

	if err != nil {
		return cmd.refuseRecovery(recover.WhyNoSurvivor(err, t.Name))
	}

	if err := cmd.deliverJSON("the description of this host's data", output.Of("", s)); err != nil {
		return err
	}

	cmd.term.log.Infof("%q contains the data of member %s (%q) of cluster %s: its log ends at term %d, entry %d",
		s.DataDir, s.Member, s.Name, s.Cluster, s.LastTerm, s.LastIndex)
	logrole.LogHint(cmd.term.log, logrus.InfoLevel, advice.Of("copy the files from all hosts to one host, "+
		"and pass them to elastic-etcd recover plan there"))
	return nil
}

func (cmd *recoverCmd) planCommand() *cli.Command {
	return &cli.Command{
		Name:      "plan",
		Usage:     "find the newest data, and show what is lost and what to do next",
		UsageText: "elastic-etcd recover plan [--lost NAMES] [--out FILE] [-o text|json] FILE...",
		Description: `Each FILE is the output of elastic-etcd recover collect on one host. This command contacts no
host and changes no data. It chooses the host to recover from, and writes a plan file to apply
there.

Use --lost to name every member whose disk is permanently lost. Any other member might have
newer data, so the plan needs its file.

EXAMPLE:
   elastic-etcd recover plan --lost=n2,n3 n1.json`,
		Flags: []cli.Flag{
			cmd.flags.format(),
			cmd.lostFlag(false), cmd.learnerFlag(false),
			&cli.StringFlag{Name: "out", Destination: &cmd.out, Usage: "write the plan to this `file` (default: recovery-ID.json, or standard output with -o json)"},
		},
		Action: cmd.plan,
	}
}

func (cmd *recoverCmd) plan(_ context.Context, c *cli.Command) error {
	survivors, err := recover.ReadSurvivors(c.Args().Slice())
	if err != nil {
		return err
	}

	plan, err := recovery.Choose(survivors, cmd.declared())
	var refused *recovery.Refusal
	switch {
	case errors.As(err, &refused):
		return cmd.refuse(*refused)
	case err != nil:
		return exit.Unexpected(err)
	case cmd.term.IsJSON():
		return cmd.deliverJSON("the plan", output.Of("", plan))
	}

	return cmd.showPlan(plan)
}

// refuse logs a refusal, and with -o json also prints it.
func (cmd *recoverCmd) refuse(r recovery.Refusal) error {
	if cmd.term.IsJSON() {
		if err := cmd.term.Result("the refusal", output.Of("", r)); err != nil {
			return err
		}
	}
	return cmd.refuseRecovery(r)
}

// deliverJSON writes a result as JSON to the file of --out, or else to standard output.
func (cmd *recoverCmd) deliverJSON(what string, r output.Result) error {
	if cmd.out != "" {
		return saveJSON(cmd.out, r)
	}
	return output.Printer{Out: cmd.term.Out, Format: output.JSON}.Deliver(what, r)
}

func saveJSON(file string, r output.Result) error {
	var b bytes.Buffer
	if err := (output.Printer{Out: &b, Format: output.JSON}).Result(file, r); err != nil {
		return err
	}
	if _, err := atomicfile.Write(file, b.Bytes(), 0o644); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}

// showPlan writes the plan to its file, and then prints the text, which refers to that file.
func (cmd *recoverCmd) showPlan(plan recovery.Plan) error {
	file := cmp.Or(cmd.out, "recovery-"+plan.ID+".json")
	if err := saveJSON(file, output.Of("", plan)); err != nil {
		return exit.Errorf("%w", err).WithHintf("choose another file with --out")
	}
	return cmd.term.Deliver("the plan", output.Drawn(plan, recover.DrawPlan(plan.Explain(file))))
}

func (cmd *recoverCmd) applyCommand() *cli.Command {
	return &cli.Command{
		Name:      "apply",
		Usage:     "carry out a recovery plan on this host",
		UsageText: "elastic-etcd recover apply PLAN [--confirm ID] [--unit UNIT] " + help.GlobalOptions,
		Description: `On the host that the plan has chosen, this command makes a copy of the data, starts etcd as a
single-member cluster, and waits until it is serving. On the other hosts of the plan, it
archives the data, so that they join as new members. Nothing is deleted.

Without --confirm, it only prints what it would do. If it is interrupted, run it again to
continue.

The revision, the raft index and the raft term are raised above any value that clients have
seen. A watch from an old revision therefore fails with "compacted", and clients do not need a
restart. If an alarm of the old cluster remains active, the command prints how to clear it.

EXAMPLE:
   elastic-etcd recover apply recovery-3f2a91c0.json --confirm 3f2a91c0`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "confirm", Destination: &cmd.confirm, Usage: "confirm the plan by giving its `ID`"},
			cmd.backupsFlag(false),
			cmd.flags.unit(), cmd.flags.config(),
		},
		Action: cmd.loader.withWholeConfig(cmd.withFirstAid(cmd.withRecovery(cmd.apply))),
	}
}

func (cmd *recoverCmd) apply(ctx context.Context, r *recover.Recovery) error {
	err := r.Run(ctx, cmd.confirm)
	if err == nil {
		r.SaveLastRevisions(ctx)
		r.ShowNextSteps()
	}
	if refused, is := errors.AsType[*recovery.Refusal](err); is && refused.Reason == recovery.NotConfirmed {
		if err := cmd.term.Deliver("the consequences of the plan", screen.DrawFunc(r.DrawConsequences)); err != nil {
			return err
		}
	}
	return err
}

// withRecovery wraps an action that takes a plan file.
func (cmd *recoverCmd) withRecovery(action func(context.Context, *recover.Recovery) error) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		if c.Args().Len() != 1 {
			return exit.Usagef("pass the plan file that elastic-etcd recover plan has written")
		}
		plan, err := recover.ReadPlan(c.Args().First())
		if err != nil {
			return err
		}
		return cmd.runRecovery(ctx, c, plan, action)
	}
}

// runRecovery connects to this host, runs the action, and reports its refusal.
func (cmd *recoverCmd) runRecovery(ctx context.Context, c *cli.Command, plan recovery.Plan, action func(context.Context, *recover.Recovery) error) error {
	config, release, err := cmd.configureUnadopted(ctx, c)
	defer release()
	if err != nil {
		return err
	}

	h, t, _, err := cmd.hosts.connect(ctx, cmd.resolver.asNextStart(func(s *settings.Settings) {
		s.Etcd = etcdbin.Source{Given: true} // the version of etcd is checked later, when etcd starts
	}))
	if err != nil {
		return err
	}

	r := recover.NewRecovery(h, t, cmd.loader.hostConfig, plan)
	defer r.Close() // closes h and t
	r.FirstAid, r.IgnoresBackups = config, cmd.ignoreBackups
	err = action(ctx, r)
	if err == nil && r.LeavesElectionHeld(ctx) {
		h.Reporter().Warn("Patroni has no leader yet", advice.Of("when %s", releaseStep(c, cmd.in.args)))
	}

	if refused, is := errors.AsType[*recovery.Refusal](err); is {
		return cmd.refuseRecovery(*refused)
	}

	return err
}

// releaseStep says when and how to release Patroni's election without systemd. The command repeats the global flags in args.
func releaseStep(c *cli.Command, args []string) string {
	var own []string
	for _, flag := range c.Flags {
		if !slices.Contains(flag.Names(), "config") {
			own = append(own, flag.Names()...)
		}
	}
	words := commandWithout(c, args, own...)
	words[1] = "maintain"
	return "etcd and all nodes of Patroni are running, release its election: " + format.Join(words, " ", format.ShellWord)
}

func (cmd *recoverCmd) verifyCommand() *cli.Command {
	return &cli.Command{
		Name:      "verify",
		Usage:     "check that the recovered cluster is complete",
		UsageText: "elastic-etcd recover verify PLAN [--unit UNIT] " + help.GlobalOptions,
		Description: `Checks the cluster against the plan, and compares the data of all members. It changes nothing.

EXAMPLE:
   elastic-etcd recover verify recovery-3f2a91c0.json

EXIT STATUS:
   75   some members are still missing
   78   the cluster was not recovered with this plan, or the members' data differs`,
		Flags:  []cli.Flag{cmd.flags.unit(), cmd.flags.config()},
		Action: cmd.loader.withWholeConfig(cmd.withRecovery(cmd.verify)),
	}
}

func (cmd *recoverCmd) verify(ctx context.Context, r *recover.Recovery) error {
	found, err := r.Verify(ctx)
	if err != nil {
		return err
	}
	return cmd.term.Deliver("the result", success(found))
}
