package membership

import (
	"context"
	"encoding/json"
	"os"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestLeave shrinks a cluster from three members to one. The leader leaves first. A
// leave that endangers the quorum is refused.
func TestLeave(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			hosts[0].Put("key", "value")
			hosts = riskyLeaveIsRefused(s, hosts)
			for len(hosts) > 1 {
				leader := s.Lab.WaitLeader(hosts...)
				s.WantExit(s.Leave(leader), 0, "leave-done")
				leader.WaitExit()
				hosts = scenario.Without(hosts, leader)
				s.Lab.WaitHealthy(len(hosts), hosts...)
				s.WantExit(s.Leave(leader), 0, "leave-done") // nothing is left to do
			}

			s.WantKey(hosts[0], "value")
			s.WantSameMembers(hosts[0], func() { s.WantExit(s.Leave(hosts[0]), 78, "leave-last") })
			s.WantSameMembers(hosts[0], func() { s.WantExit(s.Leave(hosts[0], "-data-dir="+t.TempDir(), "-name=another"), 78, "leave-unclear") })
		})
	}
}

// TestLeaveDryRun: the dry run has the exit status of the real run, and takes none of its steps.
func TestLeaveDryRun(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, etcds.Some(t.Name())[0])
	s.Bootstrap(hosts...)
	leader := s.Lab.WaitLeader(hosts...)
	others := scenario.Without(hosts, leader)
	revision := func() int64 {
		answer, err := leader.Client().Get(t.Context(), "key")
		if err != nil {
			t.Fatal(err)
		}
		return answer.Header.Revision
	}

	before := revision()
	s.WantSameMembers(leader, func() {
		s.WantInOrder(s.Leave(leader, "--dry-run"), 0, "The removal is safe", "leave-leader", "leave-member", "leave-done")
		s.WantInOrder(s.Leave(others[0], "--dry-run", "-o", "json"), 0, `"plans"`, `"leave-member"`, `"leave-done"`)
		s.WantInOrder(s.Leave(leader, "--dry-run", "--at-poweroff"), 2, "has no dry run")
		s.WantExit(s.Leave(leader, "--dry-run", "-data-dir="+t.TempDir(), "-name=another"), 78, "leave-unclear")

		others[1].Kill()
		leader.Put("key", "the dead member falls behind")
		s.WantExit(s.Leave(others[0], "--dry-run"), 75, "quorum-at-risk")
	})

	if after := revision(); after != before+1 {
		t.Errorf("the revision went from %d to %d, want only the test's own write", before, after)
	}
}

func riskyLeaveIsRefused(s *scenario.Scenario, hosts []*cluster.Host) []*cluster.Host {
	s.Helper()
	hosts[2].Kill()
	s.Lab.WaitLeader(hosts[0], hosts[1])
	s.WantSameMembers(hosts[0], func() { s.WantWait(s.Command("leave", hosts[1]), "quorum-at-risk") })
	hosts[2].Resume()
	s.Lab.WaitHealthy(3, hosts...)
	return hosts
}

// TestLeaveByData runs leave without a peer URL, so that only the data identifies the member. The host must not mistake
// the membership lock of another host without a usable URL for its own.
func TestLeaveByData(t *testing.T) {
	s := scenario.New(t, 4)
	hosts := s.Lab.Hosts(4, "3.6")
	s.Bootstrap(hosts...)
	s.ExpireMembershipLock(hosts[0]) // an initial member that started late may have left the lock behind
	leave := func(h *cluster.Host) *cluster.Running {
		return s.Lab.ElasticStart(cluster.Command{Args: append([]string{"leave", "-name=" + h.Name, "-data-dir=" + h.DataDir}, s.Flags(h, scenario.EndpointsFlag(hosts[:2]))...)})
	}

	for _, url := range []string{hosts[3].PeerURL(), "http://localhost:2380"} {
		putMembershipLock(s, hosts[0], joiner.Lock{Name: hosts[3].Name, PeerURLs: []string{url}, Purpose: joiner.ToLeave})
		s.WantSameMembers(hosts[0], func() { s.WantWait(leave(hosts[2]), "join-in-flight") })
	}

	s.ExpireMembershipLock(hosts[0])
	s.WantExit(leave(hosts[2]).Wait(), 0, "leave-done")
	if kept, err := hosts[0].Client().Get(t.Context(), joiner.LockKey); err != nil || len(kept.Kvs) > 0 {
		t.Fatalf("its membership lock still exists: %v, %v", kept, err)
	}
}

