package serve

import (
	"errors"
	"strings"

	"github.com/sttts/elastic-etcd/discovery/server"
	"github.com/sttts/elastic-etcd/discovery/server/etcdstore"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/settings"
)

// storeName names the store in the log.
func storeName(o Options) string {
	if o.Endpoints != "" {
		return "the etcd at " + o.Endpoints
	}
	return o.Data
}

func openStore(o Options, env environ.Vars) (server.Store, error) {
	endpoints, limit := settings.SplitList(o.Endpoints), int64(o.DataLimit)<<20
	if len(endpoints) == 0 {
		store, err := server.Open(o.Data)
		if errors.Is(err, server.ErrDamaged) || errors.Is(err, server.ErrForeign) {
			return nil, exit.Refused(err)
		}
		if err != nil {
			return nil, exit.Unexpected(err)
		}
		store.Bound(limit)
		store.Allot(o.Quota())
		return store, nil
	}
	if strings.Contains(o.Endpoints, "@") {
		return nil, exit.Usagef("--endpoints: a user or password in a URL is not supported: give --user")
	}
	as, err := o.Login.Credentials(env)
	if err != nil {
		return nil, err
	}
	config, err := settings.StoreTLS(o.StoreTLS, endpoints)
	if err != nil {
		return nil, exit.Usagef("%w", err)
	}
	store, err := etcdstore.Open(etcdstore.Config{Endpoints: endpoints, TLS: config, User: as.User, Password: as.Password, Limit: limit, Quota: o.Quota()})
	if err != nil {
		return nil, exit.Unexpected(err)
	}
	return store, nil
}

// Quota returns the limits for the tokens of one address. With --rate=0, for use behind
// a load balancer, all clients have one address: then only explicit limits apply.
func (o Options) Quota() server.Quota {
	q := server.Quota{Tokens: o.AddressTokens, Bytes: server.Eighth}
	if o.Given.AddressLimit {
		q.Bytes = int64(o.AddressLimit) << 20
	}
	if o.Rate > 0 {
		return q
	}
	if !o.Given.AddressTokens {
		q.Tokens = 0
	}
	if !o.Given.AddressLimit {
		q.Bytes = 0
	}
	return q
}
