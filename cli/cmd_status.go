package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/help"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/render"
	"github.com/sttts/elastic-etcd/joiner"
)

type statusCmd struct {
	*app
	watching, canStop, defects bool
}

func statusCommand(a *app) *cli.Command {
	cmd := &statusCmd{app: a}
	return a.command(&cli.Command{
		Name:      "status",
		Usage:     "print the members, their health, and how many may fail",
		UsageText: "elastic-etcd status [-o text|json] [--watch | --can-stop] [options] " + help.GlobalOptions,
		Description: `It shows the cluster of the data dir, or else the one that -discovery, another source or
-endpoints lead to. It changes no member, and takes a few seconds at most.

EXAMPLES:
   elastic-etcd status
   elastic-etcd status --watch
   elastic-etcd status --can-stop && systemctl reboot

EXIT CODES:
    0   a voter may fail; with --can-stop: the etcd of this host may stop now
    3   no voter may fail, as in every cluster of one or two; with --can-stop: it may not stop
   75   no quorum
   78   the data dir belongs to another cluster, or the cluster denies access

--can-stop is an answer, not a lock. Where several hosts may reboot, use elastic-etcd hold.`,
		Flags: []cli.Flag{
			a.formatFlag(),
			&cli.BoolFlag{Name: "watch", Destination: &cmd.watching, Usage: "look again and again, and show how a change of the members goes on"},
			&cli.BoolFlag{Name: "defects", Destination: &cmd.defects, Usage: "describe the known defects of the etcd that members run"},
			a.unitFlag(),
			a.configFlag(),
			&cli.BoolFlag{Name: "can-stop", Destination: &cmd.canStop, Usage: "exit with 0 only if the etcd of this host may stop and leave a healthy quorum"},
		},
		Action: a.reading(cmd.run),
	})
}

// statusFormat prints the status at a time.
type statusFormat func(w io.Writer, s joiner.Status, now time.Time) error

func (cmd *statusCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	text := render.StatusText
	if cmd.defects {
		text = render.StatusWithDefects
	}
	show, known := map[string]statusFormat{"text": text, "json": render.StatusJSON}[cmd.common.format]
	if !known {
		return exit.Usagef("-o=%s is not text or json", cmd.common.format)
	}
	w, err := cmd.openToLook(ctx, cmd.canStop) // the members that the data knows confirm that answer
	if err != nil {
		return err
	}
	defer w.Close()
	needs := rightsToLook(cmd.options, w.Settings, cmd.env)
	if cmd.watching {
		needs = rightsToWatch()
	}
	if err := cmd.confineHost(w, needs); err != nil {
		return err
	}
	ends := host.ExitIfFragile
	if cmd.canStop {
		ends = host.ExitUnlessCanStop
	}
	if cmd.watching {
		return cmd.watch(ctx, w, show, ends)
	}
	return cmd.once(ctx, w, show, ends)
}

func (cmd *statusCmd) once(ctx context.Context, w *host.Host, show statusFormat, ends func(joiner.Status) error) error {
	s, o, err := host.AwaitStatus(ctx, w.Settings.Policy, w.Observe)
	if err != nil {
		return exit.Refused(err)
	}
	if host.KnownStatus(w.Settings.Policy, o, s).Voters > 0 && !host.WaitingCannotHelp(w.Settings.Policy, o, s) { // a cluster was found
		if err := cmd.print(s, show); err != nil {
			return exit.Unexpected(err)
		}
	}
	end := host.StatusExit(w.Settings.Policy, o, s, ends)
	if f := (*exit.Error)(nil); w.Reporter.Configured && errors.As(end, &f) && f.Err != nil {
		f.Err = errors.New(environ.InFile(f.Err.Error(), f.HintFlags))
	}
	return end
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

// watch shows the status until a signal ends it.
func (cmd *statusCmd) watch(ctx context.Context, w *host.Host, show statusFormat, ends func(joiner.Status) error) error {
	p := &w.Settings.Policy
	if p.DeadAfter = joiner.Duration(cmd.options.DeadAfter); p.DeadAfter <= 0 {
		return exit.Usagef("-dead-after=%s must be longer than zero", p.DeadAfter).About("dead-after")
	}
	scr := render.NewScreen(cmd.stdout, cmd.env)
	if _, terminal := render.TerminalSize(cmd.stderr); terminal && cmd.logOptions.Dir == "" {
		w.Reporter.Log.SetOutput(io.Discard) // the log would be in the middle of the screen
	}
	return host.Watch(ctx, *p, w.Observe, ends, func(s joiner.Status, end error) error {
		if cmd.common.format == "json" {
			return cmd.print(s, show)
		}
		return scr.Draw(render.FrameOf(*p, s, end, time.Now()))
	})
}