// putMembershipLock writes the membership lock of another host to a cluster.
func putMembershipLock(s *scenario.Scenario, h *cluster.Host, i joiner.Lock) {
	s.Helper()
	value, err := json.Marshal(i)
	if err != nil {
		s.Fatal(err)
	}
	lease, err := h.Client().Grant(s.Context(), 100)
	if err == nil {
		_, err = h.Client().Put(s.Context(), joiner.LockKey, string(value), clientv3.WithLease(lease.ID))
	}
	if err != nil {
		s.Fatal(err)
	}
}

// TestCorrupt raises the alarm for a member with different data. No host may join until
// that member has left.
func TestCorrupt(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			fresh := s.Lab.Host(version)
			alarm(s, hosts[0], pb.AlarmRequest_ACTIVATE, hosts[2])
			s.Want(s.Elastic(fresh, "-cluster-size=5"), 78, "alarm-corrupt")
			s.WantExit(s.Leave(hosts[2]), 0, "leave-done")
			alarm(s, hosts[0], pb.AlarmRequest_DEACTIVATE, hosts[2])
			// An initial member that started late may have left the lock behind, because the alarm prevents its
			// deletion.
			s.ExpireMembershipLock(hosts[0])
			s.Boot("join-listed", fresh)
			s.Lab.WaitHealthy(3, hosts[0], hosts[1], fresh)
		})
	}
}

// alarm raises or clears the CORRUPT alarm of a member.
func alarm(s *scenario.Scenario, h *cluster.Host, what pb.AlarmRequest_AlarmAction, of *cluster.Host) {
	s.Helper()
	member, listed := h.Membership().Of(of)
	if !listed && what == pb.AlarmRequest_ACTIVATE {
		s.Fatalf("%s is not a member", of.Name)
	}

	s.Lab.WaitFor("etcd to change the alarm", func(ctx context.Context) error {
		c := pb.NewMaintenanceClient(h.Client().ActiveConnection())
		if !listed {
			raised, err := c.Alarm(ctx, &pb.AlarmRequest{})
			if err != nil || len(raised.Alarms) == 0 {
				return err
			}
			member.ID = raised.Alarms[0].MemberID
		}
		_, err := c.Alarm(ctx, &pb.AlarmRequest{Action: what, Alarm: pb.AlarmType_CORRUPT, MemberID: member.ID})
		return err
	})
}

// TestCorruptForAll raises the CORRUPT alarm for no specific member, as etcd does if it
// cannot determine whose data is wrong.
func TestCorruptForAll(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	fresh := s.Lab.Host("3.6")
	s.Boot("join-listed", fresh, "-cluster-size=5", "-learner=always")
	s.WaitCaughtUp(hosts[0], fresh)
	s.Lab.WaitFor("etcd to raise the alarm", func(ctx context.Context) error {
		_, err := pb.NewMaintenanceClient(hosts[0].Client().ActiveConnection()).Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_CORRUPT})
		return err
	})

	s.WantSameMembers(hosts[0], func() {
		s.Want(s.Elastic(s.Lab.Host("3.6"), "-cluster-size=7"), 78, "alarm-corrupt")
		s.WantExit(s.Promote(fresh, "-cluster-size=5"), 78, "alarm-corrupt")
	})

	if r := s.Lab.Elastic("status", scenario.EndpointsFlag(hosts)); r.Code != 4 || !strings.Contains(r.Stdout, "CORRUPT (alarm)") {
		t.Errorf("status does not show the alarm: %s", r)
	}
}

// TestLeaveCopy runs leave on a copy of a member's data. This must not remove the member, and no other command may
// mistake the host for that member.
func TestLeaveCopy(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	double := s.Lab.Host("3.6")
	if err := os.CopyFS(double.DataDir, os.DirFS(hosts[0].DataDir)); err != nil {
		t.Fatal(err)
	}

	s.WantSameMembers(hosts[1], func() { s.WantExit(s.Leave(double), 78, "leave-unclear") })
	for command, code := range map[string]int{"status": 78, "doctor": 78, "maintain": 78, "promote": 78, "hold": 0} {
		r := s.Lab.Elastic(command, "-data-dir="+double.DataDir, "-name="+double.Name, "-initial-advertise-peer-urls="+double.PeerURL())
		if r.Code != code || !strings.Contains(r.Stderr, "is a copy of the data of member") || strings.Contains(r.Stdout, "(this host)") {
			t.Errorf("%s on the copy: %s", command, r)
		}
	}
}
