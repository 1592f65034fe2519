package serve

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server/etcdstore"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// storeName names the store in the log.
func storeName(o Options) string {
	if o.Endpoints != "" {
		return "the etcd at " + o.Endpoints
	}
	return o.Data
}

// openStore opens the etcd at o.Endpoints or, if there are none, the file o.Data.
func openStore(o Options, env environ.Vars) (server.Store, error) {
	endpoints := settings.SplitList(o.Endpoints)
	limit := int64(o.DataLimit) << 20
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

	login, err := o.Login.Credentials(env)
	if err != nil {
		return nil, err
	}

	config, err := settings.StoreTLS(o.StoreTLS, endpoints)
	if err != nil {
		return nil, exit.Usagef("%w", err)
	}

	store, err := etcdstore.Open(etcdstore.Config{Endpoints: endpoints, TLS: config, User: login.User, Password: login.Password, Limit: limit, Quota: o.Quota()})
	if err != nil {
		return nil, exit.Unexpected(err)
	}

	return store, nil
}

// Quota returns the limits for the tokens of one client address. --rate=0 is meant for use behind a
// load balancer, where all clients share one address, so then only explicit limits apply.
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

// probeTimeout bounds the first read of the store. If there is no answer, the service starts
// anyway, and serves as soon as the store is up.
const probeTimeout = 2 * time.Second

// probeStore warns if the store cannot be read, before the first host needs it. It returns an error
// only if the store rejects the login.
func probeStore(ctx context.Context, store server.Store, log *logrus.Logger) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_, err := store.Load(ctx, "")
	switch {
	case errors.Is(err, etcdstore.ErrLogin):
		return exit.Refused(err)
	case err != nil && !errors.Is(err, server.ErrUnknownToken):
		log.Warnf("cannot read the store, and will retry on every request: %v", err)
	}
	return nil
}
