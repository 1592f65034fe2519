package scenario

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// NeedPatroni skips the test if this machine cannot run Patroni and PostgreSQL.
func NeedPatroni(t *testing.T) {
	t.Helper()
	if err := cluster.CanRunPatroni(); err != nil {
		t.Skipf("Patroni is NOT TESTED: %v", err)
	}
}

// OldPatroni4Modules returns the directory with the Python modules of Debian 13's Patroni, or skips the test.
func OldPatroni4Modules(t *testing.T) string {
	t.Helper()
	return patroniModules(t, "trixie")
}

// CurrentPatroniModules is like OldPatroni4Modules for cluster.CurrentPatroni.
func CurrentPatroniModules(t *testing.T) string {
	t.Helper()
	return patroniModules(t, "sid")
}

// EachPatroni returns the current Patroni and both old ones, by a name for a subtest.
func EachPatroni(t *testing.T) map[string]string {
	t.Helper()
	NeedPatroni(t)
	return map[string]string{"current": cluster.CurrentPatroni, "old3": cluster.OldPatroni3, "old4": OldPatroni4Modules(t)}
}

func patroniModules(t *testing.T, suite string) string {
	t.Helper()
	modules, err := cluster.PatroniModules(suite)
	if err != nil {
		t.Skipf("Patroni is NOT TESTED: %v", err)
	}
	return modules
}

// TransferLeadership makes the other of two hosts the leader, which raises the raft term.
func (s *Scenario) TransferLeadership(pair []*cluster.Host) {
	s.Helper()
	s.Lab.WaitFor("the leader to hand over", func(context.Context) error {
		leader := s.Lab.WaitLeader(pair...)
		next, _ := leader.Membership().Of(Without(pair, leader)[0])
		_, err := leader.Client().MoveLeader(s.Context(), next.ID) // fails if an election intervenes
		return err
	})
}

// WantPostgresWrites waits until Patroni renews its leader key in the host's cluster, and PostgreSQL accepts
// a write. A write alone proves little, because Patroni may not have noticed yet that it has lost etcd.
func (s *Scenario) WantPostgresWrites(p *cluster.Patroni, at *cluster.Host) {
	s.Helper()
	client, least := at.Client(), int64(0)
	s.Lab.WaitFor("Patroni to renew its leader key", func(ctx context.Context) error {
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

	s.Lab.WaitFor("PostgreSQL to take a write", p.TryWrite)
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

// WantPostgresReadOnly waits until Patroni has demoted PostgreSQL, as it does without etcd.
func (s *Scenario) WantPostgresReadOnly(p *cluster.Patroni) {
	s.Helper()
	s.Lab.WaitFor("Patroni to demote PostgreSQL", func(ctx context.Context) error {
		err := p.TryWrite(ctx)
		if err != nil && strings.Contains(err.Error(), "read-only transaction") {
			return nil
		}
		return errors.Join(errors.New("it is not read-only"), err)
	})
}

// RenewedPatroniLease returns the lease of Patroni's leader key once it has seen two renewals. One is not enough, because a
// newly elected etcd leader also renews the lease.
func (s *SecretCluster) RenewedPatroniLease(at *cluster.Host) (lease clientv3.LeaseID) {
	s.Helper()
	admin := s.Admin(at)
	renewals := 0
	before := int64(0)
	s.Lab.WaitFor("Patroni to renew its leader key", func(ctx context.Context) error {
		found, err := admin.Get(ctx, "/service/test/leader")
		if err != nil || len(found.Kvs) == 0 {
			return errors.Join(errors.New("there is no leader key"), err)
		}

		lease = clientv3.LeaseID(found.Kvs[0].Lease)
		left, err := admin.TimeToLive(ctx, lease)
		if err != nil {
			return err
		}

		if before != 0 && left.TTL > before {
			renewals++
		}

		if before = left.TTL; renewals < 2 {
			return fmt.Errorf("%d renewals, and %d s left", renewals, left.TTL)
		}

		return nil
	})

	return lease
}
