package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/help"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// printCmd is elastic-etcd without a command.
type printCmd struct {
	*app
	format, requires string
	export           bool
}

// flags returns the flags of the root command that no other command inherits.
func (cmd *printCmd) flags() []cli.Flag {
	return help.Group("Output",
		&cli.StringFlag{Name: "o", Destination: &cmd.format, Value: "env", Usage: "`env|dropin|flags|json`: output format", Local: true},
		&cli.BoolFlag{Name: "export", Destination: &cmd.export, Usage: "with -o env: put export before each line", Sources: cmd.variable("export"), Local: true},
		&cli.StringFlag{Name: "requires", Destination: &cmd.requires, Value: "yes", Usage: "`yes|no`: with -o dropin: require elastic-etcd.service", Sources: cmd.variable("requires"), Local: true},
	)
}

// run decides, changes the membership if needed, and prints the configuration.
func (cmd *printCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	out, err := cmd.output()
	if err != nil {
		return err
	}
	s, err := settings.Read(cmd.options, cmd.env, cmd.hostRoot)
	if err != nil {
		return err
	}
	if err := cmd.checkOutput(out, s); err != nil {
		return err
	}
	h, err := cmd.open(s)
	if err != nil {
		return err
	}
	defer h.Close()
	if err := cmd.confineHost(h, rightsToStart(s)); err != nil {
		return err
	}
	h.Deliverable = func() error { return checkReader(cmd.stdout) }
	return cmd.print(ctx, h, out)
}

func (cmd *printCmd) print(ctx context.Context, h *host.Host, out output) error {
	plan, err := h.Start(ctx)
	if err != nil {
		return err
	}
	if plan.Step != joiner.StepEmit {
		return h.Finish(plan)
	}
	artefact, err := unitfile.Render(out.format, *plan.Config, out.options)
	if err != nil {
		return exit.Refused(err)
	}
	if err := cmd.deliver("the configuration", artefact); err != nil {
		return err
	}
	h.Settle(ctx, plan)
	return h.Finish(plan)
}

// output is the format of the configuration.
type output struct {
	format  unitfile.Format
	options unitfile.Options
}

func (cmd *printCmd) output() (output, error) {
	format, err := unitfile.ParseFormat(cmd.format)
	if err != nil {
		return output{}, exit.Usagef("-o: %w", err)
	}
	requires := cmd.requires
	if requires != "yes" && requires != "no" {
		return output{}, exit.Usagef("-requires=%s is not yes or no", requires)
	}
	return output{format, unitfile.Options{Export: cmd.export, Requires: requires == "yes"}}, nil
}

// checkOutput fails before anything is changed if the configuration could not be printed, or if the
// environment would override it.
func (cmd *printCmd) checkOutput(out output, s settings.Settings) error {
	if _, err := unitfile.Render(out.format, s.FounderConfig(), out.options); err != nil {
		return exit.With(exit.CodeUsage, err)
	}
	if err := unitfile.Conflicts(out.format, cmd.env, s.FounderConfig()); err != nil {
		return exit.Refused(err)
	}
	return nil
}
