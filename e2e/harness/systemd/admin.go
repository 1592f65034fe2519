package systemd

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// AdminClient returns a client of hosts from setup, which logs in as root. It is closed at the end of the test.
func (f *Fleet) AdminClient(hosts ...*machine.Machine) *clientv3.Client {
	f.Helper()
	cas, err := secret.ParseFile("the secret", []byte(hosts[0].Shell("cat /etc/elastic-etcd/secret")))
	if err != nil {
		f.Fatal(err)
	}

	config := clientv3.Config{
		TLS: cas.ClientTLS(secret.Admin()), Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(f.Dial), grpc.WithConnectParams(ReconnectSoon)},
	}
	for _, m := range hosts {
		config.Endpoints = append(config.Endpoints, "https://"+m.Addr+":2379")
	}

	c, err := clientv3.New(config)
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { _ = c.Close() })
	return c
}

// StartKeyWriter starts a KeyWriter. The result stops it, and checks that every acknowledged write is there.
func (f *Fleet) StartKeyWriter(c *clientv3.Client) (verify func()) {
	ctx, cancel := context.WithCancel(f.Context())
	w := &KeyWriter{Cancel: cancel}
	go w.Run(ctx, c)

	return func() {
		f.Helper()
		acknowledged := w.Stop()
		written, err := c.Get(f.Context(), "w/", clientv3.WithPrefix())
		if err != nil {
			f.Fatal(err)
		}
		if lost := LostKeys(written, acknowledged); acknowledged == 0 || len(lost) > 0 {
			f.Errorf("of %d acknowledged writes, these are lost: %q", acknowledged, lost)
		}
	}
}
