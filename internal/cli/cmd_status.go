package cli

import (
	"context"
	"io"
	"os"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/remoterestore"
	"github.com/sttts/elastic-etcd/internal/command/status"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/ports"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/sandbox"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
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
		UsageText: "elastic-etcd status [-o text|json] [--watch | --can-stop] [options] " + help.GlobalOptions,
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
    6   this host has no configuration, and no flag names a unit, the data or the cluster
   75   there is no quorum, or it has not answered in time
   78   the data directory has another cluster's data, or the cluster denies access
        (--can-stop: or Patroni must be paused first)`,
		Flags: []cli.Flag{
			a.flags.format(),
			&cli.BoolFlag{Name: "watch", Destination: &cmd.watching, Usage: "refresh continuously, and show the progress of a membership change"},
			&cli.BoolFlag{Name: "defects", Destination: &cmd.status.Defects, Usage: "describe the known defects of the etcd versions that the members run"},
			a.flags.unit(), a.flags.config(),
			&cli.BoolFlag{Name: "can-stop", Destination: &cmd.status.CanStop,
				Usage: "exit with status 0 only if a healthy quorum would remain without this host's etcd"},
		},
		Action: a.loader.withReadableConfig(withoutArguments(a.findingEtcd(errNoSource, cmd.run))),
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

	if err := confload.CheckHook(cmd.loader.hostConfig); err != nil {
		cmd.term.log.Warn(err)
	}

	// --can-stop asks the members that the data directory lists, so it fails if it may not read that.
	needsData := run.CanStop
	changes := []change{patient, fromElsewhere, watching}
	if !run.CanStop {
		changes = append(changes, diagnosing)
	}

	h, err := cmd.hosts.openReadOnly(ctx, needsData, changes...)
	if err != nil {
		return cmd.explainByJob(err)
	}
	defer h.Close()

	cmd.term.announce("asking the members")
	showWarnings := logging.Postpone(h.Log())
	defer showWarnings()

	if !cmd.watching && !run.CanStop {
		run.OwnRestartReasons = cmd.restartReasons(ctx, h) // before the sandbox hides the files of the unit
		run.RunsWithPeerCheck = ports.RunsWithPeerCheck(h.Settings(), cmd.mainPID(ctx))
		run.Mistakes = cmd.mistakes(ctx)
	}

	run.Own = cmd.ownHost(h)
	if cmd.unadopted != nil && !run.CanStop {
		run.Unadopted = cmd.unadopted
		run.Certificates = host.ReadCertificates(h.Settings(), "")
	}
	if err := cmd.sandbox.confineHost(h, cmd.rights(h.Settings())); err != nil {
		return err
	}

	run.Printer = cmd.term.Printer
	run.Console = cmd.term.console
	run.Explain = remoterestore.ExplainRestore
	run.IsConfigured = cmd.loader.hostConfig != nil
	run.SecretFile = cmd.in.options.Fleet.SecretFile
	if !cmd.watching {
		return run.PrintOnce(ctx, h)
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
	if cmd.watching {
		return rightsToReadAll()
	}

	needs := rightsToInspect(cmd.in.options, s, cmd.in.env)
	if cmd.status.CanStop {
		needs.Reads = append(needs.Reads, patroni.LocalPaths()...) // for the commands that pause an old Patroni
	} else {
		ofBackups := sandbox.Distinct(s.Backup.Directory(), statedir.FrequentDir(s.HistoryDir))
		needs.Reads = append(needs.Reads, ofBackups...)
		needs.Reads = append(needs.Reads, patroni.ConfigDir, patroni.ConfigFile) // to say how to end a held election
	}

	if due := host.AuthDueFile(s.Certs); due.Pending() {
		needs.Reads = append(needs.Reads, string(due))
	}
	return needs
}

// restartReasons returns the reasons why this host's etcd needs a restart. It also warns of a skipped start, and
// of timers that cannot see the data. It reads etcd's unit again, because the caller has already closed its
// connection to systemd. It returns nothing for users other than root, who cannot read the record of the last start.
func (cmd *statusCmd) restartReasons(ctx context.Context, h *host.Host) []string {
	if cmd.loader.hostConfig == nil || os.Geteuid() != 0 {
		return nil
	}
	t, err := cmd.resolver.etcdUnit(ctx)
	if err != nil {
		return nil
	}
	defer t.Close()
	if err := restart.CheckNotSkipped(ctx, t); err != nil {
		logrole.Warnf(h.Log(), "%v", err)
	}
	if hidden := risk.FindHiddenData(ctx, t, h.Settings()); hidden != nil {
		h.Reporter().Warn(hidden.Err.Error(), hidden.Hint)
	}
	return restart.Reasons(ctx, h, t, joiner.Observation{})
}

// mistakes checks the configuration only for a terminal, and only if the last start of etcd has failed.
func (cmd *statusCmd) mistakes(ctx context.Context) (all []render.Mistake) {
	if _, isTerminal := cmd.term.Terminal(); !isTerminal || cmd.loader.hostConfig == nil || os.Geteuid() != 0 {
		return nil
	}

	t, err := cmd.resolver.etcdUnit(ctx)
	if err != nil {
		return nil
	}
	defer t.Close()
	if t.Manager == nil {
		return nil
	}

	state, err := t.Manager.State(ctx, t.Name)
	hasFailed := state.Active == "failed" || state.Active == "activating" // systemd repeats a failed start
	if err != nil || !hasFailed {
		return nil
	}

	if err := confload.CheckHook(cmd.loader.hostConfig); err != nil {
		return []render.Mistake{{Place: "the line that runs elastic-etcd", Text: advice.Text(err.Error())}}
	}

	for _, f := range configChecker().WrongLines(ctx, cmd.loader.hostConfig) {
		all = append(all, render.Mistake{Place: f.Place, Text: f.Advice()})
	}
	return all
}

// mainPID returns the main process of etcd's unit, or 0 if this user could not inspect it.
func (cmd *statusCmd) mainPID(ctx context.Context) int {
	if cmd.loader.hostConfig == nil || os.Geteuid() != 0 {
		return 0
	}

	t, err := cmd.resolver.etcdUnit(ctx)
	if err != nil {
		return 0
	}
	defer t.Close()
	return int(t.Unit.MainPID)
}
