package hostile

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/liar"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestLiarAtAddressOfDeadInitialMember runs a liar at the address of an initial member that is dead, but still in the
// member list. The liar does not need to register for that. Another member boots with a quorum, without one, and alone.
func TestLiarAtAddressOfDeadInitialMember(t *testing.T) {
	onStages(t, 5, "3.6", func(st *scenario.LiarStage) {
		h, dead := st.Hosts[0], st.Hosts[4]
		dead.Kill()
		st.RecordState(st.Hosts[:4]...)
		lies := lists(st, st.Member(dead), st.MemberID(h))
		st.WantSameMembers(st.Hosts[1], func() {
			plansBeside(st, st.Lab.Host("3.6"), dead.Addr, liesAtDeadAddress(st, dead, st.MemberID(h)), "-cluster-size=7")
			keptBeside(st, st.Lab.Host("3.6"), dead.Addr, lies[1:4])
			h.Kill()
			st.RecordState(st.Hosts[1:4]...)
			resumesBeside(st, h, dead.Addr, slices.Concat(lies, facts(st, st.MemberID(h))[:4]), "resume-member")
		})

		st.Hosts[1].Kill()
		st.Hosts[2].Kill()
		st.Hosts[3].WaitNoLeader()
		resumesBeside(st, h, dead.Addr, lies[:7], "resume-unconfirmed")
		st.Hosts[3].Kill()
		resumesBeside(st, h, dead.Addr, lies[7:], "resume-unconfirmed")
	})
}

// TestLiarAtFormerMembersAddress runs a liar at the address of an initial member that was replaced. The discovery token
// and the data of some hosts still point to that address.
func TestLiarAtFormerMembersAddress(t *testing.T) {
	onStages(t, 3, "3.6", func(st *scenario.LiarStage) {
		h, former, fresh := st.Hosts[0], st.Hosts[2], st.Lab.Host("3.6")
		self := st.Member(former)
		former.Kill()
		st.Boot("join-listed", fresh, st.Access...)
		st.Lab.WaitHealthy(3, h, st.Hosts[1], fresh)
		h.Kill()
		st.RecordState(st.Hosts[1], fresh)
		lies := lists(st, self, st.MemberID(h))
		st.WantSameMembers(fresh, func() {
			resumesBeside(st, h, former.Addr, slices.Concat(lies, facts(st, st.MemberID(h))[:4]), "resume-member")
		})

		st.Hosts[1].Kill()
		fresh.Kill()
		resumesBeside(st, h, former.Addr, lies, "resume-unconfirmed")
	})
}

// resumesBeside runs elastic-etcd on a host with data for each lie at one address.
func resumesBeside(st *scenario.LiarStage, h *cluster.Host, addr string, lies []lie, reason string) {
	st.Helper()
	for i, of := range sample(lies) {
		data := copied(st, h)
		besides(st, addr, i, of, func(t *testing.T) {
			wantResumed(st, t, data, resumption(st, h, data, reason), reason)
		})
	}
}

// liesAtDeadAddress returns lies for the address of a dead member: a cluster of its own, a pair with another address,
// and the truth with one change.
func liesAtDeadAddress(st *scenario.LiarStage, dead *cluster.Host, about uint64) []lie {
	st.Helper()
	self := st.Member(dead)
	truth := leads(st, self, st.Real.Members...)
	truth.Leader, truth.Term = st.Leader, st.Term
	corrupt, denied := truth, truth
	corrupt.Alarms = []liar.Alarm{{Kind: "CORRUPT", Of: about}}
	denied.Wants = liar.UserForAll
	return []lie{{name: "no liar"}, lists(st, self, about)[1], pair(st, self),
		{name: "the truth", story: truth}, {name: "the truth, and CORRUPT", story: corrupt}, {name: "the truth, for a user", story: denied}}
}

// plansBeside checks that a new host plans to join a cluster that has a free slot.
func plansBeside(st *scenario.LiarStage, fresh *cluster.Host, addr string, lies []lie, more ...string) {
	st.Helper()
	want := []string{"claim intent-claim", "add room", "forget join-over", "emit join-listed"}
	for i, of := range sample(lies) {
		besides(st, addr, i, of, func(t *testing.T) {
			r := st.Command("plan", fresh, with(st, append(more, "-o=json")...)...).Wait()
			if got := steps(st, t, r); !slices.Equal(got, want) || r.Code != 0 {
				t.Errorf("want %q, exit code 0; got %q, exit code %d: %s", want, got, r.Code, r)
			}
		})
	}
}

