package liar

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

var one = Story{Version: "3.6.16", Cluster: 0xc1, Self: 7, Leader: 7, Term: 1 << 40,
	Members: []cluster.Member{{ID: 7, Name: "liar", PeerURLs: []string{"http://127.0.0.1:1"}, ClientURLs: []string{"http://127.0.0.1:2"}}}}

func tell(t *testing.T, s Story) (*Liar, string) {
	t.Helper()
	var ports Ports
	for _, port := range []*net.Listener{&ports.Client, &ports.Peer} {
		var err error
		if *port, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			t.Fatal(err)
		}
	}
	l := Serve(ports, s)
	t.Cleanup(func() { l.Close() })
	return l, ports.Client.Addr().String()
}

func client(t *testing.T, url string, config *tls.Config) *clientv3.Client {
	t.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{url}, TLS: config, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// TestGRPC checks that etcd's own client accepts the liar as an etcd.
func TestGRPC(t *testing.T) {
	s := one
	s.Alarms = []Alarm{{"CORRUPT", 7}}
	s.Keys = map[string]Key{"k": {Value: "v", Lease: 1, Left: 9e9 * time.Second}}
	l, addr := tell(t, s)
	c, ctx := client(t, "http://"+addr, nil), t.Context()
	if got, err := c.Status(ctx, "http://"+addr); err != nil || got.Leader != 7 || got.RaftTerm != 1<<40 || got.Header.ClusterId != 0xc1 {
		t.Errorf("status %v, %v", got, err)
	}

	if got, err := c.AlarmList(ctx); err != nil || len(got.Alarms) != 1 || got.Alarms[0].Alarm != pb.AlarmType_CORRUPT {
		t.Errorf("alarms %v, %v", got, err)
	}

	if got, err := c.Get(ctx, "k"); err != nil || string(got.Kvs[0].Value) != "v" {
		t.Errorf("key %v, %v", got, err)
	}

	if got, err := c.TimeToLive(ctx, 1); err != nil || got.TTL != 9e9 {
		t.Errorf("lease %v, %v", got, err)
	}

	if changes := l.Changes(); len(changes) != 0 {
		t.Errorf("reads are recorded as changes: %q", changes)
	}

	if got, err := c.MemberAdd(ctx, []string{"http://127.0.0.1:3"}); err != nil || len(got.Members) != 2 {
		t.Errorf("added %v, %v", got, err)
	}

	claimed, err := c.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision("intent"), "=", 0)).Then(clientv3.OpPut("intent", "x")).Commit()
	if err != nil || !claimed.Succeeded {
		t.Errorf("transaction %v, %v", claimed, err)
	}

	if changes := l.Changes(); len(changes) != 2 || !strings.HasPrefix(changes[0], "MemberAdd") || changes[1] != "Put intent x" {
		t.Errorf("changes %q", changes)
	}
}

// TestPassword checks that a liar asks for a password and records who sent it.
func TestPassword(t *testing.T) {
	s := one
	s.Wants = UserForKeys
	l, addr := tell(t, s)
	c := client(t, "http://"+addr, nil)
	if _, err := c.MemberList(t.Context()); err != nil {
		t.Errorf("members: %v", err)
	}

	if _, err := c.Get(t.Context(), "k"); !errors.Is(err, rpctypes.ErrUserEmpty) {
		t.Errorf("key: %v", err)
	}

	if _, err := c.Authenticate(t.Context(), "root", "secret"); err != nil || !slices.Equal(l.Passwords(), []string{"Authenticate root"}) {
		t.Errorf("passwords %q, %v", l.Passwords(), err)
	}
}

// TestTLS serves with a certificate that no client can verify.
func TestTLS(t *testing.T) {
	lab := cluster.New(t)
	certs := lab.ForeignCerts("liar", "127.0.0.1")
	s := one
	var err error
	if s.TLS, err = Certificate(certs.Cert, certs.Key); err != nil {
		t.Fatal(err)
	}

	_, addr := tell(t, s)
	if res, err := http.Get("https://" + addr + "/version"); err == nil {
		res.Body.Close()
		t.Error("the certificate is trusted")
	}

	if _, err := client(t, "https://"+addr, &tls.Config{InsecureSkipVerify: true}).MemberList(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestEndless checks that an endless answer continues until the client closes the
// connection.
func TestEndless(t *testing.T) {
	s := one
	s.Endless = true
	_, addr := tell(t, s)
	res, err := http.Get("http://" + addr + "/version")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if n, err := io.CopyN(io.Discard, res.Body, 10<<20); err != nil {
		t.Errorf("the answer ended after %d bytes: %v", n, err)
	}
}

// TestSlow checks that a delayed or slow answer arrives in the end.
func TestSlow(t *testing.T) {
	for _, s := range []Story{{Delay: 50 * time.Millisecond}, {Drip: time.Millisecond}} {
		story := one
		story.Delay, story.Drip = s.Delay, s.Drip
		_, addr := tell(t, story)
		late, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		_, err := client(t, "http://"+addr, nil).MemberList(late)
		cancel()
		if err == nil {
			t.Errorf("%+v: the answer was not delayed", s)
		}
		if _, err := client(t, "http://"+addr, nil).MemberList(t.Context()); err != nil {
			t.Errorf("%+v: %v", s, err)
		}
	}
}
