package hostile

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/liar"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestLiarAtRemovedMember boots a host whose member was removed while it was down. The
// two real members confirm that. Despite the liar, the host archives its data and joins
// as a new member.
func TestLiarAtRemovedMember(t *testing.T) {
	onStages(t, 3, "3.6", func(st *scenario.LiarStage) {
		h, rest := st.Hosts[0], st.Hosts[1:]
		about := st.MemberID(h)
		h.Kill()
		rest[0].Remove(about)
		st.Lab.WaitHealthy(2, rest...)
		rejoin := []string{"archive data-removed", "claim intent-claim", "add room", "forget join-over", "emit join-listed"}
		st.WantSameMembers(rest[0], func() {
			eachPlansFor(st, h, allLies(st, about), rejoin)
		})
		joins(st, h, some(st, about, "only the term")[0])
		st.Lab.WaitHealthy(3, st.Hosts...)
	})
}

// TestLiarAtLeave lets members leave. The liar must neither prevent that nor cause the
// removal of another member.
func TestLiarAtLeave(t *testing.T) {
	onStages(t, 5, "3.6", func(st *scenario.LiarStage) {
		hosts := slices.Clone(st.Hosts)
		for i, name := range []string{"itself", "an endless intent", "auth of keys", "progress"} {
			leaver := hosts[len(hosts)-1]
			rest := hosts[:len(hosts)-1]
			st.RecordState(hosts...)
			liars := startLiars(st, some(st, st.MemberID(rest[0]), name)[0])
			r := st.Leave(leaver, with(st)...)
			liars.wantNoPart(st.T)
			liars.end()
			st.WantExit(r, 0, "leave-done")
			leaver.WaitExit()
			st.Lab.WaitHealthy(4-i, rest...)
			hosts = rest
		}
	})
}

// TestLiarAtPromote promotes learners that have caught up.
func TestLiarAtPromote(t *testing.T) {
	onStages(t, 1, "3.6", func(st *scenario.LiarStage) {
		for i, name := range []string{"itself", "an endless intent", "auth of keys"} {
			fresh := st.Lab.Host("3.6")
			st.Boot("join-listed", fresh, append(st.Access, "-cluster-size=5", "-learner=always")...)
			st.WaitCaughtUp(st.Hosts[0], fresh)
			st.RecordState(st.Hosts...)
			liars := startLiars(st, some(st, st.MemberID(st.Hosts[0]), name)[0])
			r := st.Promote(fresh, with(st, "-cluster-size=5")...)
			liars.wantNoPart(st.T)
			liars.end()
			st.WantPromoted(r)
			st.Hosts = append(st.Hosts, fresh)
			st.Lab.WaitHealthy(2+i, st.Hosts...)
		}
	})
}

// TestLiarRaisesAlarmsAndAuth runs a liar that repeats the real member list, raises
// CORRUPT alarms or requires a user. This must not affect joins or status.
func TestLiarRaisesAlarmsAndAuth(t *testing.T) {
	onVersions(t, 3, []string{"2.3", "3.4", "3.6"}, func(st *scenario.LiarStage) {
		st.WantSameMembers(st.Hosts[0], func() {
			for _, name := range []string{"CORRUPT", "auth of all"} {
				liars := startLiars(st, some(st, st.Leader, name)[0])
				st.WantStatusSummary(st.Hosts[0], 0, "3 of 3 voters healthy: one may fail", with(st)...)
				liars.wantNoPart(st.T)
				liars.end()
			}
		})

		lies := some(st, st.Leader, "auth of all", "CORRUPT")
		if strings.HasPrefix(st.Hosts[0].Version, "2.") {
			lies = lies[:1] // 2.3 has no alarms
		}

		eachJoins(st, st.Hosts, lies, "-cluster-size=5")
	})
}

// TestLiarAsksForPassword joins a cluster with auth on, with a user. The liar must not
// get the password or prevent the join.
func TestLiarAsksForPassword(t *testing.T) {
	onStages(t, 3, "3.6", func(st *scenario.LiarStage) {
		st.Hosts[0].EnableAuth()
		user := scenario.LoginFlags(t, cluster.Root)
		eachJoins(st, st.Hosts, some(st, st.Leader, "auth of all", "auth of keys", "auth, with a foreign certificate"),
			append(user, "-cluster-size=5")...)
	})
}

// TestLiarForgesProgress partitions a joining host from a healthy member, which may be the leader. The liar repeats the
// real member list, and reports that the member's log makes no progress. The member must not be removed.
func TestLiarForgesProgress(t *testing.T) {
	slots.Parallel(t)
	for _, unseen := range []string{"leader", "follower"} {
		t.Run(unseen, func(t *testing.T) {
			s, n := scenario.NewWithNetwork(t, 3)
			hosts := s.Lab.Hosts(3, "3.6")
			s.Bootstrap(hosts...)
			s.ExpireMembershipLock(hosts[0])
			st := &scenario.LiarStage{Scenario: s, Hosts: hosts}
			st.RecordState(hosts...)
			h := s.Lab.WaitLeader(hosts...)
			if unseen == "follower" {
				h = scenario.Without(hosts, h)[0]
			}

			s.WantSameMembers(hosts[0], func() {
				for i, story := range forgedProgress(st, h) {
					late := netns.Link{Delay: time.Duration(i/2) * 30 * time.Millisecond}
					l, r := joinsCutOff(st, n, h, late, story, "-join-strategy="+[]string{"replace", "prune"}[i%2])
					wantNoPart(t, l)
					wantResult(t, r, 75, "full or no-evidence")
				}
			})

			s.Lab.WaitHealthy(3, hosts...)
		})
	}
}

// forgedProgress returns stories in which a liar poses as the leader, some with a term so low that it is ignored, and
// some with a term high enough to be accepted.
func forgedProgress(st *scenario.LiarStage, of *cluster.Host) []liar.Story {
	st.Helper()
	story := func(as, term uint64, version string) liar.Story {
		return liar.Story{Version: version, Cluster: st.Real.ClusterID, Self: as, Leader: as, Term: term,
			Members: st.Real.Members, Still: st.MemberID(of), Wants: liar.UserForKeys}
	}
	another := st.MemberID(scenario.Without(st.Hosts, of)[0])
	return []liar.Story{
		story(st.Leader, 1, of.Version), story(another, newest, "2.3.8"),
		story(another, newest, of.Version), story(st.Leader, 1, "2.3.8"),
	}
}

// joinsCutOff joins with a host that does not reach one member. It may get the liar's
// answer before those of the others.
func joinsCutOff(st *scenario.LiarStage, n *cluster.Net, unseen *cluster.Host, others netns.Link, story liar.Story, more ...string) (*liar.Liar, cluster.Result) {
	st.Helper()
	fresh, at := st.Lab.Host("3.6"), st.Lab.Host("3.6")
	for _, h := range scenario.Without(st.Hosts, unseen) {
		n.Both(n.Port(fresh), n.Port(h), others)
	}

	n.Both(n.Port(fresh), n.Port(unseen), netns.Cut)
	var ports liar.Ports
	if err := n.Port(at).Do(func() (err error) {
		ports, err = liar.Listen(at.Addr, 0)
		return err
	}); err != nil {
		st.Fatal(err)
	}

	l := liar.Serve(ports, story)
	defer l.Close()
	register(st, at.Name, "http://"+at.Addr+":2380")
	// The first observation alone waits three times for the unseen member, 2 s each.
	return l, st.Elastic(fresh, append(more, "-timeout=20s")...)
}
