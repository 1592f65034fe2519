package cli

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/command/apply"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

type applyCmd struct {
	*app
	apply                          apply.Command
	standby, promotes, awaitMounts bool
	dailySnapshot                  string
}

func applyCommand(a *app) *cli.Command {
	cmd := &applyCmd{app: a}
	return &cli.Command{
		Name:      "apply",
		Usage:     "decide how etcd starts, and configure its systemd unit accordingly",
		UsageText: "elastic-etcd apply [--unit UNIT] [--standby] " + help.GlobalOptions,
		Description: `Makes the same decision as elastic-etcd without a command: bootstrap a cluster, join one, or
resume as a member. It then writes etcd's configuration to the drop-in
UNIT.d/99-elastic-etcd.conf and reloads systemd, unless the drop-in is already up to date.

The member name, the data directory, the WAL directory and the peer URLs default to those that
the unit sets.

As the ExecStartPre= or ExecCondition= of a unit that starts etcd, it is a hook. It then
configures that unit, has a learner promoted after the start, and lets systemd retry until etcd
can start or is refused. It is a hook in a oneshot unit too, if etcd's unit requires that. The
other commands use the flags of the hook. With a secret, it starts the timers that setup enables.

EXAMPLE, in etcd's unit:
   ExecStartPre=+/usr/bin/elastic-etcd apply --secret-file /etc/etcd.secret \
       --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --bootstrap-when-empty`,
		Flags: append([]cli.Flag{
			a.flags.unitName(&cmd.apply.Unit.Unit, "etcd.service", "systemd `unit` that runs etcd; a hook configures its own unit"),
			a.flags.string(&cmd.apply.Unit.RuntimeDir, "runtime-dir", generator.RuntimeDir,
				"systemd unit `directory` in which to write the drop-in"),
			&cli.StringFlag{Name: "root", Destination: &cmd.apply.Unit.Root, Usage: "write below this `directory` instead of /, and do not contact systemd"},
			&cli.BoolFlag{Name: "no-reload", Destination: &cmd.apply.Unit.NoReload, Usage: "write the drop-in, but do not reload systemd"},
			a.flags.string(&cmd.apply.Unit.EnvFile, "env-file", "",
				"write etcd's variables to this `file`, "+
					"and refer to it in the drop-in (default: use a file only if an EnvironmentFile= of the unit sets the same variables)"),
			a.flags.bool(&cmd.standby, "standby", false,
				"if the cluster is full, wait for a free slot without a time limit; "+
					"if no cluster size is set, the number of members at the start of the wait is used"),
			&cli.BoolFlag{Name: "promotes", Destination: &cmd.promotes, Usage: "join as a learner, because elastic-etcd promote will run once etcd has started"},
			&cli.BoolFlag{Name: "retry", Destination: &cmd.apply.Retry,
				Usage: "retry every 5 s until etcd can start or is refused; for a oneshot unit that etcd's unit requires"},
			&cli.BoolFlag{Name: "await-mounts", Destination: &cmd.awaitMounts,
				Usage: "for OnFailure=: make no decision, but start the unit again once the file systems that it requires are mounted"},
			a.flags.metricsDir(&cmd.apply.MetricsDir),
			&cli.BoolFlag{Name: "gate", Usage: "for ExecCondition=: make the unit fail if etcd must not start, and let systemd retry unless the refusal is final"},
			anyCase(a.flags.string(&cmd.dailySnapshot, "daily-snapshot", "",
				"`yes|no`: whether a hook starts the timer that saves a snapshot every day (default: yes)")),
		}, a.flags.snapshotSettings()...),
		Action: cmd.run,
	}
}

