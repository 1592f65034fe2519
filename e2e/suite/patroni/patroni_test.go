package patroni

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// In each of these tests, one Patroni runs from the beginning to the end, and is never restarted.

// TestPatroniAfterReplace replaces a member while Patroni runs, and then kills another one. The quorum on which Patroni
// depends then includes the new host.
func TestPatroniAfterReplace(t *testing.T) {
	scenario.NeedPatroni(t)
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.4")...)[0])
	s.Bootstrap(hosts...)
	patroni := s.Lab.StartPatroni(cluster.CurrentPatroni, hosts...)
	s.WantPostgresWrites(patroni, hosts[0])

	hosts[0].Kill()
	fresh := s.Lab.Host(hosts[0].Version)
	s.Boot("join-listed", fresh)
	s.WantPromoted(s.Promote(fresh))
	s.Lab.WaitHealthy(3, hosts[1], hosts[2], fresh)
	hosts[1].Kill()
	s.WantPostgresWrites(patroni, fresh)
}

// TestPatroniDuringMaintenance compares the hashes and defragments all members, the leader too. Patroni
// keeps its lease, and never demotes PostgreSQL.
func TestPatroniDuringMaintenance(t *testing.T) {
	scenario.NeedPatroni(t)
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.6")...)[0])
	s.Bootstrap(hosts...)
	scenario.FillDatabase(t, hosts[0], 10_000, 30e6)
	patroni := s.Lab.StartPatroni(cluster.CurrentPatroni, hosts...)
	s.WantPostgresWrites(patroni, hosts[0])
	leaderKey := func() (created, lease int64) {
		found, err := hosts[0].Client().Get(t.Context(), "/service/test/leader")
		if err != nil || len(found.Kvs) == 0 {
			t.Fatalf("no leader key: %v\n%s", err, patroni.Log())
		}
		return found.Kvs[0].CreateRevision, found.Kvs[0].Lease
	}

	created, lease := leaderKey()
	maintain := func(h *cluster.Host, says string, flags ...string) {
		s.WantInOrder(s.Command("maintain", h, flags...).Wait(), 0, says)
		if err := patroni.TryWrite(t.Context()); err != nil {
			t.Fatalf("after %q: %v\n%s", flags, err, patroni.Log())
		}
	}

	maintain(hosts[0], "3 of 3 members", "--hashes=now")
	for _, h := range hosts {
		maintain(h, "defragment member", "--defrag=now", "--hashes=no")
	}

	s.WantPostgresWrites(patroni, hosts[0])
	if c, l := leaderKey(); c != created || l != lease || strings.Contains(strings.ToLower(patroni.Log()), "demot") {
		t.Errorf("Patroni has lost its leader key, or demoted PostgreSQL:\n%s", patroni.Log())
	}
}

// TestPatroniAfterRecover recovers from a survivor that has missed elections and writes. Patroni 4 treats a member as
// stale if its raft term is lower than one that Patroni has seen before.
func TestPatroniAfterRecover(t *testing.T) {
	scenario.NeedPatroni(t)
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.5")...)[0]) // without pre-vote, the survivor's own term runs ahead
	s.Bootstrap(hosts...)
	survivor, others := hosts[0], hosts[1:]
	survivor.Stop()
	for range 6 {
		s.TransferLeadership(others)
	}

	patroni := s.Lab.StartPatroni(cluster.CurrentPatroni, hosts...)
	s.WantPostgresWrites(patroni, others[0])

	for _, h := range others {
		h.Kill()
	}

	s.WantPostgresReadOnly(patroni)
	l := &scenario.QuorumLoss{Scenario: s, Hosts: hosts, Survivor: survivor, Survivors: hosts[:1]}
	l.MakePlan()
	l.WantApplied(l.Recover())
	s.WantPostgresWrites(patroni, survivor)
}

// TestPatroniAfterRestore restores a cluster with auth. Patroni's auth token contains a raft index of the former
// cluster, and etcd waits for that index before it validates the token.
func TestPatroniAfterRestore(t *testing.T) {
	slots.Parallel(t)
	scenario.NeedPatroni(t)
	t.Run("current", func(t *testing.T) {
		patroniAfterRestore(t, cluster.CurrentPatroni, etcds.Some(t.Name(), etcds.Since("3.6")...)[0])
	})
	t.Run("old", func(t *testing.T) { // it reads the members before it logs in, which later releases of etcd refuse
		patroniAfterRestore(t, cluster.OldPatroni3, etcds.Spread(t.Name(), []string{"3.4.34", "3.5.16"})[0])
	})
}

func patroniAfterRestore(t *testing.T, modules, version string) {
	util, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}

	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, version)
	s.Bootstrap(hosts...)
	for i := range 100 { // more entries than the restored cluster gets during this test
		hosts[0].Put("key", fmt.Sprint(i))
	}

	hosts[0].EnableAuth()
	patroni := s.Lab.StartPatroni(modules, hosts...)
	s.WantPostgresWrites(patroni, hosts[0])
	dir, root := t.TempDir(), scenario.LoginFlags(t, cluster.Root)
	if r := s.Lab.Elastic(s.SnapshotArgs(hosts[0], dir, root...)...); r.Code != 0 {
		t.Fatalf("save: %s", r)
	}

	for _, h := range hosts {
		h.Kill()
	}

	s.WantPostgresReadOnly(patroni)
	s.WantExit(s.Command("restore", hosts[0], append(root, "--yes", "--etcdutl="+util, dir)...).Wait(), 0, "restore-done")
	s.Boot(scenario.ResumeReasons, hosts[0], root...)
	s.Lab.WaitHealthy(1, hosts[0])
	s.WantPostgresWrites(patroni, hosts[0]) // without systemd, the election of a single node is not held
}
