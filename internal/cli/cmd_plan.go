package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/apply"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/ops/start"
	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

type planCmd struct {
	*app
	standby, promotes, promotesGiven bool
	observation                      string
}

func planCommand(a *app) *cli.Command {
	cmd := &planCmd{app: a}
	return &cli.Command{
		Name:      "plan",
		Usage:     "show what the next start of etcd would do and why, without doing it",
		UsageText: "elastic-etcd plan [-o text|json] [--unit UNIT] [options] " + help.GlobalOptions,
		Description: `On a configured host, this is a dry run of the next start of etcd. On any other host it is a dry
run of elastic-etcd without a command, or of apply if you pass --unit. Without any flags, it
shows what elastic-etcd would decide for an etcd that was never adopted.
The exit status is that of the last step in the plan.

EXAMPLE:
   elastic-etcd plan`,
		Flags: []cli.Flag{
			a.flags.format(),
			a.flags.unitWithUsage("plan what apply would do for this `unit`; flags default to its settings"),
			a.flags.config(),
			tracked(&cmd.promotesGiven, &cli.BoolFlag{Name: "promotes", Destination: &cmd.promotes, Usage: "plan as for apply --promotes: join as a learner"}),
			a.flags.bool(&cmd.standby, "standby", false, "plan as for apply --standby: wait for a free slot if the cluster is full"),
			&cli.StringFlag{Name: "observation", Destination: &cmd.observation,
				Usage: "instead of contacting the cluster, use the observation in this `file`, " +
					"which is the JSON output of an earlier plan"},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			a.loader.ignoresConfig = cmd.observation != ""
			run := a.findingEtcd(cmd.run)
			if a.in.unit != "" { // apply does not take the members from etcd's own settings, as first aid does
				run = cmd.run
			}
			return a.loader.withReadableConfig(withoutArguments(run))(ctx, c)
		},
	}
}

func (cmd *planCmd) run(ctx context.Context, _ *cli.Command) error {
	r, err := cmd.report(ctx)
	if err != nil {
		return err
	}

	r = r.Discreet()
	last := &r.Plans[len(r.Plans)-1]
	if cmd.loader.hostConfig != nil && !cmd.term.IsJSON() {
		*last = *last.WithHint(environ.InFile(last.Advice()))
	}

	if h := cmd.unadopted; h != nil && !cmd.term.IsJSON() {
		*last = *last.WithHint(h.Invocation.Complete(last.Advice()))
		if len(r.Warnings) > 0 {
			r.Warnings = advice.Strings(h.Invocation.CompleteAll(joiner.WarningsWithCommands(r.Policy, r.Observation)))
		}
		defer logrole.Warn(cmd.term.log, advice.Warning{
			Text: h.Unit + " is not adopted, so it starts etcd without this plan",
			Hint: h.Invocation.Complete(advice.Of("to see what this host needs, run: `elastic-etcd doctor`")),
		})
	}

	if err := cmd.term.Result("the plan", render.Plan{Report: r}); err != nil {
		return err
	}

	if last.Exit != joiner.ExitDone {
		return exit.Silently(last.Exit)
	}

	return nil
}

func (cmd *planCmd) report(ctx context.Context) (decisionlog.Report, error) {
	if cmd.observation != "" {
		return exit.RunInterruptibly(ctx, func() (decisionlog.Report, error) {
			return replay(cmd.observation, cmd.in.options.Sources.ClusterToken())
		})
	}

	// If apply would reject the command line of the hook, the next start fails before any decision, so that error
	// replaces the plan. While etcd is running, the plan is true regardless, and the error is only a warning.
	hookErr := confload.CheckHook(cmd.loader.hostConfig)
	r, err := cmd.dryRun(ctx)
	if hookErr != nil {
		if err != nil || !r.Observation.Disk.Running {
			return decisionlog.Report{}, hookErr
		}
		cmd.term.log.Warn(hookErr)
	}
	return r, err
}

func (cmd *planCmd) dryRun(ctx context.Context) (decisionlog.Report, error) {
	t, err := cmd.resolver.etcdUnit(ctx)
	if err != nil {
		return decisionlog.Report{}, err
	}
	defer t.Close()

	if err := t.CheckEnvironment(); err != nil {
		return decisionlog.Report{}, err
	}

	next := t.Next()
	s, err := cmd.resolver.settingsWithBootstrapPermit(ctx, next, confload.DryRun)
	if err != nil {
		return decisionlog.Report{}, err
	}

	diagnosing(&s)
	s.Policy.Standby = cmd.standby
	if cmd.promotesGiven {
		s.Policy.Promotes = cmd.promotes
	}

	h, err := cmd.hosts.open(s)
	if err != nil {
		return decisionlog.Report{}, err
	}
	defer h.Close()

	if err := cmd.sandbox.confineHost(h, rightsToReadAll()); err != nil {
		return decisionlog.Report{}, err
	}

	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()

	cmd.term.announce("asking the members")
	plans, o, err := start.DryRun(ctx, h, apply.Unit{Next: next})
	if err != nil {
		return decisionlog.Report{}, exit.Unexpected(err)
	}

	return decisionlog.NewReport(s.Policy, o, plans), nil
}

// replay repeats the decision on the observation that an earlier plan has saved. That lacks most of the discovery token.
func replay(file, token string) (decisionlog.Report, error) {
	r, err := decisionlog.Read(file)
	if err != nil {
		return decisionlog.Report{}, exit.Usagef("--observation: %w", err)
	}

	d := r.Decision().WithToken(token)
	if d.LacksToken() {
		return decisionlog.Report{}, exit.Usagef("--observation: this decision depends on the discovery token, which the file omits: pass it as --discovery")
	}
	return decisionlog.NewReport(d.Policy, d.Observation, joiner.Predict(d.Policy, d.Observation)), nil
}
