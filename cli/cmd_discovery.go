package cli

import (
	"bytes"
	"context"
	"io"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/command/discovery/tokens"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

func discoveryCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "discovery",
		Usage:     "run the discovery service, and manage its tokens",
		UsageText: "elastic-etcd discovery COMMAND [options]",
		Description: `Hosts that boot with the same token found one cluster, and later hosts find it.

EXAMPLE:
   elastic-etcd discovery serve --listen=10.0.0.100:8087 --data=/var/lib/elastic-etcd-discovery.db &
   elastic-etcd discovery new --server=http://10.0.0.100:8087 --size=3`,
		Commands: []*cli.Command{discoveryServeCommand(a), discoveryNewCommand(a), discoveryShowCommand(a), discoveryGCCommand(a), discoveryDeleteCommand(a)},
		Action:   needsCommand,
	})
}

type discoveryNewCmd struct {
	*app
	token tokens.Request
}

func discoveryNewCommand(a *app) *cli.Command {
	cmd := &discoveryNewCmd{app: a}
	return a.command(&cli.Command{
		Name:      "new",
		Usage:     "make a token for a new cluster, and print it",
		UsageText: "elastic-etcd discovery new [--size N] [--server URL | --endpoints URLS] [options]",
		Description: `With --server, the token is a URL for the flag --discovery. The server is elastic-etcd
discovery serve, a service like it, or with --v2 an etcd with v2 keys (2.3, or 3.4 and
3.5 with --enable-v2).

With --endpoints, the token is an ID in an etcd 3, for --discovery-token and
--discovery-endpoints of etcd 3.6 and later.

EXAMPLE:
   elastic-etcd discovery new --server=http://discovery.example.org:8087 --size=3

EXIT CODES: 75 if the server does not answer now (also 5xx and 429), 78 if it denies access
(401, 403, TLS) or makes no tokens.`,
		Flags: append([]cli.Flag{
			a.formatFlag(),
			tracked(&cmd.token.ServerGiven, &cli.StringFlag{Name: "server", Destination: &cmd.token.Server, Value: "http://127.0.0.1:8087", Usage: "`URL` of the discovery service", Sources: a.variable("discovery-server")}),
			&cli.BoolFlag{Name: "v2", Destination: &cmd.token.V2, Usage: "make the token in an etcd with v2 keys"},
			&cli.StringFlag{Name: "endpoints", Destination: &cmd.token.Endpoints, Usage: "make the token in the etcd 3 at these client `URLs`, comma-separated"},
			&cli.StringFlag{Name: "user", Destination: &cmd.token.Login.User, Usage: "`name` of a user of the etcd at --endpoints"},
			&cli.StringFlag{Name: "password-file", Destination: &cmd.token.Login.PasswordFile, Usage: "`file` with the password of --user (or set ELASTIC_ETCD_PASSWORD)"},
			&cli.IntFlag{Name: "size", Destination: &cmd.token.Size, Value: 3, Usage: "`number` of founders"},
			&cli.StringFlag{Name: "secret-file", Destination: &cmd.token.SecretFile, Usage: "write the secret for discovery delete to this new `file` (mode 0600)"},
			&cli.StringFlag{Name: "token-file", Destination: &cmd.token.TokenFile, Usage: "`file` with the secret that the service requires (its --new-token-file)"},
		}, a.serviceTLSFlags(&cmd.token.TLS)...),
		Action: a.withEnv(cmd.run),
	})
}

// serviceTLSFlags are the TLS flags of commands that call a discovery service.
func (a *app) serviceTLSFlags(files *etcdapi.TLSFiles) []cli.Flag {
	return []cli.Flag{
		a.stringFlag(&files.CA, "cacert", "", "CA `file` to verify an https server"),
		a.stringFlag(&files.Cert, "cert", "", "client certificate `file`"),
		a.stringFlag(&files.Key, "key", "", "key `file` of --cert"),
	}
}

func (cmd *discoveryNewCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	if err := cmd.token.Check(); err != nil {
		return err
	}
	asJSON, err := cmd.wantsJSON()
	if err != nil {
		return err
	}
	if err := checkReader(cmd.stdout); err != nil {
		return exit.WriteFailed(err)
	}
	token, err := cmd.token.Create(ctx, cmd.env)
	if err != nil {
		return err
	}
	text := bytes.NewBufferString(token + "\n")
	if asJSON {
		text.Reset()
		if err := format.WriteJSON(text, shownNewToken{token, cmd.token.Size}); err != nil {
			return exit.Unexpected(err)
		}
	}
	return cmd.deliver("the token", text.Bytes())
}

