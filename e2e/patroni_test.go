package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/machine"
)

// In each of these tests, one Patroni runs from the beginning to the end: nobody restarts it.

// TestPatroniAfterReplace replaces a member while Patroni runs, and then loses another one. The
// quorum on which Patroni depends has the new host in it.
func TestPatroniAfterReplace(t *testing.T) {
	needPatroni(t)
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.4")...)[0])
	s.found(hosts...)
	patroni := s.lab.StartPatroni("", hosts...)
	s.wantPostgresWrites(patroni, hosts[0])

	hosts[0].Kill()
	fresh := s.lab.Host(hosts[0].Version)
	s.boot("join-listed", fresh)
	s.wantPromoted(s.promote(fresh))
	s.lab.WaitHealthy(3, hosts[1], hosts[2], fresh)
	hosts[1].Kill()
	s.wantPostgresWrites(patroni, fresh)
}

// TestPatroniDuringUpkeep compares the hashes and defragments all members, the leader too. Patroni
// keeps its lease, and never demotes PostgreSQL.
func TestPatroniDuringUpkeep(t *testing.T) {
	needPatroni(t)
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.6")...)[0])
	s.found(hosts...)
	fillDatabase(t, hosts[0], 10_000, 30e6)
	patroni := s.lab.StartPatroni("", hosts...)
	s.wantPostgresWrites(patroni, hosts[0])
	leaderKey := func() (created, lease int64) {
		found, err := hosts[0].Client().Get(t.Context(), "/service/test/leader")
		if err != nil || len(found.Kvs) == 0 {
			t.Fatalf("no leader key: %v\n%s", err, patroni.Log())
		}
		return found.Kvs[0].CreateRevision, found.Kvs[0].Lease
	}
	created, lease := leaderKey()
	upkeep := func(h *cluster.Host, says string, flags ...string) {
		s.wantInOrder(s.command("maintain", h, flags...).Wait(), 0, says)
		if err := patroni.TryWrite(t.Context()); err != nil {
			t.Fatalf("after %q: %v\n%s", flags, err, patroni.Log())
		}
	}

	upkeep(hosts[0], "3 of 3 members", "--hashes=now")
	for _, h := range hosts {
		upkeep(h, "defragment member", "--defrag=now", "--hashes=no")
	}
	s.wantPostgresWrites(patroni, hosts[0])
	if c, l := leaderKey(); c != created || l != lease || strings.Contains(strings.ToLower(patroni.Log()), "demot") {
		t.Errorf("Patroni has lost its leader key, or demoted PostgreSQL:\n%s", patroni.Log())
	}
}

// TestPatroniAfterRecover recovers from a survivor that has missed elections and writes. Patroni 4
// takes a member for stale whose raft term is lower than one that it has seen.
func TestPatroniAfterRecover(t *testing.T) {
	needPatroni(t)
	modules := patroni4(t)
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.5")...)[0]) // without pre-vote, the survivor's own term runs ahead
	s.found(hosts...)
	survivor, others := hosts[0], hosts[1:]
	survivor.Stop()
	for range 6 {
		s.handOver(others)
	}
	patroni := s.lab.StartPatroni(modules, hosts...)
	s.wantPostgresWrites(patroni, others[0])

	for _, h := range others {
		h.Kill()
	}
	s.wantPostgresReadOnly(patroni)
	l := &loss{site: s, hosts: hosts, survivor: survivor, survivors: hosts[:1]}
	l.planned()
	l.wantApplied(l.recovered())
	s.wantPostgresWrites(patroni, survivor)
}

