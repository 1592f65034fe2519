package cli

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/secretrotate"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

type secretCmd struct {
	*app
	rotate secretrotate.Command
}

func secretCommand(a *app) *cli.Command {
	cmd := &secretCmd{app: a}
	return &cli.Command{
		Name:      "secret",
		Usage:     "create and rotate a cluster's secret",
		UsageText: "elastic-etcd secret COMMAND",
		Description: `The secret is the one file that all hosts of a cluster share. The certificate authority (CA) and
the hosts' credentials are derived from it.

EXAMPLE:
   elastic-etcd secret new >etcd.secret`,
		Action: needsCommand,
		Commands: append([]*cli.Command{{
			Name:      "new",
			Usage:     "print a new secret",
			UsageText: "elastic-etcd secret new",
			Description: `Use a separate secret for each cluster. Anyone who can read the secret has full control of that
cluster. If standard output is a file, its permissions are changed so that only its owner can
read it.

EXAMPLE:
   elastic-etcd secret new >etcd.secret`,
			Action: withoutArguments(cmd.newSecret),
		}}, cmd.rotationCommands()...),
	}
}

func (cmd *secretCmd) newSecret(_ context.Context, _ *cli.Command) error {
	separator := secretrotate.PrepareOutput(cmd.term.Out)
	return cmd.term.Deliver("the secret", output.Verbatim(separator+secret.New().Reveal()+"\n"))
}

func (cmd *secretCmd) rotateCommand() *cli.Command {
	return &cli.Command{
		Name:      "rotate",
		Usage:     "switch all hosts from the old secret to a new one",
		UsageText: "elastic-etcd secret rotate [--clients-have WHAT] [--dry-run] [options] " + help.GlobalOptions,
		Description: `First append a new secret to the secret file on every host. Then run this command on any one
member. It works in three steps. First, it restarts the members one at a time, so that they
trust both secrets. Second, it makes them sign with the new secret. Third, it removes the old
secret from the files, and restarts the members again.

Before the second and the third step, it pauses and prints which files the applications need. On
a terminal, it asks whether they have them. Otherwise it exits, and you confirm by running it
again with --clients-have. After any interruption, run the same command again to continue.

A secret that only signs (--signing-secret-file) is rotated without a restart or a pause.

EXAMPLES:
   elastic-etcd secret rotate
   elastic-etcd secret rotate --clients-have=both-cas

EXIT STATUS:
    0   the rotation is complete
   75   a member is down, a host does not respond, or the command was interrupted
   78   the applications need new files, a host cannot perform a step, or no rotation has begun`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "clients-have", Destination: &cmd.rotate.ClientsHave,
				Usage: "confirm the next step by stating `what` every application now has: both-cas or new-certificates"},
			&cli.BoolFlag{Name: "yes", Destination: &cmd.rotate.Yes,
				Usage: "accept the outage that a restart causes in a cluster of one or two voters; this does not replace --clients-have"},
			ignorePatroniFlag(&cmd.rotate.IgnorePatroni),
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.rotate.DryRun, Usage: "only print the remaining steps, and change nothing"},
			cmd.flags.format(), cmd.flags.unit(), cmd.flags.config(),
		},
		Action: cmd.loader.withWholeConfig(cmd.term.cancelOnHangup(withoutArguments(cmd.runRotation))),
	}
}

func (cmd *secretCmd) runRotation(ctx context.Context, _ *cli.Command) error {
	run := &cmd.rotate
	run.File = cmd.in.options.Fleet.SecretPath()
	run.Printer = cmd.term.Printer
	if err := run.Check(); err != nil {
		return err
	}
	if !cmd.term.IsJSON() && cmd.term.isInteractive() {
		run.Ask = cmd.term.askAbout
	}
	return cmd.hosts.withOwnMember(ctx, cmd.in.options.WithoutDeadAfter(), func(h *host.Host, t *etcdunit.Target) error {
		return run.Run(ctx, h, t, func() map[rollout.Verb]rolloutexec.Handler { return cmd.hosts.rolloutHandlers(h, t) })
	})
}

