//go:build tour

package patroni

import (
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
// the operator's machine. HAProxy has the configuration of the manual. Patroni must keep its leader key and its lease.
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
	g.Lab.WaitFor("PostgreSQL to take a write", patroni.TryWrite)
	s := &scenario.SecretCluster{T: t, Lab: g.Lab}
	first := s.RenewedPatroniLease(hosts[0])
	for i, h := range hosts[3:] {
		outdateLog(g, s.Admin(hosts[i]))
		g.Launch(h)
		scenario.WaitLogged(g.Lab, h, "applied snapshot")
		g.Terminate(hosts[i])
		if s.RenewedPatroniLease(h) != first {
			t.Fatalf("after %d replacements, the leader key has another lease:\n%s", i+1, patroni.Log())
		}
	}
	if err := patroni.TryWrite(t.Context()); err != nil || strings.Contains(strings.ToLower(patroni.Log()), "demot") {
		t.Errorf("the primary was not kept: %v\n%s", err, patroni.Log())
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