// keptBeside checks that a dead member is not replaced while its address answers for the cluster. With TLS the liar
// cannot do that, so it must be recognized as an unrelated server.
func keptBeside(st *scenario.LiarStage, fresh *cluster.Host, addr string, lies []lie) {
	st.Helper()
	for i, of := range sample(lies) {
		besides(st, addr, i, of, func(t *testing.T) {
			if st.Secure {
				if r := st.Command("status", fresh, with(st)...).Wait(); !strings.Contains(r.Stdout, "another server has its address") {
					t.Errorf("want an unrelated server: %s", r)
				}
				return
			}
			if r := st.Elastic(fresh, append(st.Access, "-timeout=8s")...); r.Code != 75 || r.Stdout != "" {
				t.Errorf("want exit code 75: %s", r)
			}
		})
	}
}

// besides runs a liar at a real address of the cluster. If the cluster uses https,
// every second liar has a certificate from an unknown CA.
func besides(st *scenario.LiarStage, addr string, i int, of lie, do func(t *testing.T)) {
	st.Helper()
	if of.foreignTLS || st.Secure && i%2 == 0 {
		of.story = foreignTLS(st, of.story, addr)
	}
	all := runningLiars{startLiar(st, addr, of.story), startLiar(st, st.Second, of.beside)}
	defer all.end()
	st.Run(of.name, func(t *testing.T) {
		do(t)
		all.wantNoPart(t)
	})
}

// TestLiarNamedByAnswer runs a liar at an address that only another liar names.
func TestLiarNamedByAnswer(t *testing.T) {
	onStages(t, 3, "3.6", func(st *scenario.LiarStage) {
		h := st.Hosts[0]
		h.Kill()
		st.RecordState(st.Hosts[1:]...)
		naming := some(st, st.MemberID(h), "with strangers", "others elsewhere")
		besideSecond := func(reason string) {
			for _, of := range lists(st, strangerState(st), st.MemberID(h))[1:4] {
				l := startLiar(st, st.Second, of.story)
				eachResumes(st, h, naming, reason)
				wantNoPart(st.T, l)
				l.Close()
			}
		}

		st.WantSameMembers(st.Hosts[1], func() { besideSecond("resume-member") })
		st.Hosts[1].Kill()
		st.Hosts[2].Kill()
		besideSecond("resume-unconfirmed")
	})
}

// TestLiarsInAgreement runs liars at two addresses that report the same invented member list. The list of the
// initial members wins, because more members confirm it.
func TestLiarsInAgreement(t *testing.T) {
	onStages(t, 3, "3.6", func(st *scenario.LiarStage) {
		h, fresh := st.Hosts[0], st.Lab.Host("3.6")
		liars := startLiars(st, pair(st, evil(st.Evil)))
		h.Kill()
		st.Lab.WaitLeader(st.Hosts[1:]...)
		comesBack(st, h, "resume-member")
		st.Lab.WaitHealthy(3, st.Hosts...)
		st.Boot("join-listed", fresh, with(st, "-cluster-size=5")...)
		st.Lab.WaitHealthy(4, append(st.Hosts, fresh)...)
		liars.wantNoPart(st.T)
	})
}

// TestLiarAtAddressOfLastInitialMember replaces all initial members, and runs a liar at the address of one of them. The
// discovery token then vouches for the liar as much as for the members that joined later, so without TLS a new host
// waits. With TLS, the liar has no effect. A host with data resumes in both cases.
func TestLiarAtAddressOfLastInitialMember(t *testing.T) {
	onStages(t, 1, "3.6", func(st *scenario.LiarStage) {
		initial := st.Hosts[0]
		for range 2 {
			h := st.Lab.Host("3.6")
			st.Boot("join-listed", h, with(st, "-cluster-size=3")...)
			st.WantPromoted(st.Promote(h, with(st, "-cluster-size=3")...))
			st.Hosts = append(st.Hosts, h)
			st.Lab.WaitHealthy(len(st.Hosts), st.Hosts...)
		}

		rest := st.Hosts[1:]
		st.RecordState(st.Hosts...)
		rest[0].Remove(st.MemberID(initial))
		initial.WaitExit()
		st.RecordState(rest...)
		self, fresh := evil(initial.Addr), st.Lab.Host("3.6")
		st.WantSameMembers(rest[0], func() {
			for i, of := range []lie{{name: "itself", story: leads(st, self, self)}, pair(st, self)} {
				besides(st, initial.Addr, i*2, of, func(t *testing.T) {
					rest[0].Kill()
					comesBack(st, rest[0], scenario.ResumeReasons)
					st.Lab.WaitHealthy(2, rest...)
					joinsOrWaits(st, fresh)
				})
			}
		})
	})
}