// rotationCommands returns the subcommands of secret that are used in a rotation.
func (cmd *secretCmd) rotationCommands() []*cli.Command {
	return []*cli.Command{
		cmd.rotateCommand(),
		{
			Name:      "ca",
			Usage:     "print the CA certificate of each secret in the secret file",
			UsageText: "elastic-etcd secret ca " + help.GlobalOptions,
			Description: `The certificates are public. They are printed in the order of the secret file, each after a
comment line with the ID of its secret.

EXAMPLE:
   elastic-etcd secret ca --secret-file etcd.secret >ca.pem`,
			Flags:  []cli.Flag{cmd.flags.hookedUnit(), cmd.flags.config()},
			Action: cmd.loader.withReadableConfig(withoutArguments(cmd.printCAs)),
		},
		{
			Name:      "prefer",
			Usage:     "move a secret to the top of the secret file",
			UsageText: "elastic-etcd secret prefer ID " + help.GlobalOptions,
			Description: `Performs the second step of elastic-etcd secret rotate manually, on this host only. A host signs
its certificates with the first secret in its --secret-file, once every member accepts that
secret. Comments in the file are not preserved.

EXAMPLE:
   elastic-etcd secret prefer c93b41f2`,
			Flags:  []cli.Flag{cmd.flags.hookedUnit(), cmd.flags.config()},
			Action: cmd.loader.withWholeConfig(cmd.editSecrets(secret.CAs.Preferring)),
		},
		{
			Name:      "drop",
			Usage:     "remove the second secret from the secret file",
			UsageText: "elastic-etcd secret drop ID " + help.GlobalOptions,
			Description: `Performs the third step of elastic-etcd secret rotate manually, on this host only: it removes
the secret from --secret-file. etcd continues to trust the removed secret until it is restarted.
Comments in the file are not preserved.

EXAMPLE:
   elastic-etcd secret drop 5e1c07aa`,
			Flags:  []cli.Flag{cmd.flags.hookedUnit(), cmd.flags.config()},
			Action: cmd.loader.withWholeConfig(cmd.editSecrets(secret.CAs.Without)),
		},
		cmd.editCommand(),
	}
}

// secretFile returns the file that --secret-file names, with the directory that has this host's record of dropped secrets.
func (cmd *secretCmd) secretFile() secretrotate.File {
	dir := cmd.in.options.Fleet.TLSDir
	switch {
	case dir != "":
	case cmd.loader.hostConfig != nil:
		dir = statedir.CertsDir(cmd.loader.hostConfig.Root, cmd.loader.hostConfig.Unit)
	case cmd.in.options.Given.DataDir:
		dir = filepath.Clean(cmd.in.options.DataDir) + ".tls"
	}
	return secretrotate.File{Path: cmd.in.options.Fleet.SecretPath(), Certs: membercerts.Dir(dir), Stderr: cmd.term.stderr}
}

func (cmd *secretCmd) printCAs(_ context.Context, _ *cli.Command) error {
	text, err := cmd.secretFile().Certificates()
	if err != nil {
		return err
	}
	return cmd.term.Deliver("the CAs", output.Verbatim(text))
}

// editSecrets returns an action that rewrites the secret file.
func (cmd *secretCmd) editSecrets(edit func(all secret.CAs, id string) (secret.CAs, error)) cli.ActionFunc {
	return func(_ context.Context, c *cli.Command) error {
		id, file := c.Args().First(), cmd.secretFile()
		if c.Args().Len() != 1 || !secret.IsID(id) { // do not print the argument: it may be the secret itself
			return exit.Usagef("pass the ID of a secret: the eight characters that elastic-etcd status and elastic-etcd secret ca show")
		}
		after, err := file.Rewrite(edit, id)
		if err != nil {
			return err
		}
		return cmd.term.Deliver("the result", output.Paragraphs(fmt.Sprintf("%s has the secret %s\n", file.Path, after)))
	}
}

// editCommand is the hidden command that elastic-etcd-secret@.service runs. It reports a failure
// in the unit's status text, where maintain reads it.
func (cmd *secretCmd) editCommand() *cli.Command {
	edit := cmd.loader.withWholeConfig(cmd.editSecretFile)
	return &cli.Command{
		Name:   "edit",
		Hidden: true,
		Description: `EXAMPLE:
   elastic-etcd secret edit check-5e1c07aa`,
		Flags: []cli.Flag{cmd.flags.hookedUnit(), cmd.flags.config()},
		Action: func(ctx context.Context, c *cli.Command) error {
			err := edit(ctx, c)
			if err != nil {
				logging.Notify("STATUS=" + format.Printable(format.OneLine(err)))
			}
			return err
		},
	}
}

func (cmd *secretCmd) editSecretFile(_ context.Context, c *cli.Command) error {
	edit, err := secretrotate.ParseEdit(c.Args().First())
	if err != nil {
		return exit.Usagef("%w", err)
	}
	if cmd.in.options.Fleet.SecretPath() == "" {
		return exit.Usagef("this host's configuration does not set a secret file")
	}
	if err := edit.Apply(cmd.in.options.Fleet.SecretPath()); err != nil {
		return exit.Refused(err)
	}
	return nil
}
