package cli

import (
	"cmp"
	"context"
	"os"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/command/discovery/serve"
	"github.com/sttts/elastic-etcd/internal/command/discovery/tokens"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

func discoveryCommand(a *app) *cli.Command {
	return &cli.Command{
		Name:      "discovery",
		Usage:     "run the discovery service, and manage its tokens",
		UsageText: "elastic-etcd discovery COMMAND [options]",
		Description: `Hosts that boot with the same discovery token bootstrap one cluster together. Hosts that boot
later use the token to find that cluster.

EXAMPLES:
   elastic-etcd discovery new --server=s3://BUCKET/etcd --size=3
   elastic-etcd discovery serve --listen=10.0.0.100:8087 --data=/var/lib/elastic-etcd-discovery.db &
   elastic-etcd discovery new --server=http://10.0.0.100:8087 --size=3`,
		Commands: []*cli.Command{discoveryServeCommand(a), discoveryNewCommand(a), discoveryShowCommand(a), discoveryGCCommand(a), discoveryDeleteCommand(a)},
		Action:   needsCommand,
	}
}

type discoveryNewCmd struct {
	*app
	token tokens.Request
}

func discoveryNewCommand(a *app) *cli.Command {
	cmd := &discoveryNewCmd{app: a}
	return &cli.Command{
		Name:      "new",
		Usage:     "create a token for a new cluster, and print it",
		UsageText: "elastic-etcd discovery new [--size N] [--server URL | --endpoints URLS] [options]",
		Description: `With --server, the token is a URL, which the hosts pass as --discovery. The server can be
an S3 bucket, elastic-etcd discovery serve or a compatible service. With --v2 it can also be an
etcd that serves the v2 keys API (2.3, or 3.4 and 3.5 with --enable-v2).

For a bucket, the keys, region and endpoint come from the usual AWS_* variables and files. The
store must enforce conditional writes, which this command tests.

With --endpoints, the token is an ID that is stored in an etcd 3 cluster. The hosts pass it as
--discovery-token, together with --discovery-endpoints, as in etcd 3.6 and later.

EXAMPLES:
   elastic-etcd discovery new --server=s3://BUCKET/etcd --size=3
   elastic-etcd discovery new --server=http://discovery.example.org:8087 --size=3

EXIT STATUS:
   75   the server does not respond, or responds with HTTP status 5xx or 429
   78   the server denies access (401, 403 or a TLS error), or cannot create safe tokens`,
		Flags: append([]cli.Flag{
			a.flags.format(),
			tracked(&cmd.token.ServerGiven, &cli.StringFlag{Name: "server", Destination: &cmd.token.Server, Value: "http://127.0.0.1:8087",
				Usage: "`URL` of the bucket or the discovery service", Sources: a.flags.variable("discovery-server")}),
			&cli.BoolFlag{Name: "v2", Destination: &cmd.token.V2, Usage: "create the token in an etcd that serves the v2 keys API"},
			&cli.StringFlag{Name: "endpoints", Destination: &cmd.token.Endpoints,
				Usage: "create the token in the etcd 3 cluster at these comma-separated client `URLs`"},
			&cli.StringFlag{Name: "user", Destination: &cmd.token.Login.User, Usage: "user `name` for the etcd cluster at --endpoints"},
			&cli.StringFlag{Name: "password-file", Destination: &cmd.token.Login.PasswordFile,
				Usage: "`file` with the password of --user (or set ELASTIC_ETCD_PASSWORD)"},
			&cli.IntFlag{Name: "size", Destination: &cmd.token.Size, Value: 3, Usage: "`number` of initial members"},
			&cli.StringFlag{Name: "secret-file", Destination: &cmd.token.SecretFile,
				Usage: "write the token's secret, which discovery delete needs, to this new `file` (mode 0600)"},
			&cli.StringFlag{Name: "token-file", Destination: &cmd.token.TokenFile,
				Usage: "`file` with the secret that the service requires for creating tokens (see its --new-token-file)"},
		}, a.flags.serviceTLS(&cmd.token.TLS)...),
		Action: a.loader.withEnv(withoutArguments(cmd.run)),
	}
}

// serviceTLS returns the TLS flags of commands that call a discovery service.
func (b flagBuilder) serviceTLS(files *etcdapi.TLSFiles) []cli.Flag {
	return []cli.Flag{
		b.string(&files.CA, "cacert", "", "CA `file` to verify an https server"),
		b.string(&files.Cert, "cert", "", "client certificate `file`"),
		b.string(&files.Key, "key", "", "private key `file` for --cert"),
	}
}

func (cmd *discoveryNewCmd) run(ctx context.Context, _ *cli.Command) error {
	if err := cmd.token.Check(); err != nil {
		return err
	}
	if err := cmd.term.CheckReader(); err != nil {
		return exit.WriteFailed(err)
	}
	token, err := cmd.token.Create(ctx, cmd.in.env)
	if err != nil {
		return err
	}
	return cmd.term.Deliver("the token", output.Of(token+"\n", shownNewToken{token, cmd.token.Size}))
}

// shownNewToken is the output of -o json.
type shownNewToken struct {
	Token string `json:"token"`
	Size  int    `json:"size"`
}

const tokenUsage = `As root on a member, the token and the cluster's secret come from the host's configuration.
Elsewhere, pass the token as a URL, or with --discovery-token and --discovery-endpoints, and pass
--secret-file or the global options for TLS and authentication.`

// tokenCmd implements discovery show and discovery gc.
type tokenCmd struct {
	*app
	dryRun bool
}

func discoveryShowCommand(a *app) *cli.Command {
	cmd := &tokenCmd{app: a}
	return &cli.Command{
		Name:      "show",
		Usage:     "show which hosts registered with a token, and which are members now",
		UsageText: "elastic-etcd discovery show [-o text|json] " + help.GlobalOptions + " [URL]",
		Description: tokenUsage + `

EXAMPLE:
   elastic-etcd discovery show http://discovery.example.org:8087/TOKEN

EXIT STATUS:
    0   the token was read, even if its cluster does not respond
   75   the discovery service does not respond
   78   the token does not exist`,
		Flags:  []cli.Flag{a.flags.format(), a.flags.unit(), a.flags.config()},
		Action: cmd.withTokenConfig(cmd.withToken(cmd.showToken)),
	}
}

func (cmd *tokenCmd) showToken(ctx context.Context, h *host.Host) error {
	r, err := tokens.Inspect(ctx, h)
	if err != nil {
		return err
	}
	return cmd.term.Result("the token", r)
}

func discoveryGCCommand(a *app) *cli.Command {
	cmd := &tokenCmd{app: a}
	return &cli.Command{
		Name:      "gc",
		Usage:     "delete the registrations of former members",
		UsageText: "elastic-etcd discovery gc [--dry-run] [-o text|json] " + help.GlobalOptions + " [URL]",
		Description: `Prints the value of each registration that it deletes. The registrations of the initial members
are kept. Nothing is deleted unless a quorum of the cluster responds.

` + tokenUsage + `

EXAMPLE:
   elastic-etcd discovery gc --dry-run http://discovery.example.org:8087/TOKEN

EXIT STATUS:
   75   the cluster has no quorum, or a deletion failed
   78   the token does not exist, or the cluster denies access (credentials or TLS)`,
		Flags: []cli.Flag{
			a.flags.format(),
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.dryRun, Usage: "only print the registrations that would be deleted"},
			a.flags.unit(), a.flags.config(),
		},
		Action: cmd.withTokenConfig(cmd.withToken(cmd.collectGarbage)),
	}
}

