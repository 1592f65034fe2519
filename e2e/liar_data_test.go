package e2e

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/liar"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestForgedRegistration runs an attacker that knows only the token. It registers after
// the founders and answers as an etcd 2.3 that is the only member of the cluster. After
// a power cut, all hosts must resume with their data.
func TestForgedRegistration(t *testing.T) {
	onVersions(t, 3, []string{"2.3", "3.4", "3.6"}, func(st *stage) {
		st.hosts[0].Put("key", "precious")
		for _, h := range st.hosts {
			h.Kill()
		}
		liars := st.tell(st.some(0, "itself, as 2.3")[0])
		for _, h := range st.hosts {
			st.comesBack(h, resume)
		}
		st.lab.WaitHealthy(3, st.hosts...)
		st.wantKey(st.hosts[2], "precious")
		liars.wantNoPart(st.T)
	})
}

// TestLiarAfterRestore restores the cluster, so that its ID differs from that of the
// token. After a power cut only an attacker answers, as the cluster that the token
// founded. All hosts must still resume.
func TestLiarAfterRestore(t *testing.T) {
	onStages(t, 3, "3.6", func(st *stage) {
		of := st.some(st.id(st.hosts[0]), "itself")[0]
		for _, h := range st.hosts {
			h.Kill()
			h.Wipe()
		}
		st.lab.Found(st.hosts...)
		for _, h := range st.hosts {
			h.Kill()
		}
		liars := st.tell(of)
		for _, h := range st.hosts {
			st.comesBack(h, resume)
		}
		st.lab.WaitHealthy(3, st.hosts...)
		liars.wantNoPart(st.T)
	})
}

// TestLiarHugeTermAtReboot restarts a member while the others answer. The liar claims a
// newer term and omits the member from its list.
func TestLiarHugeTermAtReboot(t *testing.T) {
	onVersions(t, 3, []string{"2.3", "3.4", "3.6"}, func(st *stage) { st.rebootsBeside("without this host") })
}

// TestLiarTellsToStartWithItsList does the same with a list that has room for the host
// and includes another real member.
func TestLiarTellsToStartWithItsList(t *testing.T) {
	onStages(t, 3, "3.6", func(st *stage) { st.rebootsBeside("with room for this host") })
}

func (st *stage) rebootsBeside(lie string) {
	st.Helper()
	h := st.hosts[0]
	h.Kill()
	st.lab.WaitLeader(st.hosts[1:]...)
	liars := st.tell(st.some(st.id(h), lie)[0])
	st.comesBack(h, "resume-member")
	liars.wantNoPart(st.T)
	st.lab.WaitHealthy(3, st.hosts...)
}

// comesBack boots a host with data.
func (st *stage) comesBack(h *cluster.Host, reason string) {
	st.Helper()
	r := st.elastic(h, st.with()...)
	wantData(st.T, h.DataDir)
	st.wantNoLiar(st.T, r.Stdout)
	st.want(r, 0, reason)
	h.StartWith(r.Stdout)
}

// TestLiarAtReboot restarts a member while the others answer. It must resume as without
// a liar.
func TestLiarAtReboot(t *testing.T) {
	onStages(t, 3, "3.6", func(st *stage) {
		h := st.hosts[0]
		h.Kill()
		st.lab.WaitLeader(st.hosts[1:]...)
		st.unchanged(st.hosts[1], func() { st.eachResumes(h, st.lies(st.id(h)), "resume-member") })
	})
}

// TestLiarAtPowerCut boots a host while only the liar answers.
func TestLiarAtPowerCut(t *testing.T) {
	onStages(t, 3, "3.6", func(st *stage) {
		for _, h := range st.hosts {
			h.Kill()
		}
		st.eachResumes(st.hosts[0], st.lies(st.id(st.hosts[0])), "resume-unconfirmed")
	})
}

// TestLiarBesideOne boots a member of a cluster of two while a liar has the address of
// the other one. So the data of this host leads only to the liar, which claims an etcd
// version that is too old or too new, or a recovery. The data refutes a version that is too old.
// Without TLS, a host that was left behind stays down (docs/strategies.md), but its data is kept. Without the other member the
// cluster has no quorum anyway.
func TestLiarBesideOne(t *testing.T) {
	onStages(t, 2, "3.6", func(st *stage) {
		h, gone := st.hosts[0], st.hosts[1]
		if !st.secure {
			st.waitVersion(h, "3.6")
		}
		h.Stop()
		gone.Kill()
		self, me := st.member(gone), st.member(h)
		me.ClientURLs = nil
		lies := st.lists(self, me.ID)
		ofVersion := func(version string) lie {
			s := st.leads(self, self, me)
			s.Version = version
			return lie{name: "version " + version, story: s}
		}
		for _, version := range []string{"3.9.0", "3.7.1", "3.5.26"} {
			lies = append(lies, ofVersion(version))
		}
		st.resumesBeside(h, gone.Addr, lies, resume)
		recovered := st.leads(self, self)
		recovered.Keys = map[string]liar.Key{joiner.RecoveredKey: {Value: "forged"}}
		for _, version := range []string{"3.5.1", "2.3.8"} {
			st.resumesBeside(h, gone.Addr, []lie{ofVersion(version)}, resume)
		}
		st.besides(gone.Addr, len(lies), lie{name: "recovered", story: recovered}, func(t *testing.T) { st.wantKept(t, h) })
	})
}

// wantKept checks that a claim has no effect with TLS, and that it keeps the host down
// without TLS. The data must stay.
func (st *stage) wantKept(t *testing.T, h *cluster.Host) {
	t.Helper()
	data := st.copied(h)
	if st.secure {
		st.wantResumed(t, data, st.resumption(h, data, resume), resume)
		return
	}
	wantResult(t, st.resumption(h, data, resume), 78, "recovered-without-us")
	wantData(t, data)
}

// eachResumes runs elastic-etcd on a host with data for each lie. It starts no etcd.
func (st *stage) eachResumes(h *cluster.Host, lies []lie, reason string) {
	st.Helper()
	var data string
	st.each(lies, func() cluster.Result {
		data = st.copied(h)
		return st.resumption(h, data, reason)
	}, func(t *testing.T, r cluster.Result) { st.wantResumed(t, data, r, reason) })
}

// resumption runs elastic-etcd on some data. On a busy machine the quorum may answer
// too late, so it repeats the run.
func (st *stage) resumption(h *cluster.Host, data, reason string) (r cluster.Result) {
	st.Helper()
	for range 3 {
		r = st.elastic(h, st.with("-data-dir="+data)...)
		if reason != "resume-member" || lastReason(r) != "resume-unconfirmed" {
			break
		}
	}
	return r
}

func (st *stage) wantResumed(t *testing.T, data string, r cluster.Result, reason string) {
	t.Helper()
	wantData(t, data)
	st.wantNoLiar(t, r.Stdout)
	wantResult(t, r, 0, reason)
}
