package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/disaster"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/ops/clustersize"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/ports"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/ops/tokenstate"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

type statusCmd struct {
	*app
	watching, canStop, defects bool
	ownRestartReasons          []string // the reasons why this host's etcd needs a restart
}

func statusCommand(a *app) *cli.Command {
	cmd := &statusCmd{app: a}
	return a.command(&cli.Command{
		Name:      "status",
		Usage:     "show the members, their health, and how many failures the cluster tolerates",
		UsageText: "elastic-etcd status [-o text|json] [--watch | --can-stop] [options] " + help.GlobalOptions,
		Description: `On a member, this shows the cluster that the data directory belongs to. On any other machine,
say where the cluster is: with --hosts and --secret-file, with --endpoints, or with another
discovery source such as --discovery. It changes no member, and takes a few seconds at most.

--can-stop only answers a question, and does not take a lock. If several hosts might reboot at
the same time, use elastic-etcd hold.

EXAMPLES:
   elastic-etcd status
   elastic-etcd status --watch
   elastic-etcd status --can-stop && systemctl reboot

EXIT STATUS:
    0   the cluster tolerates the failure of a voter (--can-stop: this host's etcd can stop now)
    3   one more failed voter would cost the quorum, which is always so with one or two voters
        (--can-stop: this host's etcd must not stop now)
    6   this host has no etcd data and no discovery source
   75   there is no quorum
   78   the data directory belongs to another cluster, or the cluster denies access`,
		Flags: []cli.Flag{
			a.formatFlag(),
			&cli.BoolFlag{Name: "watch", Destination: &cmd.watching, Usage: "refresh continuously, and show the progress of a membership change"},
			&cli.BoolFlag{Name: "defects", Destination: &cmd.defects, Usage: "describe the known defects of the etcd versions that the members run"},
			a.unitFlag(),
			a.configFlag(),
			&cli.BoolFlag{Name: "can-stop", Destination: &cmd.canStop, Usage: "exit with status 0 only if a healthy quorum would remain without this host's etcd"},
		},
		Action: a.withReadableConfig(withoutArguments(cmd.run)),
	})
}

// statusFormat prints a status in one of the formats of -o.
type statusFormat func(w io.Writer, s joiner.Status, now time.Time) error

func (cmd *statusCmd) run(ctx context.Context, _ *cli.Command) error {
	text := render.StatusText
	if cmd.defects {
		text = render.StatusWithDefects
	}
	show, known := map[string]statusFormat{"text": text, "json": render.StatusJSON}[cmd.common.format]
	if !known {
		return exit.Usagef("-o=%s is not text or json", cmd.common.format)
	}
	h, err := cmd.openReadOnly(ctx, cmd.canStop) // --can-stop asks the members that the data dir lists
	if err != nil {
		return err
	}
	defer h.Close()
	if !cmd.watching && !cmd.canStop {
		cmd.ownRestartReasons = cmd.restartReasons(ctx, h) // before the sandbox hides the files of the unit
	}
	needs := rightsToInspect(cmd.options, h.Settings, cmd.env)
	if host.AuthDueFile(h.Settings).Pending() {
		needs.Reads = append(needs.Reads, string(host.AuthDueFile(h.Settings)))
	}
	if cmd.watching {
		needs = rightsToReadAll()
	}
	if err := cmd.confineHost(h, needs); err != nil {
		return err
	}
	exitFor := host.ExitIfFragile
	if cmd.canStop {
		exitFor = host.ExitUnlessCanStop
	}
	if cmd.watching {
		return cmd.watch(ctx, h, show, exitFor)
	}
	return cmd.printOnce(ctx, h, show, exitFor)
}

