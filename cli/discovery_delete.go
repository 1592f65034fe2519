package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
)

type discoveryDeleteCmd struct {
	*app
	secretFile string
	tls        etcdapi.TLSFiles
}

func discoveryDeleteCommand(a *app) *cli.Command {
	cmd := &discoveryDeleteCmd{app: a}
	return a.command(&cli.Command{
		Name:      "delete",
		Usage:     "delete a token and its registrations",
		UsageText: "elastic-etcd discovery delete --secret-file FILE URL",
		Description: `It needs the secret that discovery new --secret-file wrote, or the secret of the operator
(--admin-token-file of discovery serve). From then on, hosts with this URL and without
data are refused. Hosts with data are not affected.

EXAMPLE:
   elastic-etcd discovery delete --secret-file=secret http://discovery.example.org:8087/TOKEN

EXIT CODES: 75 if the service does not answer, 78 if the secret is wrong or the token
does not exist.`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "secret-file", Destination: &cmd.secretFile, Usage: "`file` with the admin secret of the token (or set " + environ.DiscoverySecret + ")", Sources: a.variable("discovery-secret-file")},
		}, a.serviceTLSFlags(&cmd.tls)...),
		Action: a.trusting(cmd.run),
	})
}

func (cmd *discoveryDeleteCmd) run(ctx context.Context, c *cli.Command) error {
	if c.Args().Len() != 1 {
		return exit.Usagef("%q: give the URL of one token", c.Args().Slice())
	}
	return deleteToken(ctx, c.Args().First(), cmd.secretFile, cmd.tls, cmd.env)
}

// deleteToken deletes a token and its registrations, with the secret in a file or a variable.
func deleteToken(ctx context.Context, url, secretFile string, files etcdapi.TLSFiles, env environ.Vars) error {
	token, err := discovery.ParseToken(url)
	if err != nil {
		return exit.Usagef("%w", err)
	}
	secret, err := adminSecret(secretFile, env)
	if err != nil {
		return err
	}
	client, err := serviceClient(files)
	if err != nil {
		return exit.Usagef("%w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, discoveryTimeout)
	defer cancel()
	if err := discovery.DeleteToken(ctx, client, token, secret); err != nil {
		return notDone(err)
	}
	return nil
}

// adminSecret reads the secret from the file, or from the variable.
func adminSecret(file string, env environ.Vars) (string, error) {
	if file != "" {
		secret, err := readSecret(file)
		if err != nil {
			return "", exit.Usagef("--secret-file: %w", err)
		}
		return secret, nil
	}
	secret := env.Get(environ.DiscoverySecret)
	if secret == "" {
		return "", exit.Usagef("no secret: give --secret-file=FILE, which discovery new --secret-file=FILE wrote, or %s", environ.DiscoverySecret)
	}
	return secret, nil
}
