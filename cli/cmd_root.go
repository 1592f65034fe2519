package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/apply"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/output"
)

// printCmd implements elastic-etcd without a command, which decides how etcd starts and prints etcd's
// configuration.
type printCmd struct {
	*app
	format, requires string
	export           bool
}

// outputFlags returns the flags of the root command that no other command inherits.
func (cmd *printCmd) outputFlags() []cli.Flag {
	return help.Group("Output",
		&cli.StringFlag{Name: "o", Destination: &cmd.format, Value: "env", Local: true,
			Usage: "`env|dropin|flags|json|yaml`: format of etcd's configuration; yaml prints --config-file with the decision merged in"},
		&cli.BoolFlag{Name: "export", Destination: &cmd.export, Sources: cmd.flags.variable("export"), Local: true,
			Usage: "with -o env: begin each line with export"},
		&cli.StringFlag{Name: "requires", Destination: &cmd.requires, Value: "yes", Sources: cmd.flags.variable("requires"), Local: true,
			Usage: "`yes|no`: with -o dropin: make etcd's unit require elastic-etcd.service"},
	)
}

// run decides, changes the membership if needed, and prints the configuration.
func (cmd *printCmd) run(ctx context.Context, _ *cli.Command) error {
	out, err := apply.ParseOutput(cmd.format, cmd.export, cmd.requires, cmd.in.etcdFile, cmd.in.env)
	if err != nil {
		return err
	}
	s, err := confload.Resolve(ctx, cmd.resolver.settingsInput(out.Unit, cmd.in.options), confload.Start)
	if err != nil {
		return err
	}
	if err := out.Check(s); err != nil {
		return err
	}
	h, err := cmd.hosts.open(s)
	if err != nil {
		return err
	}
	defer h.Close()
	if err := cmd.sandbox.confineHost(h, rightsToStart(s)); err != nil {
		return err
	}
	h.CheckConfigWritable = func() error { return cmd.term.CheckReader() }
	return out.Print(ctx, h, func(config []byte) error { return cmd.term.Deliver("the configuration", output.Verbatim(config)) })
}
