//go:build long

package patroni

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestGroupBehindHAProxy replaces all hosts of a group under a Patroni that has the settings which client add prints on
// the operator's machine. HAProxy has the configuration of the manual. Patroni must keep its leader key and its lease,
// with the manual's one exception: an old Patroni can lose the key if its member goes away while it renews the lease.
func TestGroupBehindHAProxy(t *testing.T) {
	slots.Parallel(t)
	need.Programs(t, "the load balancer", "haproxy")
	for name, modules := range scenario.EachPatroni(t) {
		t.Run(name, func(t *testing.T) { groupBehindHAProxy(t, modules) })
	}
}

func groupBehindHAProxy(t *testing.T, modules string) {
	g := scenario.NewLaunchedGroup(scenario.New(t, 3))
	hosts, balancer := g.Lab.Hosts(6, etcds.Some(t.Name(), etcds.Since("3.6")...)[0]), g.Lab.Host(etcds.Newest())
	g.HostFlags = []string{"--cert-names=" + balancer.Addr}
	// As in a cluster that has run for a while, a new member starts from a snapshot, and so knows no earlier login token.
	g.EtcdFlags = []string{"--snapshot-count=10", "--snapshot-catchup-entries=5"}
	g.Launch(hosts[:3]...)
	startHAProxy(t, balancer, hosts)
	patroni := g.Lab.StartPatroniWith(modules, func(dir string) string {
		var app scenario.Application
		r := g.Operator("client", "add", "patroni", "--prefix=/service/", "-o=json", cluster.PatroniVersionFlag(modules), "--out="+filepath.Join(dir, "etcd"))
		if json.Unmarshal([]byte(r.Stdout), &app) != nil || !strings.Contains(app.Patroni, `hosts: "`+balancer.Addr+`:2379"`) {
			t.Fatalf("client add: %s", r)
		}
		return app.Patroni
	})

	w := &primaryWatch{SecretCluster: &scenario.SecretCluster{T: t, Lab: g.Lab}, patroni: patroni}
	w.useDefaultTimeouts(hosts[0])
	w.begin(hosts[0])
	isOld := modules != cluster.CurrentPatroni
	for i, h := range hosts[3:] {
		outdateLog(g, w.Admin(hosts[i]))
		g.Launch(h)
		scenario.WaitLogged(g.Lab, h, "applied snapshot")
		w.wantKept(w.RenewedPatroniLease(h), "the launch of "+h.Name)

		g.Terminate(hosts[i])
		lease := w.RenewedPatroniLease(h)
		if isOld && w.wasRenewalRejected() {
			t.Logf("%s went away during a renewal, so Patroni only has to bring the primary back", hosts[i].Name)
			w.begin(h)
			continue
		}
		w.wantKept(lease, "the termination of "+hosts[i].Name)
	}
}

// primaryWatch checks that a node of Patroni has been the primary without interruption since begin.
type primaryWatch struct {
	*scenario.SecretCluster
	patroni   *cluster.Patroni
	lease     clientv3.LeaseID
	logOffset int
}

// useDefaultTimeouts meets the manual's condition on retry_timeout. That of the harness is hardly longer than HAProxy needs.
func (w *primaryWatch) useDefaultTimeouts(at *cluster.Host) {
	w.Helper()
	first := w.RenewedPatroniLease(at)
	admin := w.Admin(at)
	if _, err := admin.Put(w.Context(), "/service/test/config", `{"ttl":30,"retry_timeout":10,"loop_wait":2}`); err != nil {
		w.Fatal(err)
	}

	w.Lab.WaitFor("Patroni to take a lease with the new TTL", func(ctx context.Context) error {
		found, err := admin.Get(ctx, "/service/test/leader")
		if err != nil {
			return err
		}
		if len(found.Kvs) == 0 || clientv3.LeaseID(found.Kvs[0].Lease) == first {
			return fmt.Errorf("the leader key is %v", found.Kvs)
		}
		return nil
	})
}

func (w *primaryWatch) begin(at *cluster.Host) {
	w.Helper()
	w.Lab.WaitFor("PostgreSQL to take a write", w.patroni.TryWrite)
	w.lease = w.RenewedPatroniLease(at)
	w.logOffset = len(w.patroni.Log())
}

func (w *primaryWatch) recentLog() string { return w.patroni.Log()[w.logOffset:] }

// wasRenewalRejected reports whether etcd has answered a renewal with an error. A timeout is logged differently.
func (w *primaryWatch) wasRenewalRejected() bool {
	before, _, failed := strings.Cut(w.recentLog(), "failed to update leader lock")
	return failed && strings.Contains(before, "in lease_keepalive")
}

func (w *primaryWatch) wantKept(lease clientv3.LeaseID, event string) {
	w.Helper()
	if lease != w.lease {
		w.Fatalf("after %s, the leader key has another lease:\n%s", event, w.recentLog())
	}
	if strings.Contains(strings.ToLower(w.recentLog()), "demot") {
		w.Fatalf("after %s, the primary was demoted:\n%s", event, w.recentLog())
	}
	if err := w.patroni.TryWrite(w.Context()); err != nil {
		w.Fatalf("after %s, PostgreSQL takes no write: %v\n%s", event, err, w.recentLog())
	}
}

func startHAProxy(t *testing.T, at *cluster.Host, hosts []*cluster.Host) {
	addresses := []string{"10.0.0.100:", at.Addr + ":"}
	for i, h := range hosts {
		addresses = append(addresses, fmt.Sprintf("10.0.0.%d:", i+1), h.Addr+":")
	}
	config := strings.NewReplacer(addresses...).Replace(page.After(t, "docs/reference/endpoints.md", "## A load balancer").Text)
	if strings.Contains(config, " 10.") {
		t.Fatalf("the manual has an address that is not one of this test:\n%s", config)
	}
	if err := os.WriteFile(filepath.Join(at.Dir(), "haproxy.cfg"), []byte(config), 0o644); err != nil {
		t.Fatal(err)
	}
	at.Shell("exec haproxy -db -f haproxy.cfg")
}

// outdateLog writes more entries than the members keep in their logs.
func outdateLog(g *scenario.LaunchedGroup, admin *clientv3.Client) {
	g.Helper()
	for range 120 {
		if _, err := admin.Put(g.Context(), "filler", ""); err != nil {
			g.Fatal(err)
		}
	}
}