func (cmd *tokenCmd) collectGarbage(ctx context.Context, h *host.Host) error {
	gone, err := tokens.CollectGarbage(ctx, h, cmd.dryRun)
	if gone == nil {
		return err
	}
	return cmp.Or(cmd.term.Result("the registrations", gone), err)
}

type discoveryDeleteCmd struct {
	*app
	secretFile string
	tls        etcdapi.TLSFiles
}

func discoveryDeleteCommand(a *app) *cli.Command {
	cmd := &discoveryDeleteCmd{app: a}
	return &cli.Command{
		Name:      "delete",
		Usage:     "delete a token and its registrations",
		UsageText: "elastic-etcd discovery delete --secret-file FILE URL",
		Description: `Needs either the token's own secret, which discovery new --secret-file wrote, or the service's
admin secret (--admin-token-file of discovery serve). Afterwards, a host that has this URL and
no etcd data is refused. Hosts that have data are not affected.

EXAMPLE:
   elastic-etcd discovery delete --secret-file=secret http://discovery.example.org:8087/TOKEN

EXIT STATUS:
   75   the discovery service does not respond
   78   the secret is wrong, or the token does not exist`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{
				Name:        "secret-file",
				Destination: &cmd.secretFile,
				Sources:     a.flags.variable("discovery-secret-file"),
				Usage:       "`file` with the admin secret of the token (or set " + environ.DiscoverySecret + ")",
			},
		}, a.flags.serviceTLS(&cmd.tls)...),
		Action: a.loader.withEnv(cmd.run),
	}
}

