package cli

import (
	"context"
	"io"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/remoterestore"
	"github.com/sttts/elastic-etcd/internal/command/status"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/diagnosis"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/ports"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/sys/sandbox"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

type statusCmd struct {
	*app
	status   status.Command
	watching bool
}

func statusCommand(a *app) *cli.Command {
	cmd := &statusCmd{app: a}
	return &cli.Command{
		Name:      "status",
		Usage:     "show the members, their health, and how many failures the cluster tolerates",
		UsageText: "elastic-etcd status [-o text|json|nagios] [--watch | --can-stop] [options]\n   " + help.GlobalOptions,
		Description: `On a member, this shows the cluster that the data directory belongs to, even if etcd was never
adopted. On any other machine, say where the cluster is: with --hosts and --secret-file, with
--endpoints, or with another discovery source such as --discovery. It changes no member, and
takes a few seconds at most.

--can-stop has the conditions of elastic-etcd hold, but only answers a question. It takes no
lock, and other hosts do not wait for this one, so use hold before a reboot.

EXAMPLES:
   elastic-etcd status
   elastic-etcd status --watch
   elastic-etcd status --can-stop

EXIT STATUS:
    0   the cluster tolerates the failure of a voter (--can-stop: this host's etcd can stop now)
    3   one more failed voter would cost the quorum, which is always so with one or two voters,
        or the data of a member differs (--can-stop: this host's etcd must not stop now)
    4   there is a quorum, but also an alarm, a member's expired certificate, a second cluster, or
        backups that have stopped on all hosts
    6   this host has no configuration and no etcd, and no flag names the data or the cluster
   75   there is no quorum, or it has not answered in time
   78   the data directory has another cluster's data, or the cluster denies access
        (--can-stop: or Patroni must be paused first)
With -o nagios, it is 0 (OK), 1 (WARNING), 2 (CRITICAL) or 3 (UNKNOWN).`,
		Flags: []cli.Flag{
			a.flags.format(output.Nagios),
			&cli.BoolFlag{Name: "watch", Destination: &cmd.watching, Usage: "refresh continuously, and show the progress of a membership change"},
			&cli.BoolFlag{Name: "defects", Destination: &cmd.status.Defects, Usage: "describe the known defects of the etcd versions that the members run"},
			a.flags.unit(), a.flags.config(),
			&cli.BoolFlag{Name: "can-stop", Destination: &cmd.status.CanStop,
				Usage: "exit with status 0 only if a healthy quorum would remain without this host's etcd"},
		},
		Action: a.loader.withReadableConfig(withoutArguments(a.findingEtcd(cmd.run))),
	}
}

func (cmd *statusCmd) run(ctx context.Context, _ *cli.Command) error {
	run := &cmd.status
	deadAfter := joiner.Duration(cmd.in.options.DeadAfter)
	watching := func(s *settings.Settings) {
		if cmd.watching { // a single observation counts no member as dead
			s.Policy.DeadAfter = deadAfter
		}
	}

	if cmd.term.Format == output.Nagios && (cmd.watching || run.CanStop) {
		return exit.Usagef("-o nagios cannot be used with --watch or --can-stop")
	}

	if err := confload.CheckHook(cmd.loader.hostConfig); err != nil {
		cmd.term.log.Warn(err)
	}

	// --can-stop asks the members that the data directory lists, so it fails if it may not read that.
	needsData := run.CanStop
	changes := []change{patient, fromElsewhere, watching}
	if !run.CanStop {
		changes = append(changes, diagnosing)
	}

	h, t, disconnect, err := cmd.hosts.connect(ctx, cmd.resolver.asObserver(needsData).with(changes...))
	if err != nil {
		return cmd.explainByJob(err)
	}
	defer disconnect()

	cmd.term.announce("asking the members")
	showWarnings := logging.Postpone(h.Log())
	defer showWarnings()

	run.Host = diagnosis.Host{Own: cmd.ownHost(h), Explain: remoterestore.ExplainRestore}
	if !cmd.watching && !run.CanStop {
		run.Host = cmd.readHost(ctx, h, t)
		run.Host.IsThorough = true
		cmd.inspectUnit(ctx, h, t)
	}

	if err := cmd.sandbox.confineHost(h, cmd.rights(h.Settings())); err != nil {
		return err
	}

	run.Printer = cmd.term.Printer
	run.IsConfigured = cmd.loader.hostConfig != nil
	run.SecretFile = cmd.in.options.Fleet.SecretFile
	if !cmd.watching {
		return run.PrintOnce(ctx, h, t)
	}

	if deadAfter <= 0 {
		return exit.Usagef("--dead-after=%s must be longer than zero", deadAfter).About("dead-after")
	}

	if screen.IsTerminal(cmd.term.stderr) && cmd.term.logOptions.Dir == "" {
		h.Log().SetOutput(io.Discard) // log lines would garble the screen
	}

	return run.Watch(ctx, h.Settings().Policy, run.Observer(h), screen.OpenLive(cmd.term.Out, cmd.term.Env))
}

// rights returns what the sandbox must permit.
func (cmd *statusCmd) rights(s settings.Settings) sandbox.Rights {
	if !cmd.status.CanStop {
		return rightsToReadAll()
	}

	needs := rightsToInspect(cmd.in.options, s, cmd.in.env)
	needs.Reads = append(needs.Reads, patroni.LocalPaths()...) // for the commands that pause an old Patroni
	if due := host.AuthDueFile(s.Certs); due.Pending() {
		needs.Reads = append(needs.Reads, string(due))
	}
	return needs
}

// inspectUnit warns of a skipped start, and of timers that cannot see the data.
func (cmd *statusCmd) inspectUnit(ctx context.Context, h *host.Host, t *etcdunit.Target) {
	if !cmd.status.Host.KnowsNextStart {
		return
	}

	cmd.status.RunsWithPeerCheck = ports.RunsWithPeerCheck(h.Settings(), int(t.Unit.MainPID))
	if err := restart.CheckNotSkipped(ctx, t); err != nil {
		logrole.Warnf(h.Log(), "%v", err)
	}
	if hidden := risk.FindHiddenData(ctx, t, h.Settings()); hidden != nil {
		h.Reporter().Warn(hidden.Err.Error(), hidden.Hint)
	}
}