func (cmd *statusCmd) printOnce(ctx context.Context, h *host.Host, show statusFormat, exitFor func(joiner.Status) error) error {
	s, o, err := host.AwaitStatus(ctx, h.Settings.Policy, h.Observe)
	if err != nil {
		return exit.Refused(err)
	}
	if host.KnownStatus(h.Settings.Policy, o, s).Voters > 0 && !host.WaitingCannotHelp(h.Settings.Policy, o, s) { // a cluster was found
		s.Cluster.Members = h.API.WithQuotas(ctx, s.Cluster.Members)
		s.Auth, s.FileSizes = admin.Of(h).AuthState(ctx, o), clustersize.FileSizes(ctx, h.API.Store(s.Cluster.ID), s.Cluster)
		if warning := render.LoginsWarning(admin.KeptLogins(ctx, h.Client, h.Settings.EtcdConf, s)); warning != "" {
			h.Reporter.Log.Warn(warning)
		}
		if !cmd.canStop { // skip the slow checks: scripts run --can-stop in a loop
			ports.WarnOfOpenPorts(ctx, h.Reporter.Log, h.Settings, o)
			for _, r := range append(risk.OfGateways(s, ports.DeadGateways(ctx, h.Prober(), h.API, s)), risk.OfUploads(s, snapshots.FailedUploads(ctx, h.API.Store(s.Cluster.ID), s))...) {
				h.Reporter.Log.Warn(logging.WithHint(format.Printable(r.Text), r.Remedy))
			}
			s.Token = tokenstate.FindProblem(ctx, h.Sources.Founding, h.Settings.Policy, o)
			s.Restarts = restart.PendingRestartReasons(ctx, h, s, cmd.ownRestartReasons)
		}
		secrets := cmd.querySecrets(ctx, h, s)
		secrets.Rollout = rolloutexec.InProgress(ctx, h, s)
		if err := cmd.print(s, cmd.withSecrets(show, secrets)); err != nil {
			return exit.Unexpected(err)
		}
	}
	return h.Reporter.WithHintsInFile(disaster.ExplainRestore(ctx, h, o, tokenstate.ExplainAbsence(ctx, h.BucketToken(), h.Settings.Policy, o, host.StatusExit(h.Settings.Policy, o, s, exitFor))))
}

func (cmd *statusCmd) print(s joiner.Status, show statusFormat) error {
	var b bytes.Buffer
	if err := show(&b, s, time.Now()); err != nil {
		return fmt.Errorf("print the status: %w", err)
	}
	if _, err := cmd.stdout.Write(b.Bytes()); err != nil {
		return fmt.Errorf("write the status: %w", err)
	}
	return nil
}

// watch refreshes the status until a signal interrupts it.
func (cmd *statusCmd) watch(ctx context.Context, h *host.Host, show statusFormat, exitFor func(joiner.Status) error) error {
	p := &h.Settings.Policy
	if p.DeadAfter = joiner.Duration(cmd.options.DeadAfter); p.DeadAfter <= 0 {
		return exit.Usagef("--dead-after=%s must be longer than zero", p.DeadAfter).About("dead-after")
	}
	scr := render.NewScreen(cmd.stdout, cmd.env)
	if _, terminal := render.TerminalSize(cmd.stderr); terminal && cmd.logOptions.Dir == "" {
		h.Reporter.Log.SetOutput(io.Discard) // log lines would garble the screen
	}
	return host.Watch(ctx, *p, h.Observe, exitFor, func(s joiner.Status, result error) error {
		if cmd.common.format == "json" {
			return cmd.print(s, show)
		}
		return scr.Draw(render.FrameOf(*p, s, result, time.Now()))
	})
}

// querySecrets asks the members which secrets they trust and which one they sign with. If this host has no
// secret, it sends no requests.
func (cmd *statusCmd) querySecrets(ctx context.Context, h *host.Host, status joiner.Status) (found render.Secrets) {
	if h.Settings.CAs == nil {
		return found
	}
	members, dropped := h.Secrets().Ask(ctx, status)
	h.Secrets().IgnoreDropped(dropped)
	found.Members = members
	s := h.Settings
	if found.Progress = rotation.ProgressOf(s.CAs.IDs(), found.Members); found.Progress == nil {
		return found
	}
	at := rotation.HostSetup{InGroup: s.Policy.Group, Secrets: s.CAs.IDs()}
	if cmd.hostConfig == nil {
		at.Flags = " --secret-file=" + format.ShellWord(cmd.options.Fleet.SecretFile)
	} else if s.Policy.Unit != "" {
		at.Unit = format.ShellWord(s.Policy.Unit)
	}
	for _, file := range s.OwnCAFiles {
		at.CAFiles = append(at.CAFiles, format.ShellWord(file))
	}
	found.Advice = found.Progress.Advise(at)
	return found
}

// withSecrets returns a format that prints the state of the secrets along with the status.
func (cmd *statusCmd) withSecrets(show statusFormat, secrets render.Secrets) statusFormat {
	if cmd.common.format == "json" {
		return secrets.StatusJSON
	}
	return func(w io.Writer, s joiner.Status, now time.Time) error {
		return errors.Join(show(w, s, now), render.RolloutText(w, secrets.Rollout, s), secrets.WriteText(w))
	}
}