// shownNewToken is the output of -o json.
type shownNewToken struct {
	Token string `json:"token"`
	Size  int    `json:"size"`
}

const tokenUsage = `The token is a URL, or it is given by --discovery-token and --discovery-endpoints. The
flags for TLS, authentication and --client-port are those of elastic-etcd --help.`

func discoveryShowCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "show",
		Usage:     "print who registered with a token, and who is a member today",
		UsageText: "elastic-etcd discovery show [-o text|json] [URL]",
		Description: tokenUsage + `

EXAMPLE:
   elastic-etcd discovery show http://discovery.example.org:8087/TOKEN

EXIT CODES: 0 if the token was read, even if its cluster does not answer. 75 if the service
does not answer, 78 if the token does not exist.`,
		Flags:  []cli.Flag{a.formatFlag()},
		Action: a.withEnv(a.showToken),
	})
}

func (a *app) showToken(ctx context.Context, c *cli.Command) error {
	show, known := map[string]func(io.Writer, tokens.Token) error{"text": tokens.WriteText, "json": tokens.WriteJSON}[a.common.format]
	if !known {
		return exit.Usagef("-o=%s is not text or json", a.common.format)
	}
	h, err := a.openToken(c)
	if err != nil {
		return err
	}
	defer h.Close()
	r, err := tokens.Inspect(ctx, h)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	if err := show(&b, r); err != nil {
		return exit.Unexpected(err)
	}
	return a.show("the token", b.Bytes())
}

type discoveryGCCmd struct {
	*app
	dryRun bool
}

func discoveryGCCommand(a *app) *cli.Command {
	cmd := &discoveryGCCmd{app: a}
	return a.command(&cli.Command{
		Name:      "gc",
		Usage:     "delete the registrations of former members",
		UsageText: "elastic-etcd discovery gc [--dry-run] [-o text|json] [URL]",
		Description: `It prints the value of each registration that it deletes. It keeps the registrations of
the founders, and deletes nothing if no quorum of the cluster answers.

` + tokenUsage + `

EXAMPLE:
   elastic-etcd discovery gc --dry-run http://discovery.example.org:8087/TOKEN

EXIT CODES: 75 if the cluster has no quorum or a deletion failed, 78 if the token does not
exist or the cluster denies access (credentials, TLS).`,
		Flags:  []cli.Flag{a.formatFlag(), &cli.BoolFlag{Name: "dry-run", Destination: &cmd.dryRun, Usage: "print the registrations, but delete none"}},
		Action: a.withEnv(cmd.run),
	})
}

func (cmd *discoveryGCCmd) run(ctx context.Context, c *cli.Command) error {
	asJSON, err := cmd.wantsJSON()
	if err != nil {
		return err
	}
	h, err := cmd.openToken(c)
	if err != nil {
		return err
	}
	defer h.Close()
	gone, err := tokens.CollectGarbage(ctx, h, cmd.dryRun)
	if gone != nil {
		if err := gone.Write(cmd.stdout, asJSON); err != nil {
			return exit.Unexpected(err)
		}
	}
	return err
}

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
		Action: a.withEnv(cmd.run),
	})
}

func (cmd *discoveryDeleteCmd) run(ctx context.Context, c *cli.Command) error {
	if c.Args().Len() != 1 {
		return exit.Usagef("%q: give the URL of one token", c.Args().Slice())
	}
	return tokens.Delete(ctx, c.Args().First(), cmd.secretFile, cmd.tls, cmd.env)
}

// openToken connects to the token of the command line and its cluster.
func (a *app) openToken(c *cli.Command) (*host.Host, error) {
	if c.Args().Len() > 1 {
		return nil, exit.Usagef("%q: one token at a time", c.Args().Slice())
	}
	s, err := settings.ReadUnnamed(a.options.ForToken(c.Args().First()), a.env, a.hostRoot)
	if err != nil {
		return nil, err
	}
	if s.Sources.Founding.Flag == "" {
		return nil, exit.Usagef("no token: give its URL, or --discovery-token and --discovery-endpoints")
	}
	s.Policy.PeerURLs = nil // an etcd on this host does not matter
	return a.open(s)
}