func (cmd *discoveryDeleteCmd) run(ctx context.Context, c *cli.Command) error {
	if c.Args().Len() != 1 {
		return exit.Usagef("%q: pass the URL of exactly one token", c.Args().Slice())
	}
	if err := tokens.Delete(ctx, c.Args().First(), cmd.secretFile, cmd.tls, cmd.in.env); err != nil {
		return err
	}

	logrole.Result.In(cmd.term.log).Info("The token is deleted.")
	return nil
}

// withTokenConfig wraps a command that inspects a token. If the command line names a token, the host's configuration
// applies only if it has the same token, so that this host's credentials are not sent to another cluster. Even then it
// applies only for root. Other users cannot read the secret that it names, but can list the registrations without it.
// Setting Given.Source is what makes chooseConfig ignore the configuration.
func (cmd *tokenCmd) withTokenConfig(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		if named := cmp.Or(c.Args().First(), cmd.in.options.Sources.DiscoveryURL, cmd.in.options.Sources.V3.Token); named != "" {
			cmd.in.options.Given.Source = os.Geteuid() != 0 || !tokens.IsConfigured(cmd.loader.host(), named)
		}
		return cmd.loader.withReadableConfig(action)(ctx, c)
	}
}

// withToken wraps an action that needs a connection to the discovery token of the command line or of this host, and to
// the token's cluster.
func (cmd *tokenCmd) withToken(action func(ctx context.Context, h *host.Host) error) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		if c.Args().Len() > 1 {
			return exit.Usagef("%q: pass only one token at a time", c.Args().Slice())
		}

		s, err := cmd.resolver.observerSettings(ctx, cmd.in.options.ForToken(c.Args().First()))
		if err != nil {
			return err
		}

		if s.Sources.Bootstrap.Flag == "" {
			return exit.Usagef("no token was given: pass its URL, or --discovery-token and --discovery-endpoints")
		}

		s.Policy.PeerURLs = nil // an etcd on this host does not matter
		h, err := cmd.hosts.open(s)
		if err != nil {
			return err
		}
		defer h.Close()

		return action(ctx, h)
	}
}

type discoveryServeCmd struct {
	*app
	service serve.Options
}

func discoveryServeCommand(a *app) *cli.Command {
	cmd := &discoveryServeCmd{app: a}
	return &cli.Command{
		Name:      "serve",
		Usage:     "serve etcd's discovery protocol",
		UsageText: "elastic-etcd discovery serve [--listen ADDRESS] [--data FILE | --endpoints URLS] [options]",
		Description: `Stores the tokens in a file. To run several instances of the service, store them in an etcd
cluster instead.

EXAMPLE:
   elastic-etcd discovery serve --listen=10.0.0.100:8087 --data=/var/lib/elastic-etcd-discovery.db`,
		Flags:  slices.Concat(cmd.serviceFlags(), cmd.storeFlags(), cmd.limitFlags(), cmd.servingTLSFlags()),
		Action: a.loader.withEnv(withoutArguments(cmd.run)),
	}
}

func (cmd *discoveryServeCmd) run(ctx context.Context, _ *cli.Command) error {
	if err := cmd.service.Check(cmd.in.env); err != nil {
		return err
	}
	log, err := logging.NewForService(cmd.term.logOptions, cmd.term.stderr)
	if err != nil {
		return err
	}
	cmd.service.Version = version()
	return serve.Run(ctx, cmd.service, cmd.in.env, log, func() error { return cmd.sandbox.confine(log, rightsToServe(cmd.service)) })
}

