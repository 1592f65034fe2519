package cli

import (
	"context"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/discovery/serve"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
)

type discoveryServeCmd struct {
	*app
	service serve.Options
}

func discoveryServeCommand(a *app) *cli.Command {
	cmd := &discoveryServeCmd{app: a}
	return a.command(&cli.Command{
		Name:      "serve",
		Usage:     "serve etcd's discovery protocol",
		UsageText: "elastic-etcd discovery serve [--listen ADDRESS] [--data FILE | --endpoints URLS] [options]",
		Description: `Stores the tokens in a file. To run several instances of the service, store them in an etcd
cluster instead.

EXAMPLE:
   elastic-etcd discovery serve --listen=10.0.0.100:8087 --data=/var/lib/elastic-etcd-discovery.db`,
		Flags:  slices.Concat(cmd.serviceFlags(), cmd.storeFlags(), cmd.limitFlags(), cmd.servingTLSFlags()),
		Action: a.withEnv(withoutArguments(cmd.run)),
	})
}

func (cmd *discoveryServeCmd) run(ctx context.Context, _ *cli.Command) error {
	if err := cmd.service.Check(cmd.env); err != nil {
		return err
	}
	log, err := logging.NewForService(cmd.logOptions, cmd.stderr)
	if err != nil {
		return err
	}
	cmd.service.Version = version()
	return serve.Run(ctx, cmd.service, cmd.env, log, func() error { return cmd.confine(log, rightsToServe(cmd.service)) })
}

func (cmd *discoveryServeCmd) serviceFlags() []cli.Flag {
	o := &cmd.service
	return help.Group("Service",
		&cli.StringFlag{Name: "listen", Destination: &o.Listen, Value: "127.0.0.1:8087", Usage: "`address` to listen on, unless systemd passes a socket", Sources: cmd.variable("discovery-listen")},
		&cli.StringFlag{Name: "url", Destination: &o.URL, Usage: "`URL` at which clients reach the service (default: the URL of their request)", Sources: cmd.variable("discovery-url")},
		&cli.StringFlag{Name: "new-token-file", Destination: &o.NewTokenFile, Usage: "`file` with a secret that clients must send to create a token (Authorization: Bearer SECRET)", Sources: cmd.variable("discovery-new-token-file")},
		&cli.StringFlag{Name: "admin-token-file", Destination: &o.AdminTokenFile, Usage: "`file` with a secret that allows a client to delete any token (with discovery delete)", Sources: cmd.variable("discovery-admin-token-file")},
	)
}

// storeFlags say where the discovery service stores its data. Their variables have names of their own,
// such as ELASTIC_ETCD_DISCOVERY_STORE_ENDPOINTS for --endpoints, so that they do not collide with the
// variables of the global flags.
func (cmd *discoveryServeCmd) storeFlags() []cli.Flag {
	o := &cmd.service
	return help.Group("Store",
		tracked(&o.Given.Data, &cli.StringFlag{Name: "data", Destination: &o.Data, Value: "elastic-etcd-discovery.db", Usage: "`file` in which to store the tokens", Sources: cmd.variable("discovery-data")}),
		tracked(&o.Given.Endpoints, &cli.StringFlag{Name: "endpoints", Destination: &o.Endpoints, Usage: "client `URLs` of an etcd 3 cluster in which to store the tokens instead of --data; any number of instances can share it", Sources: cmd.variable("discovery-store-endpoints")}),
		&cli.StringFlag{Name: "cacert", Destination: &o.StoreTLS.CA, Usage: "CA `file` to verify https --endpoints", Sources: cmd.variable("discovery-store-cacert")},
		&cli.StringFlag{Name: "cert", Destination: &o.StoreTLS.Cert, Usage: "client certificate `file` for --endpoints", Sources: cmd.variable("discovery-store-cert")},
		&cli.StringFlag{Name: "key", Destination: &o.StoreTLS.Key, Usage: "private key `file` for --cert", Sources: cmd.variable("discovery-store-key")},
		&cli.StringFlag{Name: "user", Destination: &o.Login.User, Usage: "user `name` for the etcd cluster at --endpoints", Sources: cmd.variable("discovery-store-user")},
		&cli.StringFlag{Name: "password-file", Destination: &o.Login.PasswordFile, Usage: "`file` with the password of --user (or set ELASTIC_ETCD_PASSWORD)", Sources: cmd.variable("discovery-store-password-file")},
	)
}

func (cmd *discoveryServeCmd) limitFlags() []cli.Flag {
	o := &cmd.service
	return help.Group("Limits",
		&cli.DurationFlag{Name: "expire", Destination: &o.Ages.Open, Value: 30 * 24 * time.Hour, Usage: "delete tokens that are still incomplete after this long (0: never)", Sources: cmd.variable("discovery-expire")},
		&cli.DurationFlag{Name: "expire-complete", Destination: &o.Ages.Idle, Usage: "delete complete tokens that no host has read for this long (0: never; otherwise at least 720h)", Sources: cmd.variable("discovery-expire-complete")},
		&cli.IntFlag{Name: "data-limit", Destination: &o.DataLimit, Value: 1024, Usage: "stop creating tokens once the store reaches this many `megabytes`; applies to --data, and to an etcd that reports no quota (0: no limit)", Sources: cmd.variable("discovery-data-limit")},
		tracked(&o.Given.AddressTokens, &cli.IntFlag{Name: "address-tokens", Destination: &o.AddressTokens, Value: 2000, Usage: "maximum `number` of tokens that one address (for IPv6, one /64) can create (0: no limit)", Sources: cmd.variable("discovery-address-tokens")}),
		tracked(&o.Given.AddressLimit, &cli.IntFlag{Name: "address-limit", Destination: &o.AddressLimit, Usage: "maximum `megabytes` that the tokens of one address and their registrations can use (default: an eighth of the store's limit; 0: no limit)", HideDefault: true, Sources: cmd.variable("discovery-address-limit")}),
		&cli.FloatFlag{Name: "rate", Destination: &o.Rate, Value: 2000, Usage: "maximum `number` of requests per second from one address (0: no limit, for use behind a load balancer)", Sources: cmd.variable("discovery-rate")},
		&cli.FloatFlag{Name: "new-rate", Destination: &o.NewRate, Value: 20, Usage: "maximum `number` of new tokens per second for one address (0: no limit)", Sources: cmd.variable("discovery-new-rate")},
	)
}

func (cmd *discoveryServeCmd) servingTLSFlags() []cli.Flag {
	o := &cmd.service
	return help.Group("TLS",
		&cli.StringFlag{Name: "cert-file", Destination: &o.CertFile, Usage: "certificate `file` to serve https with", Sources: cmd.variable("discovery-cert-file")},
		&cli.StringFlag{Name: "key-file", Destination: &o.KeyFile, Usage: "private key `file` for --cert-file", Sources: cmd.variable("discovery-key-file")},
		&cli.StringFlag{Name: "trusted-ca-file", Destination: &o.TrustedCAFile, Usage: "require client certificates signed by the CA in this `file`", Sources: cmd.variable("discovery-trusted-ca-file")},
		&cli.BoolFlag{Name: "client-cert-auth", Destination: &o.ClientCertAuth, Usage: "fail unless --trusted-ca-file is set; accepted because etcd has the same flag", Sources: cmd.variable("discovery-client-cert-auth")},
	)
}
