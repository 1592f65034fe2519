package e2e

import (
	"context"
	"net/http"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// TestRecoverLearner recovers a cluster of which only a learner is left. etcd's
// --force-new-cluster panics there.
func TestRecoverLearner(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 1)
			hosts := s.lab.Hosts(2, version)
			s.found(hosts[0])
			s.boot("join-listed", hosts[1], "-cluster-size=2", "-learner=always")
			hosts[0].Put("learned", "value")
			s.waitFollows(hosts[0], hosts[1])
			hosts[0].Kill()
			hosts[1].Kill()
			l := &loss{site: s, hosts: hosts, survivor: hosts[1], survivors: hosts[1:]}
			l.planned("--from-learner")
			l.wantApplied(l.recovered())
			if got := hosts[1].Get("learned"); got != "value" {
				t.Errorf("got %q", got)
			}
		})
	}
}

// TestRecoverByList recovers a cluster that has no token. A host joins by a list that has its
// new address, and then a host of the old list does without its data.
func TestRecoverByList(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			lab := cluster.New(t)
			hosts := lab.Hosts(3, version)
			s := &site{T: t, lab: lab, list: static(hosts), told: map[*cluster.Host]string{}}
			l := s.loseQuorum(false, hosts)
			l.planned()
			l.wantApplied(l.recovered())
			back, fresh := without(hosts, l.survivor)[0], lab.Host(version)
			back.Wipe()
			s.list = static([]*cluster.Host{l.survivor, back, fresh})
			members := []*cluster.Host{l.survivor}
			for _, h := range []*cluster.Host{fresh, back} {
				l.boot("join-listed", h, "-cluster-size=3")
				l.wantPromoted(l.promote(h))
				members = append(members, h)
				lab.WaitHealthy(len(members), members...)
			}
			lab.WaitSame(members...)
			l.ok(l.verify())
		})
	}
}

// TestRecover23 recovers an etcd 2.3. Its log has other records, and it has no alarm that keeps
// it from taking writes at first.
func TestRecover23(t *testing.T) {
	t.Parallel()
	s := siteOfRound(t, 3)
	l := s.loseQuorum(false, s.lab.Hosts(3, "2.3"))
	l.planned()
	l.wantApplied(l.recovered())
	if missing := l.missing(l.survivor); len(missing) > 0 {
		t.Fatalf("%d of %d acknowledged writes are lost: %q", len(missing), len(l.held), missing)
	}
}

// TestRecoverAuth recovers a cluster with auth on. The mark, which root's rights write, is
// there before recover apply has asked etcd for anything.
func TestRecoverAuth(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := siteOfRound(t, 3)
			hosts := s.lab.Hosts(3, version)
			s.found(hosts...)
			hosts[0].EnableAuth()
			s.waitFollows(hosts[0], hosts[1])
			for _, h := range hosts {
				h.Kill()
			}
			l := &loss{site: s, hosts: hosts, survivor: hosts[1], survivors: hosts[1:2]}
			l.planned()
			root := as(t, cluster.Root)
			run := l.begins(root...)
			l.boot(resume, l.survivor)
			s.lab.WaitHealthy(1, l.survivor)
			s.want(s.elastic(hosts[2], append(root, "-endpoints="+l.survivor.ClientURL())...), 78, "recovered-without-us")
			l.thaw(run.Process)
			l.wantApplied(run.Wait())
			l.takesWrites()
		})
	}
}

// TestRecoverOldMemberRuns has an operator say that a member is lost, and its etcd runs. It has
// a write that the survivor lacks, and with the survivor it is a quorum.
func TestRecoverOldMemberRuns(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := siteOfRound(t, 3)
			hosts := s.lab.Hosts(3, version)
			s.found(hosts...)
			hosts[1].Kill()
			hosts[0].Put("last", "value")
			hosts[0].Kill()
			hosts[2].Kill()
			l := &loss{site: s, hosts: hosts, survivor: hosts[1], survivors: hosts[1:2]}
			l.planned()
			l.boot(resume, hosts[0])
			s.waitPeerPort(hosts[0])
			l.wantEnd(l.apply(l.survivor, l.confirmed()).Wait(), 78, "member-answers")
			l.boot(resume, l.survivor)
			s.lab.WaitLeader(hosts[0], l.survivor)
			if got := l.survivor.Get("last"); got != "value" {
				t.Errorf("got %q", got)
			}
		})
	}
}

// waitPeerPort waits for an etcd that has no quorum yet. It may not serve clients then.
func (s *site) waitPeerPort(h *cluster.Host) {
	s.Helper()
	s.lab.WaitFor(h.Name+" to answer peers", func(ctx context.Context) error {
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
