package bench

import (
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// BenchmarkTermination compares two events in a group of three: the leader's host powers off, or the leader is
// restarted the way elastic-etcd restart does it. Meanwhile, a client writes to each member.
func BenchmarkTermination(b *testing.B) {
	s := newBench(b)
	compare(b, "no write is acknowledged while the leader's host powers off", "a restart of the leader, after a leadership transfer",
		func() time.Duration {
			defer s.refill()
			return s.pauseDuring(s.terminate)
		},
		func() time.Duration { return s.pauseDuring(s.restart) })
}

// connectedAfter is how long the members must have been connected before etcd accepts a membership change.
const connectedAfter = 6 * time.Second

// pauseDuring returns the longest pause of writes while something happens to the leader.
func (s *bench) pauseDuring(event func(leader *cluster.Host)) time.Duration {
	<-time.After(connectedAfter)
	var clients []*clientv3.Client
	for _, h := range s.hosts {
		clients = append(clients, h.Client())
	}
	leader := s.lab.WaitLeader(s.hosts...)
	return longestWithoutWrite(s.B, clients, func() { event(leader) })
}

func (s *bench) terminate(leader *cluster.Host) {
	if r := scenario.LeaveAtPowerOff(s.lab, leader, "--group", "--discovery="+s.token, "--etcd-version=3.6.0").Wait(); r.Code != 0 {
		s.Fatalf("leave: %s", r)
	}
	_ = leader.Etcd().TryStop() // a removed etcd exits by itself
	s.hosts = scenario.Without(s.hosts, leader)
	s.lab.WaitHealthy(2, s.hosts...)
}

func (s *bench) refill() {
	fresh := s.lab.Host(scenario.BenchmarkVersion)
	s.run(fresh, "join-listed", "--group")
	s.serve(fresh)
	s.hosts = append(s.hosts, fresh)
	s.lab.WaitHealthy(3, s.hosts...)
}

func (s *bench) restart(leader *cluster.Host) {
	next, _ := leader.Membership().Of(scenario.Without(s.hosts, leader)[0])
	if _, err := leader.Client().MoveLeader(s.Context(), next.ID); err != nil {
		s.Fatal(err)
	}
	<-time.After(1500 * time.Millisecond) // host.TransferPause
	leader.Stop()
	leader.Resume()
	s.lab.WaitHealthy(3, s.hosts...)
}
