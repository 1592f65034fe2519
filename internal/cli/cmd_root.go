package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/command/apply"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
)

// printCmd implements elastic-etcd without a command, which decides how etcd starts and prints etcd's
// configuration.
type printCmd struct {
	*app
	format string
}

// outputFlags returns the flags of the root command that no other command inherits.
func (cmd *printCmd) outputFlags() []cli.Flag {
	format := &cli.StringFlag{
		Name:        "o",
		Destination: &cmd.format,
		Value:       "env",
		Local:       true,
		Category:    string(settings.OutputSection),
		Usage:       "`env|dropin|flags|json|yaml`: format of etcd's configuration; yaml prints --config-file with the decision merged in",
	}
	return append([]cli.Flag{format}, cmd.flags.global(settings.OutputSection)...)
}

// run decides, changes the membership if needed, and prints the configuration.
func (cmd *printCmd) run(ctx context.Context, _ *cli.Command) error {
	o := cmd.in.options
	out, err := apply.ParseOutput(cmd.format, o.Export, o.Requires, o.EtcdFile, cmd.in.env)
	if err != nil {
		return err
	}

	if cmd.in.printsRequirement() {
		cmd.requirement.PrintEarly(ctx)
	}

	out.Printer, out.Requirement = cmd.term.Printer, cmd.requirement
	_, err = runStart(ctx, func() (*host.Host, error) { return cmd.openHost(ctx, out) }, out)
	return err
}

// openHost opens the host with the settings of this start.
func (cmd *printCmd) openHost(ctx context.Context, out apply.Output) (*host.Host, error) {
	in := cmd.resolver.settingsInput(out.Unit, cmd.in.options)
	s, err := confload.Resolve(ctx, in, confload.Start)
	if err != nil {
		return nil, err
	}

	s.StartWarnings = s.Ignored
	s.LastStart = apply.LastPrintedStart(s, generator.OwnUnit())
	if err := out.Check(s); err != nil {
		for _, warning := range s.Ignored { // the refusal says to unset a variable, and these say what takes its place
			cmd.term.log.Warn(warning)
		}
		return nil, err
	}
	return cmd.hosts.openToStart(s, new(rightsToStart(s)))
}
