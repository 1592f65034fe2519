package e2e

import (
	"context"
	"encoding/json"
	"os"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/joiner"
)

func (s *site) leave(h *cluster.Host, more ...string) cluster.Result {
	s.Helper()
	return s.command("leave", h, more...).Wait()
}

func (s *site) wantEnd(r cluster.Result, code int, reason string) {
	s.Helper()
	if r.Code != code || !strings.Contains(r.Stderr, "reason="+reason+" ") {
		s.Fatalf("want exit code %d, reason %s; got %s", code, reason, r)
	}
}

// TestLeave shrinks a cluster from three members to one. The leader leaves first. A
// leave that endangers the quorum is refused.
func TestLeave(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			s.found(hosts...)
			hosts[0].Put("key", "value")
			hosts = s.riskyLeaveIsRefused(hosts)
			for len(hosts) > 1 {
				leader := s.lab.WaitLeader(hosts...)
				s.wantEnd(s.leave(leader), 0, "leave-done")
				leader.WaitExit()
				hosts = without(hosts, leader)
				s.lab.WaitHealthy(len(hosts), hosts...)
				s.wantEnd(s.leave(leader), 0, "leave-done") // nothing is left to do
			}
			s.wantKey(hosts[0], "value")
			s.unchanged(hosts[0], func() { s.wantEnd(s.leave(hosts[0]), 78, "leave-last") })
			s.unchanged(hosts[0], func() { s.wantEnd(s.leave(hosts[0], "-data-dir="+t.TempDir(), "-name=another"), 78, "leave-unclear") })
		})
	}
}

func (s *site) riskyLeaveIsRefused(hosts []*cluster.Host) []*cluster.Host {
	s.Helper()
	hosts[2].Kill()
	s.lab.WaitLeader(hosts[0], hosts[1])
	s.unchanged(hosts[0], func() { s.wantWait(s.command("leave", hosts[1]), "quorum-at-risk") })
	hosts[2].Resume()
	s.lab.WaitHealthy(3, hosts...)
	return hosts
}

// TestLeaveByData leaves without a peer URL, by the data alone. The intent of another
// host without a usable URL must not count as this host's.
func TestLeaveByData(t *testing.T) {
	s := newSite(t, 4)
	hosts := s.lab.Hosts(4, "3.6")
	s.found(hosts...)
	s.intentRunsOut(hosts[0]) // a late founder may have left one
	leave := func(h *cluster.Host) *cluster.Running {
		return s.lab.ElasticStart(cluster.Command{Args: append([]string{"leave", "-name=" + h.Name, "-data-dir=" + h.DataDir}, s.flags(h, at(hosts[:2]))...)})
	}
	for _, url := range []string{hosts[3].PeerURL(), "http://localhost:2380"} {
		s.intends(hosts[0], joiner.Intent{Name: hosts[3].Name, PeerURLs: []string{url}, Purpose: joiner.ToLeave})
		s.unchanged(hosts[0], func() { s.wantWait(leave(hosts[2]), "join-in-flight") })
	}
	s.intentRunsOut(hosts[0])
	s.wantEnd(leave(hosts[2]).Wait(), 0, "leave-done")
	if kept, err := hosts[0].Client().Get(t.Context(), joiner.IntentKey); err != nil || len(kept.Kvs) > 0 {
		t.Fatalf("its intent still exists: %v, %v", kept, err)
	}
}

// intends writes the intent of another host to a cluster.
func (s *site) intends(h *cluster.Host, i joiner.Intent) {
	s.Helper()
	value, err := json.Marshal(i)
	if err != nil {
		s.Fatal(err)
	}
	lease, err := h.Client().Grant(s.Context(), 100)
	if err == nil {
		_, err = h.Client().Put(s.Context(), joiner.IntentKey, string(value), clientv3.WithLease(lease.ID))
	}
	if err != nil {
		s.Fatal(err)
	}
}

// TestCorrupt raises the alarm for a member with different data. No host may join until
// that member has left.
func TestCorrupt(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			s.found(hosts...)
			fresh := s.lab.Host(version)
			s.alarm(hosts[0], pb.AlarmRequest_ACTIVATE, hosts[2])
			s.want(s.elastic(fresh, "-cluster-size=5"), 78, "alarm-corrupt")
			s.wantEnd(s.leave(hosts[2]), 0, "leave-done")
			s.alarm(hosts[0], pb.AlarmRequest_DEACTIVATE, hosts[2])
			s.intentRunsOut(hosts[0]) // a late founder may have left one, because the alarm prevents its deletion
			s.boot("join-listed", fresh)
			s.lab.WaitHealthy(3, hosts[0], hosts[1], fresh)
		})
	}
}

// alarm raises or clears the CORRUPT alarm of a member.
func (s *site) alarm(h *cluster.Host, what pb.AlarmRequest_AlarmAction, of *cluster.Host) {
	s.Helper()
	member, listed := h.Membership().Of(of)
	if !listed && what == pb.AlarmRequest_ACTIVATE {
		s.Fatalf("%s is not a member", of.Name)
	}
	s.lab.WaitFor("etcd to change the alarm", func(ctx context.Context) error {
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
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, "3.6")
	s.found(hosts...)
	fresh := s.lab.Host("3.6")
	s.boot("join-listed", fresh, "-cluster-size=5", "-learner=always")
	s.waitFollows(hosts[0], fresh)
	s.lab.WaitFor("etcd to raise the alarm", func(ctx context.Context) error {
		_, err := pb.NewMaintenanceClient(hosts[0].Client().ActiveConnection()).Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_CORRUPT})
		return err
	})
	s.unchanged(hosts[0], func() {
		s.want(s.elastic(s.lab.Host("3.6"), "-cluster-size=7"), 78, "alarm-corrupt")
		s.wantEnd(s.promote(fresh, "-cluster-size=5"), 78, "alarm-corrupt")
	})
	if r := s.lab.Elastic("status", at(hosts)); !strings.Contains(r.Stdout, "ALARM: CORRUPT") {
		t.Errorf("status does not show the alarm: %s", r)
	}
}

// TestLeaveCopy runs leave on a copy of a member's data. This must not remove the
// member, and no other command may take the host for that member.
func TestLeaveCopy(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, "3.6")
	s.found(hosts...)
	double := s.lab.Host("3.6")
	if err := os.CopyFS(double.DataDir, os.DirFS(hosts[0].DataDir)); err != nil {
		t.Fatal(err)
	}
	s.unchanged(hosts[1], func() { s.wantEnd(s.leave(double), 78, "leave-unclear") })
	for command, code := range map[string]int{"status": 78, "doctor": 78, "maintain": 78, "promote": 78, "hold": 0} {
		r := s.lab.Elastic(command, "-data-dir="+double.DataDir, "-name="+double.Name, "-initial-advertise-peer-urls="+double.PeerURL())
		if r.Code != code || !strings.Contains(r.Stderr, "is a copy of that of member") || strings.Contains(r.Stdout, "(this host)") {
			t.Errorf("%s on the copy: %s", command, r)
		}
	}
}