// joinsOrWaits checks that a new host joins with TLS, and waits without it.
func joinsOrWaits(st *scenario.LiarStage, fresh *cluster.Host) {
	st.Helper()
	if st.Secure {
		steps, code := st.Plan(fresh, with(st, "-cluster-size=3")...)
		if code != 0 || steps[len(steps)-1] != "emit join-listed" {
			st.Errorf("plan: %q, exit code %d", steps, code)
		}
		return
	}
	r := st.WantWait(st.Start(fresh, with(st, "-cluster-size=3")...), "lists-differ")
	wantNoLiar(st, st.T, r.Stdout)
}

// TestLiarsBeforeFreshHost runs only liars, at the addresses of the initial members and at registered addresses. The
// test uses TLS, because without it a new host would have to trust them.
func TestLiarsBeforeFreshHost(t *testing.T) {
	slots.Parallel(t)
	st := newStage(t, cluster.New(t), true, 3, "3.6")
	fresh := st.Lab.Host("3.6")
	var liars runningLiars
	for _, h := range st.Hosts {
		h.Kill()
		s := leads(st, st.Member(h), st.Real.Members...)
		s.Leader = st.Leader
		liars = append(liars, startLiar(st, h.Addr, foreignTLS(st, s, h.Addr)))
	}

	each(st, allLies(st, st.Leader), func() cluster.Result {
		return st.Elastic(fresh, append(st.Access, "-cluster-size=5", "-dead-after=1s", "-timeout=3s")...)
	}, func(t *testing.T, r cluster.Result) {
		if (r.Code != 75 && r.Code != 78) || r.Stdout != "" {
			t.Errorf("want no configuration: %s", r)
		}
	})

	for _, h := range st.Hosts {
		r := st.Elastic(h, with(st)...)
		st.Run(h.Name, func(t *testing.T) { wantResumed(st, t, h.DataDir, r, "resume-unconfirmed") })
	}

	liars.wantNoPart(t)
}

// TestLiarsEverywhere registers many liars, and runs one at the address of a dead initial member. With TLS they must
// have no effect.
func TestLiarsEverywhere(t *testing.T) {
	slots.Parallel(t)
	st := newStage(t, cluster.New(t), true, 3, "3.6")
	h, dead, fresh := st.Hosts[0], st.Hosts[2], st.Lab.Host("3.6")
	dead.Kill()
	st.RecordState(st.Hosts[:2]...)
	var liars runningLiars
	for i, of := range some(st, st.MemberID(h), "three on one host", "itself, as 2.3", "without this host", "others unstarted", "CORRUPT",
		"auth of all", "an endless intent", "itself, with a foreign certificate", "never") {
		liars = append(liars, startLiars(st, of)...)
		st.Evil, st.EvilTLS = st.Lab.Addr(), st.Lab.Addr()
		register(st, fmt.Sprint("evil", i), "http://"+st.Evil+":2380")
		register(st, fmt.Sprint("evil-tls", i), "https://"+st.EvilTLS+":2380")
	}

	st.Boot("join-listed", fresh, with(st)...)
	st.Lab.WaitHealthy(3, st.Hosts[0], st.Hosts[1], fresh)
	liars = append(liars, startLiar(st, dead.Addr, foreignTLS(st, leads(st, st.Member(dead), st.Member(dead)), dead.Addr)))
	h.Kill()
	st.Lab.WaitLeader(st.Hosts[1], fresh)
	comesBack(st, h, "resume-member")
	st.Lab.WaitHealthy(3, st.Hosts[0], st.Hosts[1], fresh)
	liars.wantNoPart(t)
}
