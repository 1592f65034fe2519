// Package etcdstore implements server.Store on an etcd v3 cluster, so that any number of instances
// of the discovery service can share their tokens.
//
// A token is stored in the key PREFIX/tokens/TOKEN, whose modification revision is the token's
// index. Its registrations are stored in PREFIX/members/TOKEN/ID. Every transaction that changes a
// token also rewrites the token's key, on condition that this key has not changed since it was
// read. That serializes the changes of all instances.
//
// Two more keys implement quotas: PREFIX/owners/TOKEN records who created the token, and
// PREFIX/creators/ADDRESS records how much of its quota an address has used.
//
// A request usually needs a single transaction, because each instance caches the tokens that it has
// recently read or written, and the transaction applies only if the cached state is still current.
// Concurrent changes are batched into one transaction, in which each is a nested transaction.
package etcdstore

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"hash/maphash"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server/internal/wake"
)

const (
	// root is outside the key space of etcd's own v3 discovery. That protocol computes member IDs
	// differently, so the two must never share a token.
	root = "/elastic-etcd/discovery-v1/"

	// requestTimeout limits a whole request with all its retries. It is long enough for a leader
	// election.
	requestTimeout = 10 * time.Second

	dialTimeout   = 5 * time.Second
	keepAliveTime = 5 * time.Second // a dead connection is closed after twice this time

	// stripes is the number of locks over which this instance distributes the tokens.
	stripes = 256
)

// Config names an etcd cluster and the credentials for it.
type Config struct {
	Endpoints      []string
	TLS            *tls.Config // nil = no TLS
	User, Password string

	// Limit is the database size, in bytes, at which the store accepts only the initial members of
	// existing tokens. 0 means no limit. It applies only if etcd does not report its quota.
	// Otherwise the limit is 80% of that quota.
	Limit int64

	// Quota limits the tokens of one address. If Quota.Bytes is server.Eighth, an address may use
	// an eighth of the store's size limit.
	Quota server.Quota
}

// Store is a server.Store in an etcd v3 cluster.
type Store struct {
	anonymous *clientv3.Client // a client that is not logged in
	login     login            // provides the anonymous client if no user is configured
	space     spaceChecker
	quota     server.Quota
	changes   wake.Tokens
	writes    chan write
	states    cache[state] // incomplete tokens
	usages    cache[addressUsage]
	seed      maphash.Seed
	locks     [stripes]chan struct{}

	stop    context.CancelFunc
	running sync.WaitGroup
}

// Open connects to a cluster. It succeeds even if the cluster is down, and the store starts to work
// as soon as the cluster is up.
func Open(c Config) (*Store, error) {
	conf := clientv3.Config{
		Endpoints:            c.Endpoints,
		TLS:                  c.TLS,
		DialTimeout:          dialTimeout,
		DialKeepAliveTime:    keepAliveTime,
		DialKeepAliveTimeout: keepAliveTime,
		Logger:               zap.NewNop(),
		// Reconnect to an etcd that was down within seconds, not minutes.
		DialOptions: []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 200 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 2 * time.Second},
			MinConnectTimeout: dialTimeout,
		})},
	}
	anonymous, err := clientv3.New(conf)
	if err != nil {
		return nil, fmt.Errorf("open discovery store in etcd: %w", err)
	}

	// gRPC connects on first use. With a user, that would be in explainTimeoutCause, which has no time to wait for it.
	anonymous.ActiveConnection().Connect()
	conf.Username, conf.Password = c.User, c.Password
	return start(anonymous, conf, c), nil
}

func start(anonymous *clientv3.Client, conf clientv3.Config, c Config) *Store {
	ctx, cancel := context.WithCancel(context.Background())
	s := &Store{anonymous: anonymous, login: login{changed: make(chan struct{})}, seed: maphash.MakeSeed(), quota: c.Quota, writes: make(chan write), stop: cancel}
	s.space = spaceChecker{endpoints: c.Endpoints, status: s.status, limit: c.Limit}
	for i := range s.locks {
		s.locks[i] = make(chan struct{}, 1)
	}

	if c.User == "" {
		s.login.set(anonymous, nil)
	} else {
		s.running.Go(func() { s.login.open(ctx, conf) })
	}

	s.running.Go(func() { s.watch(ctx) })
	s.running.Go(func() { s.writeBatches(ctx) })
	return s
}

func (s *Store) status(ctx context.Context, endpoint string) (*clientv3.StatusResponse, error) {
	client, err := s.login.get(ctx)
	if err != nil {
		return nil, err
	}
	return client.Status(ctx, endpoint)
}

// Close implements server.Store.
func (s *Store) Close() error {
	s.stop()
	s.running.Wait()
	err := s.anonymous.Close()
	if client, _, _ := s.login.state(); client != nil && client != s.anonymous {
		err = errors.Join(err, client.Close())
	}
	return err
}

// lock serializes the changes to one token within this instance, because concurrent ones would
// conflict.
func (s *Store) lock(ctx context.Context, token string) (unlock func(), err error) {
	l := s.locks[maphash.String(s.seed, token)%stripes]
	select {
	case l <- struct{}{}:
		return func() { <-l }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func tokenKey(token string) string      { return root + "tokens/" + token }
func memberPrefix(token string) string  { return root + "members/" + token + "/" }
func memberKey(token, id string) string { return memberPrefix(token) + id }

func wrap(operation string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", operation, err)
}

// cacheSize is the number of entries in each of the two generations of a cache.
const cacheSize = 1024

// cache holds the most recently stored values of keys in etcd. They may be stale, because another
// instance of the service may have changed them. The zero value is ready to use.
type cache[V any] struct {
	mu           sync.Mutex
	fresh, older map[string]V
}

func (c *cache[V]) get(key string) (v V, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if v, ok = c.fresh[key]; !ok {
		v, ok = c.older[key]
	}
	return v, ok
}

func (c *cache[V]) put(key string, v V) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fresh == nil || len(c.fresh) >= cacheSize {
		c.fresh, c.older = map[string]V{}, c.fresh
	}
	c.fresh[key] = v
}

func (c *cache[V]) drop(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.fresh, key)
	delete(c.older, key)
}
