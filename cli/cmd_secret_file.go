package cli

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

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
