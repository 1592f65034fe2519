package e2e

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/sttts/elastic-etcd/e2e/cluster"
)

// reconnectSoon lets a client notice at once that a member is back.
var reconnectSoon = grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: time.Second / 4, Multiplier: 1, MaxDelay: time.Second / 4}, MinConnectTimeout: 5 * time.Second}

// client connects to members of the host's cluster, as root if it shall log in.
func (h *shapedHost) client(login bool, addrs ...string) (c *clientv3.Client) {
	h.Helper()
	config := clientv3.Config{
		Logger: zap.NewNop(), DialTimeout: 5 * time.Second,
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(h.site.Dial), grpc.WithConnectParams(reconnectSoon)},
	}
	for _, addr := range addrs {
		config.Endpoints = append(config.Endpoints, h.url(addr, 2379))
	}
	if h.tls != noTLS {
		config.TLS = h.lab.ClientTLS()
	}
	if login {
		config.Username, config.Password = cluster.Root.Name, cluster.Root.Password
	}
	h.waitFor("a client", func(context.Context) (err error) {
		c, err = clientv3.New(config)
		return err
	})
	h.Cleanup(func() { _ = c.Close() })
	return c
}

func (h *shapedHost) waitFor(what string, check func(ctx context.Context) error) {
	h.Helper()
	h.m.WaitFor(what, h.unit, func() error {
		ctx, cancel := context.WithTimeout(h.Context(), 10*time.Second)
		defer cancel()
		return check(ctx)
	})
}

func (h *shapedHost) enableAuth() {
	h.Helper()
	c, root := h.client(false, secondAddr), cluster.Root
	h.waitFor("auth", func(ctx context.Context) error {
		// These fail if an earlier attempt has done them. If none has, AuthEnable fails.
		_, _ = c.UserAdd(ctx, root.Name, root.Password)
		_, _ = c.RoleAdd(ctx, "root")
		_, _ = c.UserGrantRole(ctx, root.Name, "root")
		_, err := c.AuthEnable(ctx)
		return err
	})
}

// keyWriter writes the keys w/0, w/1 and so on. It tries each until the cluster acknowledges it.
type keyWriter struct {
	acknowledged atomic.Int64
	longestPause atomic.Int64 // between two acknowledgements, in nanoseconds
	cancel       context.CancelFunc
}

func (h *shapedHost) startWriter() *keyWriter {
	h.Helper()
	ctx, cancel := context.WithCancel(h.Context())
	w := &keyWriter{cancel: cancel}
	go w.run(ctx, h.client(h.auth, shapedAddr, secondAddr, thirdAddr))
	return w
}

func (w *keyWriter) run(ctx context.Context, c *clientv3.Client) {
	last := time.Now()
	for pace := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-pace {
		attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
		if _, err := c.Put(attempt, fmt.Sprint("w/", w.acknowledged.Load()), ""); err == nil {
			w.acknowledged.Add(1)
			w.longestPause.Store(max(w.longestPause.Load(), int64(time.Since(last))))
			last = time.Now()
		}
		cancel()
	}
}

// stop returns the number of acknowledged writes.
func (w *keyWriter) stop() int64 {
	w.cancel()
	return w.acknowledged.Load()
}

func (h *shapedHost) waitWrite(w *keyWriter) {
	h.Helper()
	before := w.acknowledged.Load()
	h.waitFor("another write", func(context.Context) error {
		if w.acknowledged.Load() == before {
			return errors.New("none was acknowledged")
		}
		return nil
	})
}

// hasAll checks that the host's own etcd has the first n keys of the writer.
func (h *shapedHost) hasAll(n int64) {
	h.Helper()
	var got *clientv3.GetResponse
	h.waitFor("the keys", func(ctx context.Context) (err error) {
		got, err = h.own.Get(ctx, "w/", clientv3.WithPrefix())
		return err
	})
	if lost := lostKeys(got, n); len(lost) > 0 {
		h.Errorf("of %d acknowledged writes, these are lost: %q", n, lost)
	}
}

// lostKeys returns those of the writer's first n keys that a response lacks.
func lostKeys(got *clientv3.GetResponse, n int64) (lost []string) {
	has := map[string]bool{}
	for _, kv := range got.Kvs {
		has[string(kv.Key)] = true
	}
	for i := range n {
		if key := fmt.Sprint("w/", i); !has[key] {
			lost = append(lost, key)
		}
	}
	return lost
}