// TestPatroniAfterRestore restores a cluster with auth. Patroni's token has a raft index of the
// former cluster in it, and etcd waits for that index before it looks at the token.
func TestPatroniAfterRestore(t *testing.T) {
	needPatroni(t)
	util, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}
	s := newSite(t, 3)
	// Debian's Patroni reads the members before it logs in, which later releases of etcd refuse.
	hosts := s.lab.Hosts(3, etcds.Spread(t.Name(), []string{"3.4.34", "3.5.16"})[0])
	s.found(hosts...)
	for i := range 100 { // more entries than the restored cluster gets during this test
		hosts[0].Put("key", fmt.Sprint(i))
	}
	hosts[0].EnableAuth()
	patroni := s.lab.StartPatroni("", hosts...)
	s.wantPostgresWrites(patroni, hosts[0])
	dir, root := t.TempDir(), as(t, cluster.Root)
	if r := s.lab.Elastic(s.save(hosts[0], dir, root...)...); r.Code != 0 {
		t.Fatalf("save: %s", r)
	}

	for _, h := range hosts {
		h.Kill()
	}
	s.wantPostgresReadOnly(patroni)
	s.wantEnd(s.command("restore", hosts[0], append(root, "--yes", "--etcdutl="+util, dir)...).Wait(), 0, "restore-done")
	s.boot(resume, hosts[0], root...)
	s.wantPostgresWrites(patroni, hosts[0])
}

func needPatroni(t *testing.T) {
	t.Helper()
	if err := cluster.CanRunPatroni(); err != nil {
		t.Skipf("Patroni is NOT TESTED: %v", err)
	}
}

// patroni4 returns the Python modules of Debian 13's Patroni.
func patroni4(t *testing.T) string {
	t.Helper()
	root := machine.Root(t, "trixie")
	modules := filepath.Join(root, "opt/patroni/usr/lib/python3/dist-packages")
	if _, err := os.Stat(modules); err != nil {
		t.Skipf("Patroni 4 is NOT TESTED: %s does not have it: remove that, and run make rootfs", root)
	}
	return modules
}

// handOver raises the raft term: the leader of two hosts hands over to the other one.
func (s *site) handOver(pair []*cluster.Host) {
	s.Helper()
	s.lab.WaitFor("the leader to hand over", func(context.Context) error {
		leader := s.lab.WaitLeader(pair...)
		next, _ := leader.Membership().Of(without(pair, leader)[0])
		_, err := leader.Client().MoveLeader(s.Context(), next.ID) // fails if an election comes between
		return err
	})
}

// wantPostgresWrites waits until Patroni renews its leader key in the cluster of a host, and
// PostgreSQL takes a write. A write alone proves little: Patroni may not have noticed yet that
// it has lost etcd.
func (s *site) wantPostgresWrites(p *cluster.Patroni, at *cluster.Host) {
	s.Helper()
	client, least := at.Client(), int64(0)
	s.lab.WaitFor("Patroni to renew its leader key", func(ctx context.Context) error {
		left, err := leaseLeft(ctx, client, "/service/test/leader")
		switch {
		case err != nil:
			return err
		case least != 0 && left > least:
			return nil
		}
		least = left
		return fmt.Errorf("its lease has %d s left", left)
	})
	s.lab.WaitFor("PostgreSQL to take a write", p.TryWrite)
}

// leaseLeft returns the seconds until a key expires.
func leaseLeft(ctx context.Context, client *clientv3.Client, key string) (int64, error) {
	found, err := client.Get(ctx, key)
	if err != nil || len(found.Kvs) == 0 {
		return 0, errors.Join(fmt.Errorf("there is no key %s", key), err)
	}
	lease, err := client.TimeToLive(ctx, clientv3.LeaseID(found.Kvs[0].Lease))
	if err != nil {
		return 0, err
	}
	return lease.TTL, nil
}

// wantPostgresReadOnly waits until Patroni has demoted PostgreSQL, as it does without etcd.
func (s *site) wantPostgresReadOnly(p *cluster.Patroni) {
	s.Helper()
	s.lab.WaitFor("Patroni to demote PostgreSQL", func(ctx context.Context) error {
		err := p.TryWrite(ctx)
		if err != nil && strings.Contains(err.Error(), "read-only transaction") {
			return nil
		}
		return errors.Join(errors.New("it is not read-only"), err)
	})
}
