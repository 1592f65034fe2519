package cli

import (
	"crypto/tls"
	"errors"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/discovery/server"
	"github.com/sttts/elastic-etcd/discovery/server/etcdstore"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/exit"
)

// storeName names the store in the log.
func storeName(c *cli.Command) string {
	if endpoints := c.String("endpoints"); endpoints != "" {
		return "the etcd at " + endpoints
	}
	return c.String("data")
}

func (a *app) openStore(c *cli.Command) (server.Store, error) {
	endpoints, limit := list(c.String("endpoints")), int64(c.Int("data-limit"))<<20
	if len(endpoints) == 0 {
		store, err := server.Open(c.String("data"))
		if errors.Is(err, server.ErrDamaged) || errors.Is(err, server.ErrForeign) {
			return nil, exit.Refused(err)
		}
		if err != nil {
			return nil, exit.Unexpected(err)
		}
		store.Bound(limit)
		store.Allot(quota(c))
		return store, nil
	}
	if strings.Contains(c.String("endpoints"), "@") {
		return nil, exit.Usagef("--endpoints: a user or password in a URL is not supported: give --user")
	}
	as, err := a.readCredentials(c)
	if err != nil {
		return nil, err
	}
	config, err := storeTLS(c, endpoints)
	if err != nil {
		return nil, exit.Usagef("%w", err)
	}
	store, err := etcdstore.Open(etcdstore.Config{Endpoints: endpoints, TLS: config, User: as.User, Password: as.Password, Limit: limit, Quota: quota(c)})
	if err != nil {
		return nil, exit.Unexpected(err)
	}
	return store, nil
}

// quota returns the limits for the tokens of one address. With --rate=0, for use behind
// a load balancer, all clients have one address: then only explicit limits apply.
func quota(c *cli.Command) server.Quota {
	q := server.Quota{Tokens: c.Int("address-tokens"), Bytes: server.Eighth}
	if c.IsSet("address-limit") {
		q.Bytes = int64(c.Int("address-limit")) << 20
	}
	if c.Float("rate") > 0 {
		return q
	}
	if !c.IsSet("address-tokens") {
		q.Tokens = 0
	}
	if !c.IsSet("address-limit") {
		q.Bytes = 0
	}
	return q
}

// storeTLS returns nil if no TLS is configured.
func storeTLS(c *cli.Command, endpoints []string) (*tls.Config, error) {
	files := etcdapi.TLSFiles{CA: c.String("cacert"), Cert: c.String("cert"), Key: c.String("key")}
	https := files != etcdapi.TLSFiles{}
	for _, e := range endpoints {
		https = https || strings.HasPrefix(e, "https://")
	}
	if !https {
		return nil, nil
	}
	return files.Load()
}