func (cmd *discoveryServeCmd) serviceFlags() []cli.Flag {
	o, b := &cmd.service, cmd.flags.withPrefix("discovery-")
	return help.Group("Service",
		b.string(&o.Listen, "listen", "127.0.0.1:8087", "`address` to listen on, unless systemd passes a socket"),
		b.string(&o.URL, "url", "", "`URL` at which clients reach the service (default: the URL of their request)"),
		b.string(&o.NewTokenFile, "new-token-file", "",
			"`file` with a secret that clients must send to create a token (Authorization: Bearer SECRET)"),
		b.string(&o.AdminTokenFile, "admin-token-file", "", "`file` with a secret that allows a client to delete any token (with discovery delete)"),
	)
}

// storeFlags say where the discovery service stores its data. Their variables have names of their own,
// such as ELASTIC_ETCD_DISCOVERY_STORE_ENDPOINTS for --endpoints, so that they do not collide with the
// variables of the global flags.
func (cmd *discoveryServeCmd) storeFlags() []cli.Flag {
	o, b := &cmd.service, cmd.flags.withPrefix("discovery-store-")
	return help.Group("Store",
		tracked(&o.Given.Data, &cli.StringFlag{
			Name:        "data",
			Destination: &o.Data,
			Value:       "elastic-etcd-discovery.db",
			Sources:     cmd.flags.variable("discovery-data"),
			Usage:       "`file` in which to store the tokens",
		}),
		tracked(&o.Given.Endpoints, b.string(&o.Endpoints, "endpoints", "",
			"client `URLs` of an etcd 3 cluster in which to store the tokens instead of --data; "+
				"any number of instances can share it")),
		b.string(&o.StoreTLS.CA, "cacert", "", "CA `file` to verify https --endpoints"),
		b.string(&o.StoreTLS.Cert, "cert", "", "client certificate `file` for --endpoints"),
		b.string(&o.StoreTLS.Key, "key", "", "private key `file` for --cert"),
		b.string(&o.Login.User, "user", "", "user `name` for the etcd cluster at --endpoints"),
		b.string(&o.Login.PasswordFile, "password-file", "", "`file` with the password of --user (or set ELASTIC_ETCD_PASSWORD)"),
	)
}

func (cmd *discoveryServeCmd) limitFlags() []cli.Flag {
	o, b := &cmd.service, cmd.flags.withPrefix("discovery-")
	return help.Group("Limits",
		b.duration(&o.Ages.Open, "expire", 30*24*time.Hour, "delete tokens that are still incomplete after this long (0: never)"),
		b.duration(&o.Ages.Idle, "expire-complete", 0,
			"delete complete tokens that no host has read for this long (0: never; otherwise at least 720h)"),
		b.int(&o.DataLimit, "data-limit", 1024,
			"stop creating tokens once the store reaches this many `megabytes`; "+
				"applies to --data, and to an etcd that reports no quota (0: no limit)"),
		tracked(&o.Given.AddressTokens, b.int(&o.AddressTokens, "address-tokens", 2000,
			"maximum `number` of tokens that one address (for IPv6, one /64) can create (0: no limit)")),
		tracked(&o.Given.AddressLimit, &cli.IntFlag{
			Name:        "address-limit",
			Destination: &o.AddressLimit,
			HideDefault: true,
			Sources:     b.variable("address-limit"),
			Usage: "maximum `megabytes` that the tokens of one address and their registrations can use (default: " +
				"an eighth of the store's limit; 0: no limit)",
		}),
		&cli.FloatFlag{
			Name:        "rate",
			Destination: &o.Rate,
			Value:       2000,
			Sources:     b.variable("rate"),
			Usage:       "maximum `number` of requests per second from one address (0: no limit, for use behind a load balancer)",
		},
		&cli.FloatFlag{
			Name:        "new-rate",
			Destination: &o.NewRate,
			Value:       20,
			Sources:     b.variable("new-rate"),
			Usage:       "maximum `number` of new tokens per second for one address (0: no limit)",
		},
	)
}

func (cmd *discoveryServeCmd) servingTLSFlags() []cli.Flag {
	o, b := &cmd.service, cmd.flags.withPrefix("discovery-")
	return help.Group("TLS",
		b.string(&o.CertFile, "cert-file", "", "certificate `file` to serve https with"),
		b.string(&o.KeyFile, "key-file", "", "private key `file` for --cert-file"),
		b.string(&o.TrustedCAFile, "trusted-ca-file", "", "require client certificates signed by the CA in this `file`"),
		b.bool(&o.ClientCertAuth, "client-cert-auth", false, "fail unless --trusted-ca-file is set; accepted because etcd has the same flag"),
	)
}
