package cli

import (
	"time"

	"github.com/urfave/cli/v3"
)

func (a *app) serviceFlags() []cli.Flag {
	return group("Service",
		&cli.StringFlag{Name: "listen", Value: "127.0.0.1:8087", Usage: "`address` to serve at, unless systemd passes a socket", Sources: a.variable("discovery-listen")},
		&cli.StringFlag{Name: "url", Usage: "`URL` of the service for clients (default: the one that they asked)", Sources: a.variable("discovery-url")},
		&cli.StringFlag{Name: "new-token-file", Usage: "`file` with a secret: only clients that send it may make tokens (Authorization: Bearer SECRET)", Sources: a.variable("discovery-new-token-file")},
		&cli.StringFlag{Name: "admin-token-file", Usage: "`file` with a secret: clients that send it may delete any token (discovery delete)", Sources: a.variable("discovery-admin-token-file")},
	)
}

// storeFlags say where the discovery service keeps its data. Their variables differ
// from those of a host that uses a service.
func (a *app) storeFlags() []cli.Flag {
	return group("Store",
		&cli.StringFlag{Name: "data", Value: "elastic-etcd-discovery.db", Usage: "`file` for the tokens", Sources: a.variable("discovery-data")},
		&cli.StringFlag{Name: "endpoints", Usage: "client `URLs` of an etcd 3 for the tokens, instead of --data; any number of instances may share it", Sources: a.variable("discovery-store-endpoints")},
		&cli.StringFlag{Name: "cacert", Usage: "CA `file` to verify https --endpoints", Sources: a.variable("discovery-store-cacert")},
		&cli.StringFlag{Name: "cert", Usage: "client certificate `file` for --endpoints", Sources: a.variable("discovery-store-cert")},
		&cli.StringFlag{Name: "key", Usage: "key `file` of --cert", Sources: a.variable("discovery-store-key")},
		&cli.StringFlag{Name: "user", Usage: "`name` of a user of that etcd", Sources: a.variable("discovery-store-user")},
		&cli.StringFlag{Name: "password-file", Usage: "`file` with the password of --user (or set ELASTIC_ETCD_PASSWORD)", Sources: a.variable("discovery-store-password-file")},
	)
}

func (a *app) limitFlags() []cli.Flag {
	return group("Limits",
		&cli.DurationFlag{Name: "expire", Value: 30 * 24 * time.Hour, Usage: "delete tokens that are still incomplete after this long (0: never)", Sources: a.variable("discovery-expire")},
		&cli.DurationFlag{Name: "expire-complete", Usage: "delete complete tokens that no host has read for this long (0: never; else at least 720h)", Sources: a.variable("discovery-expire-complete")},
		&cli.IntFlag{Name: "data-limit", Value: 1024, Usage: "make no more tokens once --data has this many `megabytes`, or the database of an etcd that reports no quota (0: no limit)", Sources: a.variable("discovery-data-limit")},
		&cli.IntFlag{Name: "address-tokens", Value: 2000, Usage: "maximum `number` of tokens that one address (IPv6: /64) may make (0: no limit)", Sources: a.variable("discovery-address-tokens")},
		&cli.IntFlag{Name: "address-limit", Usage: "maximum `megabytes` for the tokens of one address and their registrations (default: an eighth of the limit of the store; 0: no limit)", HideDefault: true, Sources: a.variable("discovery-address-limit")},
		&cli.FloatFlag{Name: "rate", Value: 2000, Usage: "maximum `number` of requests per second from one address (0: no limit, for use behind a load balancer)", Sources: a.variable("discovery-rate")},
		&cli.FloatFlag{Name: "new-rate", Value: 20, Usage: "maximum `number` of new tokens per second for one address (0: no limit)", Sources: a.variable("discovery-new-rate")},
	)
}

func (a *app) servingTLSFlags() []cli.Flag {
	return group("TLS",
		&cli.StringFlag{Name: "cert-file", Usage: "certificate `file` to serve https with", Sources: a.variable("discovery-cert-file")},
		&cli.StringFlag{Name: "key-file", Usage: "key `file` of --cert-file", Sources: a.variable("discovery-key-file")},
		&cli.StringFlag{Name: "trusted-ca-file", Usage: "require client certificates signed by the CA in this `file`", Sources: a.variable("discovery-trusted-ca-file")},
		&cli.BoolFlag{Name: "client-cert-auth", Usage: "require --trusted-ca-file; etcd has the same flag", Sources: a.variable("discovery-client-cert-auth")},
	)
}
