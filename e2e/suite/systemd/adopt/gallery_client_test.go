package adopt

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// client connects to members of the host's cluster. If login is set, it logs in as root.
func (h *shapedHost) client(login bool, addrs ...string) (c *clientv3.Client) {
	h.Helper()
	config := clientv3.Config{
		Logger: zap.NewNop(), DialTimeout: 5 * time.Second,
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(h.site.Dial), grpc.WithConnectParams(systemd.ReconnectSoon)},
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
	c := h.client(false, secondAddr)
	h.waitFor("auth", func(ctx context.Context) error { return cluster.EnableAuthForRoot(ctx, c) })
}

func (h *shapedHost) startWriter() *systemd.KeyWriter {
	h.Helper()
	ctx, cancel := context.WithCancel(h.Context())
	w := &systemd.KeyWriter{Cancel: cancel}
	go w.Run(ctx, h.client(h.auth, shapedAddr, secondAddr, thirdAddr))
	return w
}

func (h *shapedHost) waitWrite(w *systemd.KeyWriter) {
	h.Helper()
	before := w.Acknowledged.Load()
	h.waitFor("another write", func(context.Context) error {
		if w.Acknowledged.Load() == before {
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
	if lost := systemd.LostKeys(got, n); len(lost) > 0 {
		h.Errorf("of %d acknowledged writes, these are lost: %q", n, lost)
	}
}
