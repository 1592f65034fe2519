package security

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestPatroniAsClient runs Patroni with the configuration that client add prints, against an etcd that lists its
// members only after a login. Patroni must keep the same lease for longer than its TTL, and through the loss of the
// member that it talks to.
func TestPatroniAsClient(t *testing.T) {
	slots.Parallel(t)
	for name, modules := range scenario.EachPatroni(t) {
		for _, version := range etcds.Some(t.Name()+name, etcds.Since("3.5")...) {
			t.Run(name+"/"+version, func(t *testing.T) { patroniAsClient(t, modules, version) })
		}
	}
}

func patroniAsClient(t *testing.T, modules, version string) {
	s := scenario.NewSecretCluster(t, 3, version)
	s.Bootstrap()
	patroni := s.Lab.StartPatroniWith(modules, func(dir string) string {
		return s.AddClient(s.Hosts[0], "patroni", "--prefix=/service/", cluster.PatroniVersionFlag(modules), "--out="+filepath.Join(dir, "etcd")).Patroni
	})

	s.Lab.WaitFor("PostgreSQL to take a write", patroni.TryWrite)
	first := s.RenewedPatroniLease(s.Hosts[0])
	s.Hosts[0].Kill() // the first of the printed hosts
	for ttlOver := time.Now().Add(20 * time.Second); time.Now().Before(ttlOver); {
		if s.RenewedPatroniLease(s.Hosts[1]) != first {
			t.Fatalf("the leader key has another lease:\n%s", patroni.Log())
		}
	}

	if log := patroni.Log(); !strings.Contains(log, "Selected new etcd server") {
		t.Errorf("Patroni has not used the lost member:\n%s", log)
	}

	s.Lab.WaitFor("PostgreSQL to take a write", patroni.TryWrite)
}

// TestPatroniWithoutAuth runs Patroni with the configuration for a cluster that has mutual TLS, but no auth.
func TestPatroniWithoutAuth(t *testing.T) {
	scenario.NeedPatroni(t)
	s := scenario.NewSecretCluster(t, 1, etcds.Some(t.Name(), etcds.Since("3.6")...)[0])
	s.Bootstrap()
	patroni := s.Lab.StartPatroniWith(cluster.CurrentPatroni, func(dir string) string {
		return s.AddClient(s.Hosts[0], "patroni", "--auth=no", "--prefix=/service/", cluster.PatroniVersionFlag(cluster.CurrentPatroni),
			"--out="+filepath.Join(dir, "etcd")).Patroni
	})
	s.Lab.WaitFor("PostgreSQL to take a write", patroni.TryWrite)
}
