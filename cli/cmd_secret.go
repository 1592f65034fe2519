package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/secretrotate"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

func secretCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "secret",
		Usage:     "create and rotate a cluster's secret",
		UsageText: "elastic-etcd secret COMMAND",
		Description: `The secret is the one file that all hosts of a cluster share. The certificate authority (CA) and
the hosts' credentials are derived from it.

EXAMPLE:
   elastic-etcd secret new >etcd.secret`,
		Action: needsCommand,
		Commands: append([]*cli.Command{a.command(&cli.Command{
			Name:      "new",
			Usage:     "print a new secret",
			UsageText: "elastic-etcd secret new",
			Description: `Use a separate secret for each cluster. Anyone who can read the secret has full control of that
cluster. If standard output is a file, its permissions are changed so that only its owner can
read it.

EXAMPLE:
   elastic-etcd secret new >etcd.secret`,
			Action: withoutArguments(a.newSecret),
		})}, rotationCommands(a)...),
	})
}

func (a *app) newSecret(_ context.Context, _ *cli.Command) error {
	line := secret.New().Reveal() + "\n"
	if f, is := a.stdout.(*os.File); is {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			_ = f.Chmod(info.Mode() & 0o700) // if this fails, the first command that uses the file complains about its permissions
			if !endsWithNewline(f, info.Size()) {
				line = "\n" + line
			}
		}
	}
	return a.deliver("the secret", []byte(line))
}

// endsWithNewline reports whether text that is appended to f would begin on a new line. The shell has
// opened the file only for writing, so the file is reopened for reading. If that fails, the result is
// false, because an extra empty line does no harm.
func endsWithNewline(f *os.File, size int64) bool {
	if size == 0 {
		return true
	}
	readable, err := os.Open(fmt.Sprintf("/proc/self/fd/%d", f.Fd()))
	if err != nil {
		return false
	}
	defer readable.Close()
	var last [1]byte
	_, err = readable.ReadAt(last[:], size-1)
	return err == nil && last[0] == '\n'
}

const rotateTitle = "secret rotate"

type rotateCmd struct {
	*app
	clientsHave                string
	dryRun, yes, ignorePatroni bool
}

