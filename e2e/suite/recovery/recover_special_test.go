package recovery

import (
	"context"
	"net/http"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestRecoverLearner recovers a cluster of which only a learner is left. etcd's
// --force-new-cluster panics there.
func TestRecoverLearner(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			hosts := s.Lab.Hosts(2, version)
			s.Bootstrap(hosts[0])
			s.Boot("join-listed", hosts[1], "-cluster-size=2", "-learner=always")
			hosts[0].Put("learned", "value")
			s.WaitCaughtUp(hosts[0], hosts[1])
			hosts[0].Kill()
			hosts[1].Kill()
			l := &scenario.QuorumLoss{Scenario: s, Hosts: hosts, Survivor: hosts[1], Survivors: hosts[1:]}
			l.MakePlan("--from-learner")
			l.WantApplied(l.Recover())
			if got := hosts[1].Get("learned"); got != "value" {
				t.Errorf("got %q", got)
			}
		})
	}
}

// TestRecoverByList recovers a cluster that has no discovery token. A new host joins with a static list that includes
// its address. Then a host from the old list joins without its data.
func TestRecoverByList(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			lab := cluster.New(t)
			hosts := lab.Hosts(3, version)
			s := &scenario.Scenario{T: t, Lab: lab, ListFlags: scenario.StaticListFlags(hosts), Outputs: map[*cluster.Host]string{}}
			l := killMajority(s, false, hosts)
			l.MakePlan()
			l.WantApplied(l.Recover())
			back, fresh := scenario.Without(hosts, l.Survivor)[0], lab.Host(version)
			back.Wipe()
			s.ListFlags = scenario.StaticListFlags([]*cluster.Host{l.Survivor, back, fresh})
			members := []*cluster.Host{l.Survivor}
			for _, h := range []*cluster.Host{fresh, back} {
				l.Boot("join-listed", h, "-cluster-size=3")
				l.WantPromoted(l.Promote(h))
				members = append(members, h)
				lab.WaitHealthy(len(members), members...)
			}

			lab.WaitSame(members...)
			l.WantSuccess(verify(l))
		})
	}
}

// TestRecover23 recovers an etcd 2.3. Its log has different records, and it has no alarm with which a recovery could
// block writes at first.
func TestRecover23(t *testing.T) {
	slots.Parallel(t)
	s := newRoundScenario(t, 3)
	l := killMajority(s, false, s.Lab.Hosts(3, "2.3"))
	l.MakePlan()
	l.WantApplied(l.Recover())
	if missing := missingWrites(l, l.Survivor); len(missing) > 0 {
		t.Fatalf("%d of %d acknowledged writes are lost: %q", len(missing), len(l.InWAL), missing)
	}
}

// TestRecoverAuth recovers a cluster with auth enabled. Writing the recovery marker takes root's permissions, yet it
// must be there before recover apply has sent any request to etcd.
func TestRecoverAuth(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := newRoundScenario(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			hosts[0].EnableAuth()
			s.WaitCaughtUp(hosts[0], hosts[1])
			for _, h := range hosts {
				h.Kill()
			}

			l := &scenario.QuorumLoss{Scenario: s, Hosts: hosts, Survivor: hosts[1], Survivors: hosts[1:2]}
			l.MakePlan()
			root := scenario.LoginFlags(t, cluster.Root)
			run := applyAndFreeze(l, root...)
			l.Boot(scenario.ResumeReasons, l.Survivor)
			s.Lab.WaitHealthy(1, l.Survivor)
			s.Want(s.Elastic(hosts[2], append(root, "-endpoints="+l.Survivor.ClientURL())...), 78, "recovered-without-us")
			thaw(l, run.Process)
			l.WantApplied(run.Wait())
			takesWrites(l)
		})
	}
}

// TestRecoverOldMemberRuns lets an operator declare a member lost although its etcd is running. That member has a write
// that the survivor lacks, and together with the survivor it forms a quorum.
func TestRecoverOldMemberRuns(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := newRoundScenario(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			hosts[1].Kill()
			hosts[0].Put("last", "value")
			hosts[0].Kill()
			hosts[2].Kill()
			l := &scenario.QuorumLoss{Scenario: s, Hosts: hosts, Survivor: hosts[1], Survivors: hosts[1:2]}
			l.MakePlan()
			l.Boot(scenario.ResumeReasons, hosts[0])
			waitPeerPort(s, hosts[0])
			l.WantExit(l.Apply(l.Survivor, l.ConfirmFlag()).Wait(), 78, "member-answers")
			l.Boot(scenario.ResumeReasons, l.Survivor)
			s.Lab.WaitLeader(hosts[0], l.Survivor)
			if got := l.Survivor.Get("last"); got != "value" {
				t.Errorf("got %q", got)
			}
		})
	}
}

// waitPeerPort waits until an etcd answers on its peer port. It has no quorum yet, so it may not serve clients.
func waitPeerPort(s *scenario.Scenario, h *cluster.Host) {
	s.Helper()
	s.Lab.WaitFor(h.Name+" to answer peers", func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, h.PeerURL()+"/members", nil)
		if err != nil {
			return err
		}
		res, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		return res.Body.Close()
	})
}
