package membership

import (
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestMembershipLockAfterNoSpace runs two hosts. The first cannot write the membership lock because the store is full.
// Later it must still respect the lock that the second host takes.
func TestMembershipLockAfterNoSpace(t *testing.T) {
	s := scenario.New(t, 1)
	h := s.Lab.Host("3.6")
	r := s.Elastic(h)
	s.Want(r, 0, "found")
	h.StartWith(r.Stdout, "--quota-backend-bytes=65536")
	s.Lab.WaitHealthy(1, h)
	s.ExceedQuota(h)
	first := scenario.Observer{T: t, Lab: s.Lab, API: scenario.NewAPI(t, etcdapi.Config{}), Peer: h.PeerURL()}
	second := scenario.Observer{T: t, Lab: s.Lab, API: scenario.NewAPI(t, etcdapi.Config{}), Peer: h.PeerURL()}
	claimMembershipLock(first, "first")
	if c := first.Cluster(); c.NoLock == "" || c.Lock != nil {
		t.Fatalf("without space: %+v, %q", c.Lock, c.NoLock)
	}

	h.Stop()
	h.Resume()
	s.Lab.WaitHealthy(1, h)
	client := h.Client()
	if _, err := client.AlarmDisarm(t.Context(), &clientv3.AlarmMember{}); err != nil {
		t.Fatal(err)
	}

	claimMembershipLock(second, "second")
	for _, w := range []scenario.Observer{first, second} {
		if c := w.Cluster(); c.Lock == nil || c.Lock.Name != "second" {
			t.Errorf("with space: %+v, %q", c.Lock, c.NoLock)
		}
	}
}

// TestMembershipLockWithLongValue checks that a value that is too long to be received does not hide the membership
// lock.
func TestMembershipLockWithLongValue(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			h := s.Lab.Host(version)
			s.Bootstrap(h)
			first := scenario.Observer{T: t, Lab: s.Lab, API: scenario.NewAPI(t, etcdapi.Config{}), Peer: h.PeerURL()}
			second := scenario.Observer{T: t, Lab: s.Lab, API: scenario.NewAPI(t, etcdapi.Config{ProbeTimeout: time.Minute}), Peer: h.PeerURL()}
			claimMembershipLock(first, "first")
			h.Put(joiner.PendingJoinKey, strings.Repeat("x", 1_200_000))
			c := second.Cluster()
			if strings.HasPrefix(version, "2.") {
				if c.Lock == nil || !strings.Contains(c.Lock.Unclear, joiner.PendingJoinKey) {
					t.Errorf("%+v, %q", c.Lock, c.NoLock)
				}
				return
			}

			if c.Lock == nil || c.Lock.Name != "first" || c.Lock.Since.IsZero() || c.PendingJoin == nil || c.PendingJoin.Revision == 0 || c.NoLock != "" {
				t.Errorf("%+v, pending join %+v, %q", c.Lock, c.PendingJoin, c.NoLock)
			}

			h.Put(joiner.LockKey, strings.Repeat("x", 1_200_000))
			if c := second.Cluster(); c.Lock == nil || !strings.Contains(c.Lock.Unclear, "delete the key") {
				t.Errorf("%+v, %q", c.Lock, c.NoLock)
			}
		})
	}
}

func claimMembershipLock(w scenario.Observer, name string) {
	w.T.Helper()
	i := joiner.Lock{Name: name, PeerURLs: []string{"http://" + name + ":2380"}, Purpose: joiner.ToJoin}
	if err := w.API.Claim(w.T.Context(), w.Cluster().ID, &i); err != nil {
		w.T.Fatal(err)
	}
}