func (cmd *applyCmd) run(ctx context.Context, c *cli.Command) error {
	run := &cmd.apply
	if cmd.awaitMounts {
		return apply.StartOnceMounted(ctx, run.Unit.Unit, cmd.term.log)
	}

	conf := cmd.loader.host().Config // Target.CheckLoaded decides whether a mistake keeps etcd down
	if conf != nil {
		cmd.loader.showMistakes(conf)
	}

	cmd.loader.showTypos(conf)

	run.Unit.IsGate = cmd.in.isGate()
	run.Unit.IsBackstop = cmd.in.isBackstop
	run.EtcdFile = cmd.in.options.EtcdFile
	run.HostRoot = cmd.in.hostRoot
	run.HistoryDir = cmd.in.options.HistoryDir
	run.InheritedEnv = cmd.in.inheritedEnv
	run.Stderr = cmd.term.stderr
	run.Log = cmd.term.log
	run.IsUnitGiven = c.IsSet("unit")
	run.Flags = conffile.ParseHookFlags(cmd.in.args[1:])

	var err error
	began := time.Now()
	_ = sleep.Until(ctx, generator.RetryPause, func() bool {
		err = cmd.tryOnce(ctx, c)
		cmd.loader.expire() // the operator may correct it before the next attempt
		retries := run.AnnounceRetry(err)
		if retries {
			// After a long wait, this lets systemd reach multi-user.target without etcd. etcd's start job stays queued.
			run.ReleaseBoot(ctx, time.Since(began), cmd.in.options.Timeout)
		}
		return !retries
	})
	return run.ForSystemd(ctx, err)
}

// tryOnce makes one attempt to configure the unit, and writes its metrics.
func (cmd *applyCmd) tryOnce(ctx context.Context, c *cli.Command) error {
	// These errors write no metrics, because --metrics-dir may come from a rejected variable.
	if err := cmp.Or(noArguments(c), settings.CheckYesOrNo("daily-snapshot", cmd.dailySnapshot)); err != nil {
		return err
	}
	if err := cmd.loader.dropUntrustedEnv(ctx); err != nil {
		return err
	}

	var plan joiner.Plan
	t, err := cmd.apply.OpenUnit(ctx, cmd.loader.host())
	if errors.Is(err, apply.ErrLeftToHook) {
		// The generator has missed a hook, an apply that the operator has put into the unit, because its script is on a
		// disk that is mounted later. That hook follows this command, and makes the decision.
		return nil
	}
	if err == nil {
		next := t.Next()
		openHost := func() (*host.Host, error) { return cmd.openHost(ctx, c, next) }
		plan, err = runStart(ctx, openHost, cmd.apply.Destination(next))
		cmd.apply.CloseUnit(ctx, t)
	}

	cmd.apply.WriteMetrics(plan, err)
	return err
}

// resolve returns the settings of this start.
func (cmd *applyCmd) resolve(ctx context.Context, c *cli.Command, t *etcdunit.Start) (settings.Settings, error) {
	if err := cmd.loader.useInUnit(cmd.apply.Config(t.Target, cmd.loader.host()), c); err != nil {
		return settings.Settings{}, err
	}

	s, err := cmd.resolver.settingsWithBootstrapPermit(ctx, t, confload.Start)
	if err != nil {
		return s, err
	}

	s.Policy.Standby = cmd.standby
	// A learner needs elastic-etcd promote after etcd's start. Either the caller has promised that, or this process has
	// added ("wired") that command to the unit.
	s.Policy.Promotes = cmd.promotes || cmd.apply.WiredPromotion()
	s.Policy.StartsEtcd = t.StartsEtcd()
	s.Policy.AutoRestart = t.IsAutoRestart()
	return s, nil
}

// openHost opens the host with the settings of this start.
func (cmd *applyCmd) openHost(ctx context.Context, c *cli.Command, t *etcdunit.Start) (*host.Host, error) {
	defer cmd.loader.expire() // a start opens its host again only if it has fetched other settings from the cluster

	s, err := cmd.resolve(ctx, c, t)
	if err != nil {
		return nil, err
	}

	cmd.hosts.revokeBootstrapPermit(s.Policy)

	if cmd.apply.Retry { // a sandbox is permanent, and the next attempt may use another data directory
		return cmd.hosts.openToStart(s, nil)
	}
	return cmd.hosts.openToStart(s, new(rightsToApply(s, t.Target, cmd.apply.MetricsDir)))
}