func secretRotateCommand(a *app) *cli.Command {
	cmd := &rotateCmd{app: a}
	return a.command(&cli.Command{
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

EXAMPLES:
   elastic-etcd secret rotate
   elastic-etcd secret rotate --clients-have=both-cas

EXIT STATUS:
    0   the rotation is complete
   75   a member is down, a host does not respond, or the command was interrupted
   78   the applications need new files, a host cannot perform a step, or no rotation has begun`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "clients-have", Destination: &cmd.clientsHave, Usage: "confirm the next step by stating `what` every application now has: both-cas or new-certificates"},
			&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Usage: "accept the outage that a restart causes in a cluster of one or two voters; this does not replace --clients-have"},
			ignorePatroniFlag(&cmd.ignorePatroni),
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.dryRun, Usage: "only print the remaining steps, and change nothing"},
			a.formatFlag(), a.unitFlag(), a.configFlag(),
		},
		Action: a.withWholeConfig(a.cancelOnHangup(withoutArguments(cmd.run))),
	})
}

func (cmd *rotateCmd) run(ctx context.Context, _ *cli.Command) error {
	switch rotation.Confirmation(cmd.clientsHave) {
	case "", rotation.BothCAs, rotation.NewCertificates:
	default:
		return exit.Usagef("--clients-have=%q is not %s or %s", cmd.clientsHave, rotation.BothCAs, rotation.NewCertificates)
	}
	if cmd.options.Fleet.SecretFile == "" {
		return exit.Refused(errors.New("this host has no secret to rotate: run this as root on a member of a cluster that has one"))
	}
	return cmd.withOwnMember(ctx, cmd.options.WithoutDeadAfter(), func(h *host.Host, t *etcdunit.Target) error { return cmd.rotate(ctx, h, t) })
}

func (cmd *rotateCmd) rotate(ctx context.Context, h *host.Host, t *etcdunit.Target) (err error) {
	cluster := &secretrotate.Cluster{Host: h, File: cmd.options.Fleet.SecretFile}
	cluster.Result = rolloutexec.Result{Command: rotateTitle, DryRun: cmd.dryRun, Orders: []rolloutexec.Outcome{}}
	cluster.Begin = func(ctx context.Context, first rollout.Task) (*rolloutexec.Session, error) {
		s, err := rolloutexec.Begin(ctx, h, rolloutexec.Options{Title: rotateTitle, DryRun: cmd.dryRun, Yes: cmd.yes, IgnorePatroni: cmd.ignorePatroni, OwnHandler: cmd.rolloutHandlers(h, t)[first.Verb]})
		if err == nil {
			restart.WarnOfAllDependents(ctx, h, t, s.Status())
		}
		return s, err
	}
	w := secretrotate.Rotator{World: cluster, File: cluster.File, Command: cmd.commandToContinue(), DryRun: cmd.dryRun, Confirmed: rotation.Confirmation(cmd.clientsHave)}
	w.Announce = func(title string) { h.Reporter.Log.Info(title) }
	if w.Applications, err = cluster.Applications(ctx); err != nil {
		return err
	}
	if cmd.common.format != "json" && cmd.isOnTerminal() {
		w.Ask = func(ctx context.Context, q secretrotate.Question) bool {
			// The user may take hours to answer. Finish the rolling operation first, so that the hosts
			// can do their maintenance and take part in other rolling operations in the meantime.
			cluster.End(ctx, nil)
			return cmd.askYesNo(ctx, q.String()+"Does every application have these files? [y/N] ")
		}
	}
	result, failed := w.Run(ctx)
	if result.Finished && !cmd.dryRun {
		cluster.RecordDropped(ctx)
	}
	if err := cmd.write(cluster.End(ctx, failed), result); err != nil {
		return cmp.Or[error](failed, exit.Unexpected(fmt.Errorf("write the report: %w", err)))
	}
	return failed
}

// commandToContinue returns the command line that continues the rotation, with the confirmation
// flags of this run.
func (cmd *rotateCmd) commandToContinue() string {
	line := "elastic-etcd " + rotateTitle
	if cmd.yes {
		line += " --yes"
	}
	if cmd.ignorePatroni {
		line += " --ignore-patroni"
	}
	return line
}

func (cmd *rotateCmd) write(rollouts rolloutexec.Result, result secretrotate.Result) error {
	if cmd.common.format == "json" {
		return format.WriteJSON(cmd.stdout, struct {
			rolloutexec.Result
			Rotation secretrotate.Result `json:"rotation"`
		}{rollouts, result})
	}
	if err := rollouts.Write(cmd.stdout, false); err != nil {
		return err
	}
	_, err := io.WriteString(cmd.stdout, result.Text(cmd.dryRun))
	return err
}

// rotationCommands returns the subcommands of secret that are used in a rotation.
func rotationCommands(a *app) []*cli.Command {
	return []*cli.Command{
		secretRotateCommand(a),
		a.command(&cli.Command{
			Name:      "ca",
			Usage:     "print the CA certificate of each secret in the secret file",
			UsageText: "elastic-etcd secret ca " + help.GlobalOptions,
			Description: `The certificates are public. They are printed in the order of the secret file, each after a
comment line with the ID of its secret.

EXAMPLE:
   elastic-etcd secret ca --secret-file etcd.secret >ca.pem`,
			Flags:  []cli.Flag{a.configFlag()},
			Action: a.withReadableConfig(withoutArguments(a.printCAs)),
		}),
		a.command(&cli.Command{
			Name:      "prefer",
			Usage:     "move a secret to the top of the secret file",
			UsageText: "elastic-etcd secret prefer ID " + help.GlobalOptions,
			Description: `Performs the second step of elastic-etcd secret rotate manually, on this host only. A host signs
its certificates with the first secret in its --secret-file, once every member accepts that
secret. Comments in the file are not preserved.

EXAMPLE:
   elastic-etcd secret prefer c93b41f2`,
			Flags:  []cli.Flag{a.configFlag()},
			Action: a.withWholeConfig(a.editSecrets(secret.CAs.Preferring)),
		}),
		a.command(&cli.Command{
			Name:      "drop",
			Usage:     "remove the second secret from the secret file",
			UsageText: "elastic-etcd secret drop ID " + help.GlobalOptions,
			Description: `Performs the third step of elastic-etcd secret rotate manually, on this host only: it removes
the secret from --secret-file. etcd continues to trust the removed secret until it is restarted.
Comments in the file are not preserved.

EXAMPLE:
   elastic-etcd secret drop 5e1c07aa`,
			Flags:  []cli.Flag{a.configFlag()},
			Action: a.withWholeConfig(a.editSecrets(secret.CAs.Without)),
		}),
		secretEditCommand(a),
	}
}

func (a *app) readSecrets() (secret.CAs, error) {
	if a.options.Fleet.SecretFile == "" {
		return nil, exit.Usagef("no secret was given: pass --secret-file=FILE").About("secret-file")
	}
	cas, err := secret.ReadFile(a.options.Fleet.SecretFile)
	if err != nil {
		return nil, exit.Usagef("--secret-file: %w", err).About("secret-file")
	}
	return cas, nil
}

// withoutDropped omits a secret that, according to this host's record, the cluster has dropped in a
// rotation. The secret is kept if the file contains no other.
func (a *app) withoutDropped(cas secret.CAs) secret.CAs {
	dir := a.options.Fleet.TLSDir
	switch {
	case dir != "":
	case a.hostConfig != nil:
		dir = statedir.CertsDir(a.hostConfig.Root, a.hostConfig.Unit)
	case a.options.Given.DataDir:
		dir = filepath.Clean(a.options.DataDir) + ".tls"
	}
	dropped := membercerts.Dir(dir).Dropped()
	warning := rotation.IgnoredLine(a.options.Fleet.SecretFile, cas, dropped)
	if warning == "" {
		return cas
	}
	a.printMessage("warning: " + warning)
	return cas.Except(dropped)
}

func (a *app) printCAs(_ context.Context, _ *cli.Command) error {
	cas, err := a.readSecrets()
	if err != nil {
		return err
	}
	var text []byte
	for _, ca := range a.withoutDropped(cas) { // the leading newline allows appending to a file that lacks a final one
		text = fmt.Appendf(text, "\n# the CA of the secret %s\n%s", ca.ID, secret.CertificatePEM(ca.Cert))
	}
	return a.deliver("the CAs", text)
}

// editSecrets returns an action that rewrites the secret file.
func (a *app) editSecrets(edit func(all secret.CAs, id string) (secret.CAs, error)) cli.ActionFunc {
	return func(_ context.Context, c *cli.Command) error {
		id, file := c.Args().First(), a.options.Fleet.SecretFile
		if c.Args().Len() != 1 || !secret.IsID(id) { // do not print the argument: it may be the secret itself
			return exit.Usagef("pass the ID of a secret: the eight characters that elastic-etcd status and elastic-etcd secret ca show")
		}
		before, err := a.readSecrets()
		if err != nil {
			return err
		}
		inUse := a.withoutDropped(before)
		after, err := edit(inUse, id)
		if err != nil && inUse.ByID(id) == nil && before.ByID(id) != nil {
			err = fmt.Errorf("the cluster has dropped the secret %s, and will never sign with it again", id)
		}
		if err != nil {
			return exit.Refused(fmt.Errorf("%s: %w", file, err))
		}
		if after.String() != before.String() {
			if err := after.Rewrite(file); err != nil {
				return exit.WriteFailed(err)
			}
		}
		return a.deliver("the result", fmt.Appendf(nil, "%s has the secret %s\n", file, after))
	}
}

// secretEditCommand is the hidden command that elastic-etcd-secret@.service runs. It reports a failure
// in the unit's status text, where maintain reads it.
func secretEditCommand(a *app) *cli.Command {
	edit := a.withWholeConfig(a.editSecretFile)
	return a.command(&cli.Command{
		Name:   "edit",
		Hidden: true,
		Description: `EXAMPLE:
   elastic-etcd secret edit check-5e1c07aa`,
		Flags: []cli.Flag{a.configFlag()},
		Action: func(ctx context.Context, c *cli.Command) error {
			err := edit(ctx, c)
			if err != nil {
				logging.Notify("STATUS=" + format.Printable(format.OneLine(err)))
			}
			return err
		},
	})
}

func (a *app) editSecretFile(_ context.Context, c *cli.Command) error {
	edit, err := secretrotate.ParseEdit(c.Args().First())
	if err != nil {
		return exit.Usagef("%w", err)
	}
	if a.options.Fleet.SecretFile == "" {
		return exit.Usagef("this host's configuration does not set a secret file")
	}
	if err := edit.Apply(a.options.Fleet.SecretFile); err != nil {
		return exit.Refused(err)
	}
	return nil
}
