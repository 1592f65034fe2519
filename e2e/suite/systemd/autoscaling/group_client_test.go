package autoscaling

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// groupClient is an application that writes all the time.
type groupClient struct {
	*clientv3.Client
	writer *systemd.KeyWriter
}

// bootstrap launches three hosts, and starts the application once they are a cluster.
func (g *group) bootstrap() {
	g.Helper()
	g.launch(3)
	g.waitForStatus()
	g.waitFor("a login for the application", func() error {
		_, err := g.ask("client add app --prefix w/ --out app")
		return err
	})
	ctx, cancel := context.WithCancel(g.Context())
	g.app = &groupClient{Client: g.connect(), writer: &systemd.KeyWriter{Cancel: cancel}}
	go g.app.writer.Run(ctx, g.app.Client)
	g.waitForWrite()
}

// connect logs in with the files that client add has written.
func (g *group) connect() (c *clientv3.Client) {
	g.Helper()
	file := func(name string) []byte { return []byte(g.operator.Run("cat", "/root/app/"+name)) }
	pair, err := tls.X509KeyPair(file("client.pem"), file("client-key.pem"))
	if err != nil {
		g.Fatal(err)
	}

	config := clientv3.Config{
		Endpoints: endpointsOf(g.hosts), Username: "app", Password: strings.TrimSpace(string(file("password"))),
		TLS:    &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()},
		Logger: zap.NewNop(), DialTimeout: 10 * time.Second,
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(g.Dial), grpc.WithConnectParams(systemd.ReconnectSoon)},
	}
	config.TLS.RootCAs.AppendCertsFromPEM(file("ca.pem"))
	g.waitFor("the application's connection", func() (err error) {
		c, err = clientv3.New(config)
		return err
	})

	g.Cleanup(func() { _ = c.Close() })
	return c
}

// waitForWrite waits until the cluster acknowledges a write that began after the call.
func (g *group) waitForWrite() {
	g.Helper()
	before := g.app.writer.Acknowledged.Load()
	g.waitFor("another write", func() error {
		if g.app.writer.Acknowledged.Load() < before+2 {
			return errors.New("none was acknowledged")
		}
		return nil
	})
}

// waitForVoters waits until etcd lists the hosts that are on as its voters, and no other member. It
// returns the member IDs.
func (g *group) waitForVoters() (ids []uint64) {
	g.Helper()
	want := slices.Sorted(slices.Values(endpointsOf(g.hosts)))
	g.waitFor(fmt.Sprint("the voters ", namesOf(g.hosts)), func() error {
		ctx, cancel := context.WithTimeout(g.Context(), 3*time.Second)
		defer cancel()
		list, err := g.app.MemberList(ctx)
		if err != nil {
			return err
		}

		var voters []string
		ids = nil
		for _, member := range list.Members {
			ids = append(ids, member.ID)
			if !member.IsLearner {
				voters = append(voters, member.ClientURLs...)
			}
		}

		if slices.Sort(voters); len(ids) != len(want) || !slices.Equal(voters, want) {
			return fmt.Errorf("the members are %v", list.Members)
		}

		return nil
	})

	g.waitForWrite()
	return slices.Sorted(slices.Values(ids))
}

// groupStatus is a part of the output of status.
type groupStatus struct {
	systemd.ClusterStatus
	Version string
}

// waitForStatus waits until status, given the secret and the token, shows as many healthy voters as hosts are on.
func (g *group) waitForStatus() (s groupStatus) {
	g.Helper()
	g.waitFor("a healthy cluster behind the token", func() error {
		out, err := g.ask("status -o json") // exits with 3 for a cluster of one or two
		s = groupStatus{}
		if json.Unmarshal([]byte(out), &s) != nil || s.Voters != len(g.hosts) || s.Healthy != len(g.hosts) {
			return errors.Join(errors.New("the status is "+out), err)
		}
		return nil
	})
	return s
}

// wantNoWriteLost stops the application, and checks that the cluster has every write that it has acknowledged.
func (g *group) wantNoWriteLost() {
	g.Helper()
	n := g.app.writer.Stop()
	g.waitForStatus()
	var got *clientv3.GetResponse
	g.waitFor("the keys", func() (err error) {
		ctx, cancel := context.WithTimeout(g.Context(), 10*time.Second)
		defer cancel()
		got, err = g.app.Get(ctx, "w/", clientv3.WithPrefix())
		return err
	})

	if lost := systemd.LostKeys(got, n); len(lost) > 0 {
		g.Errorf("of %d acknowledged writes, these are lost: %q", n, lost)
	}

	g.Logf("%d writes were acknowledged, and their longest pause was %s", n, time.Duration(g.app.writer.LongestPause.Load()).Round(100*time.Millisecond))
}
