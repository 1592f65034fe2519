package cli

import (
	"context"
	"os"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

type generatorCmd struct {
	*app
	root, binary string
	onlyHooks    bool
}

func generatorCommand(a *app) *cli.Command {
	cmd := &generatorCmd{app: a}
	return &cli.Command{
		Name:      "generator",
		Usage:     "write a drop-in for etcd's unit (systemd runs this at boot and on reload)",
		UsageText: "elastic-etcd generator [--root DIR] NORMAL [EARLY LATE]",
		Description: `Reads elastic-etcd.conf and elastic-etcd.conf.d/*.conf in /etc/elastic-etcd, /run/elastic-etcd
and /usr/lib/elastic-etcd, and elastic_etcd.FLAG=VALUE on the kernel command line. It then
writes a drop-in for etcd's unit to the directory NORMAL. If the host has no configuration, it
writes only for the units that have a hook. Messages go to the kernel log.

EXAMPLE, to see what it writes:
   mkdir /tmp/units && elastic-etcd generator /tmp/units && ls -R /tmp/units`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "root", Destination: &cmd.root, Usage: "read the configuration below this `directory` instead of /"},
			&cli.StringFlag{Name: "binary", Destination: &cmd.binary, Usage: "executable `file` of elastic-etcd that the unit runs (default: the running executable)"},
			&cli.BoolFlag{Name: "only-hooks", Destination: &cmd.onlyHooks, Hidden: true}, // see confwrite.HookGenerator
		},
		Action: cmd.run,
	}
}

func (cmd *generatorCmd) run(_ context.Context, c *cli.Command) error {
	if n := c.Args().Len(); n != 1 && n != 3 {
		return exit.Usagef("elastic-etcd generator takes one or three directories, not %d", n)
	}

	binary := cmd.binary
	if binary == "" {
		var err error
		if binary, err = os.Executable(); err != nil {
			return exit.Unexpected(err)
		}
	}

	generate := generator.Generate
	if cmd.onlyHooks {
		generate = generator.GenerateForHooks
	}

	host := generator.Host{Root: cmd.root, Binary: binary, Environ: cmd.in.env}
	if err := generate(host, c.Args().First(), c.Args().Tail()...); err != nil {
		generator.LogToKernel(err)
		return exit.Unexpected(err)
	}

	return nil
}
