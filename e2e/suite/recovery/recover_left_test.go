package recovery

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestRecoverFromHostThatLeft lets two of three members leave, and loses the last voter. The newest surviving data
// contains the removal of its own member, either applied or only in its log. The other host that left joins the
// recovered cluster without an operator.
func TestRecoverFromHostThatLeft(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		for name, applied := range map[string]bool{"applied": true, "logged": false} {
			t.Run(version+"/"+name, func(t *testing.T) {
				slots.Parallel(t)
				s := newRoundScenario(t, 3)
				hosts := s.Lab.Hosts(3, version)
				s.Bootstrap(hosts...)
				second := s.Lab.WaitLeader(hosts...) // a leader is sure to have its own removal in its log
				first, last := scenario.Without(hosts, second)[0], scenario.Without(hosts, second)[1]
				first.Kill()
				s.Lab.WaitFor("the removal", func(ctx context.Context) error {
					return second.TryRemove(ctx, uint64(diskOf(t, first).MemberID))
				})

				recordDeparture(t, first, second, last)
				second.Put("kept", "value")
				removeItself(s, second, last, applied)
				last.Kill()
				recordDeparture(t, second, last)

				r := s.Elastic(second, "-dead-after=1s", "-timeout=2s")
				if s.Want(r, 75, "unreachable"); !strings.Contains(r.Stderr, "waiting for the last voter, ") {
					t.Errorf("the last voter is not named: %s", r)
				}

				l := &scenario.QuorumLoss{Scenario: s, Hosts: hosts, Survivor: second, Survivors: []*cluster.Host{first, second}}
				if plan := l.MakePlan(); !plan.MayLoseWrites() {
					t.Errorf("the plan names no loss: %+v", plan)
				}

				l.WantApplied(l.Recover())
				second.Kill()
				s.Boot(scenario.ResumeReasons, second)
				s.Lab.WaitHealthy(1, second)

				s.Boot("join-listed", first)
				s.WantPromoted(s.Promote(first))
				s.Lab.WaitHealthy(2, first, second)
				if got := first.Get("kept"); got != "value" {
					t.Errorf("got %q", got)
				}

				if archives, _ := filepath.Glob(filepath.Join(first.DataDir, "member.left-*")); len(archives) != 1 {
					t.Errorf("the archives are %q", archives)
				}
			})
		}
	}
}

// removeItself lets the leader of a cluster of two propose its own removal, after which its etcd exits or is killed. If
// applied is false, the other member is frozen, so that it does not acknowledge the removal.
func removeItself(s *scenario.Scenario, leader, other *cluster.Host, applied bool) {
	s.Helper()
	id := uint64(diskOf(s.T, leader).MemberID)
	s.Lab.WaitFor("a change of the members to be permitted", func(ctx context.Context) error {
		learner, err := leader.TryAddLearner(ctx, s.Lab.DeadURL()) // etcd refuses that in its first seconds
		if err == nil {
			leader.Remove(learner)
		}
		return err
	})

	if applied {
		_ = leader.TryRemove(s.Context(), id) // etcd may exit before it answers
		leader.WaitExit()
	} else {
		other.Freeze()
		ctx, cancel := context.WithTimeout(s.Context(), 2*time.Second)
		defer cancel()
		_ = leader.TryRemove(ctx, id) // it times out
		leader.Kill()
	}

	if d := diskOf(s.T, leader); d.Removed != applied || d.RemovalLogged == applied {
		s.Fatalf("the data does not have the removal in the way that is tested: %+v", d)
	}
}

func diskOf(t *testing.T, h *cluster.Host) joiner.Disk {
	t.Helper()
	d, err := datadir.Read(h.DataDir, "")
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// recordDeparture writes the record that a host writes when it leaves the cluster at power-off.
func recordDeparture(t *testing.T, h *cluster.Host, remaining ...*cluster.Host) {
	t.Helper()
	d := diskOf(t, h)
	c := joiner.Cluster{ID: d.ClusterID}
	for _, voter := range remaining {
		c.Members = append(c.Members, joiner.Member{ID: diskOf(t, voter).MemberID, Name: voter.Name, PeerURLs: []string{voter.PeerURL()}})
	}
	if err := datadir.RecordDeparture(h.DataDir, c, d.MemberID, time.Now()); err != nil {
		t.Fatal(err)
	}
}
