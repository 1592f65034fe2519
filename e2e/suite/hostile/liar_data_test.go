package hostile

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/liar"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestForgedRegistration runs an attacker that knows only the token. It registers after the initial members, and
// answers as an etcd 2.3 that is the only member of the cluster. After a power failure, all hosts must resume with
// their data.
func TestForgedRegistration(t *testing.T) {
	onVersions(t, 3, []string{"2.3", "3.4", "3.6"}, func(st *scenario.LiarStage) {
		st.Hosts[0].Put("key", "precious")
		for _, h := range st.Hosts {
			h.Kill()
		}
		liars := startLiars(st, some(st, 0, "itself, as 2.3")[0])
		for _, h := range st.Hosts {
			comesBack(st, h, scenario.ResumeReasons)
		}
		st.Lab.WaitHealthy(3, st.Hosts...)
		st.WantKey(st.Hosts[2], "precious")
		liars.wantNoPart(st.T)
	})
}

// TestLiarAfterRestore restores the cluster, so that its ID differs from that of the token. After a power failure only
// an attacker answers, posing as the cluster that was bootstrapped with the token. All hosts must still resume.
func TestLiarAfterRestore(t *testing.T) {
	onStages(t, 3, "3.6", func(st *scenario.LiarStage) {
		of := some(st, st.MemberID(st.Hosts[0]), "itself")[0]
		for _, h := range st.Hosts {
			h.Kill()
			h.Wipe()
		}

		st.Lab.Found(st.Hosts...)
		for _, h := range st.Hosts {
			h.Kill()
		}

		liars := startLiars(st, of)
		for _, h := range st.Hosts {
			comesBack(st, h, scenario.ResumeReasons)
		}

		st.Lab.WaitHealthy(3, st.Hosts...)
		liars.wantNoPart(st.T)
	})
}

// TestLiarHugeTermAtReboot restarts a member while the others answer. The liar claims a
// newer term and omits the member from its list.
func TestLiarHugeTermAtReboot(t *testing.T) {
	onVersions(t, 3, []string{"2.3", "3.4", "3.6"}, func(st *scenario.LiarStage) { rebootsBeside(st, "without this host") })
}

// TestLiarOffersFreeSlotAtReboot is like TestLiarHugeTermAtReboot, but the liar's list has a free slot for the host,
// and includes another real member.
func TestLiarOffersFreeSlotAtReboot(t *testing.T) {
	onStages(t, 3, "3.6", func(st *scenario.LiarStage) { rebootsBeside(st, "with room for this host") })
}

func rebootsBeside(st *scenario.LiarStage, lie string) {
	st.Helper()
	h := st.Hosts[0]
	h.Kill()
	st.Lab.WaitLeader(st.Hosts[1:]...)
	liars := startLiars(st, some(st, st.MemberID(h), lie)[0])
	comesBack(st, h, "resume-member")
	liars.wantNoPart(st.T)
	st.Lab.WaitHealthy(3, st.Hosts...)
}

// comesBack boots a host with data.
func comesBack(st *scenario.LiarStage, h *cluster.Host, reason string) {
	st.Helper()
	r := st.Elastic(h, with(st)...)
	scenario.WantData(st.T, h.DataDir)
	wantNoLiar(st, st.T, r.Stdout)
	st.Want(r, 0, reason)
	h.StartWith(r.Stdout)
}

// TestLiarAtReboot restarts a member while the others answer. It must resume as without
// a liar.
func TestLiarAtReboot(t *testing.T) {
	onStages(t, 3, "3.6", func(st *scenario.LiarStage) {
		h := st.Hosts[0]
		h.Kill()
		st.Lab.WaitLeader(st.Hosts[1:]...)
		st.WantSameMembers(st.Hosts[1], func() { eachResumes(st, h, allLies(st, st.MemberID(h)), "resume-member") })
	})
}

// TestLiarAtPowerCut boots a host while only the liar answers.
func TestLiarAtPowerCut(t *testing.T) {
	onStages(t, 3, "3.6", func(st *scenario.LiarStage) {
		for _, h := range st.Hosts {
			h.Kill()
		}
		eachResumes(st, st.Hosts[0], allLies(st, st.MemberID(st.Hosts[0])), "resume-unconfirmed")
	})
}

// TestLiarBesideOne boots a member of a cluster of two while a liar has the address of the other member, so the data of
// this host leads only to the liar. The liar claims an etcd version that is too old or too new, or that the cluster was
// recovered. The host's data disproves a version that is too old.
//
// Without TLS, a host that is told that a recovery left it behind stays down (docs/internals/strategies.md), but keeps its data.
// Little is lost by that, because the cluster has no quorum without the other member anyway.
func TestLiarBesideOne(t *testing.T) {
	onStages(t, 2, "3.6", func(st *scenario.LiarStage) {
		h, gone := st.Hosts[0], st.Hosts[1]
		if !st.Secure {
			st.WaitVersion(h, "3.6")
		}

		h.Stop()
		gone.Kill()
		self, me := st.Member(gone), st.Member(h)
		me.ClientURLs = nil
		lies := lists(st, self, me.ID)
		ofVersion := func(version string) lie {
			s := leads(st, self, self, me)
			s.Version = version
			return lie{name: "version " + version, story: s}
		}

		for _, version := range []string{"3.9.0", "3.7.1", "3.5.26"} {
			lies = append(lies, ofVersion(version))
		}

		resumesBeside(st, h, gone.Addr, lies, scenario.ResumeReasons)
		recovered := leads(st, self, self)
		recovered.Keys = map[string]liar.Key{joiner.RecoveryMarkerKey: {Value: "forged"}}
		for _, version := range []string{"3.5.1", "2.3.8"} {
			resumesBeside(st, h, gone.Addr, []lie{ofVersion(version)}, scenario.ResumeReasons)
		}

		besides(st, gone.Addr, len(lies), lie{name: "recovered", story: recovered}, func(t *testing.T) { wantKept(st, t, h) })
	})
}

// wantKept checks that a claim has no effect with TLS, and that it keeps the host down
// without TLS. The data must stay.
func wantKept(st *scenario.LiarStage, t *testing.T, h *cluster.Host) {
	t.Helper()
	data := copied(st, h)
	if st.Secure {
		wantResumed(st, t, data, resumption(st, h, data, scenario.ResumeReasons), scenario.ResumeReasons)
		return
	}
	wantResult(t, resumption(st, h, data, scenario.ResumeReasons), 78, "recovered-without-us")
	scenario.WantData(t, data)
}

// eachResumes runs elastic-etcd on a host with data for each lie. It starts no etcd.
func eachResumes(st *scenario.LiarStage, h *cluster.Host, lies []lie, reason string) {
	st.Helper()
	var data string
	each(st, lies, func() cluster.Result {
		data = copied(st, h)
		return resumption(st, h, data, reason)
	}, func(t *testing.T, r cluster.Result) { wantResumed(st, t, data, r, reason) })
}

// resumption runs elastic-etcd on some data. On a busy machine the quorum may answer
// too late, so it repeats the run.
func resumption(st *scenario.LiarStage, h *cluster.Host, data, reason string) (r cluster.Result) {
	st.Helper()
	for range 3 {
		r = st.Elastic(h, with(st, "-data-dir="+data)...)
		if reason != "resume-member" || lastReason(r) != "resume-unconfirmed" {
			break
		}
	}
	return r
}

func wantResumed(st *scenario.LiarStage, t *testing.T, data string, r cluster.Result, reason string) {
	t.Helper()
	scenario.WantData(t, data)
	wantNoLiar(st, t, r.Stdout)
	wantResult(t, r, 0, reason)
}
