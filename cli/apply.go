package cli

import (
	"context"
	"errors"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/joiner"
)

func (a *app) applyCommand() *cli.Command {
	return a.command(&cli.Command{
		Name:      "apply",
		Usage:     "decide, and configure the systemd unit of etcd",
		UsageText: "elastic-etcd apply [--unit UNIT] [--standby] " + globalOptions,
		Description: `It decides as elastic-etcd without a command does. Then it writes the configuration to
UNIT.d/99-elastic-etcd.conf and reloads systemd. If the file is up to date, it does
neither. The unit's name, data dir, WAL dir and peer URLs are the defaults of the flags.

EXAMPLE, in the unit of etcd:
   ExecCondition=+/usr/bin/elastic-etcd apply --gate --unit=etcd.service`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "unit", Value: "etcd.service", Usage: "`unit` that runs etcd", Sources: a.variable("unit")},
			&cli.StringFlag{Name: "runtime-dir", Value: generator.RuntimeDir, Usage: "`directory` of units, for the drop-in", Sources: a.variable("runtime-dir")},
			&cli.StringFlag{Name: "root", Usage: "write below this `directory`, and do not call systemd"},
			&cli.BoolFlag{Name: "no-reload", Usage: "write the drop-in, but do not reload systemd"},
			&cli.StringFlag{Name: "env-file", Usage: "write the variables to this `file`, and refer to it in the drop-in (default: only if an EnvironmentFile= of the unit sets the same variables)", Sources: a.variable("env-file")},
			&cli.BoolFlag{Name: "standby", Usage: "wait for a place in a full cluster, without a time limit; if its size is not given, it is the number of members at first", Sources: a.variable("standby")},
			&cli.BoolFlag{Name: "promotes", Usage: "join as a learner: elastic-etcd promote follows once etcd runs"},
			&cli.BoolFlag{Name: "retry", Usage: "try again every 5 s until the answer is final, for a oneshot unit that etcd requires"},
			a.metricsDirFlag(),
			&cli.BoolFlag{Name: "gate", Usage: "for an ExecCondition=: fail the unit, and let systemd try again unless the refusal is final"},
		},
		Action: a.apply,
	})
}

func (a *app) apply(ctx context.Context, c *cli.Command) error {
	h, _ := readHostConfig(a.hostRoot)
	if h != nil {
		a.showMistakes(h)
	}
	a.showTypos(h)
	err := a.applyOnce(ctx, c)
	for c.Bool("retry") && exit.Retryable(err) && pause.For(ctx, generator.RetryPause) {
		err = a.applyOnce(ctx, c)
	}
	// systemd does not start etcd while it stops the unit, whatever the exit code. Any
	// code but 0 would mark the unit as failed.
	if err != nil && ctx.Err() != nil && (a.gates() || c.Bool("retry")) && generator.Stopping() {
		return nil
	}
	var f *exit.Error
	if a.gates() && exit.Retryable(err) && errors.As(err, &f) {
		return exit.With(exit.CodeGate, f.Err)
	}
	return err
}

func (a *app) applyOnce(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	if err := a.believe(ctx); err != nil {
		return err // --metrics-dir may be one of the variables that are refused
	}
	plan, err := a.decideAndApply(ctx, c)
	a.keepDecision(c, plan, err)
	return err
}

// decideAndApply returns no plan if it ended before a decision.
func (a *app) decideAndApply(ctx context.Context, c *cli.Command) (none joiner.Plan, err error) {
	t, err := readTarget(ctx, c)
	if err != nil {
		return none, err
	}
	defer t.close()
	if t.gates, t.hostRoot = a.gates(), a.hostRoot; t.gates {
		if err := t.reloadable(); err != nil && t.unit.KeptDown() { // forgetRefusal reloads systemd
			return none, err
		}
		a.forgetRefusal(ctx)
	}
	s, err := a.applied(c, t)
	if err != nil {
		return none, err
	}
	s.policy.StartsEtcd = t.startsEtcd()
	w, err := a.open(c, s)
	if err != nil {
		return none, err
	}
	defer w.close()
	if !c.Bool("retry") { // the next try may find another data dir
		if err := a.confineHost(c, w, rightsToApply(s, t, c.String("metrics-dir"))); err != nil {
			return none, err
		}
	}
	w.deliverable = func() error { return t.deliverable(own(s)) }
	return a.applyDecision(ctx, w, t)
}

// applied returns the settings for a unit. plan uses the same.
func (a *app) applied(c *cli.Command, t *target) (settings, error) {
	d := unitDefaults{c, t}
	if err := d.believe(); err != nil {
		return settings{}, err
	}
	if err := t.unit.CheckFile(t.envFile); err != nil { // the name may be in that file
		return settings{}, exit.Refused(err)
	}
	s, err := a.readSettings(d)
	if err != nil {
		return s, err
	}
	s = t.ownEtcd(t.peerFiles(s))
	s.policy.Standby, s.policy.Promotes = c.Bool("standby"), a.promotes(c)
	s.policy.Unit = t.name
	if err := t.check(own(s)); err != nil {
		return s, exit.Refused(err)
	}
	return s, nil
}

// promotes reports whether elastic-etcd promote follows the start of etcd. The generator
// sees to that on a configured host.
func (a *app) promotes(c *cli.Command) bool {
	return c.Bool("promotes") || a.host != nil && !c.IsSet("promotes")
}

func (a *app) applyDecision(ctx context.Context, w *host, t *target) (joiner.Plan, error) {
	start := time.Now()
	plan, err := w.start(ctx)
	if err != nil {
		return plan, err
	}
	if plan.Step == joiner.StepEmit {
		t.patience = max(w.s.timeout-time.Since(start), shortestPatience)
		if err := t.write(ctx, *plan.Config, w.reporter.log.Infof); err != nil {
			return plan, err
		}
		w.settle(ctx, plan)
	}
	return plan, w.finish(plan)
}
