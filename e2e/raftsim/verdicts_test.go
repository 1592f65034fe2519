package raftsim

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/internal/testenv/simulator"
	"github.com/sttts/elastic-etcd/joiner"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

// TestVerdicts runs each row of internal/testenv/simulator/testdata/verdicts.txt. The simulated servers must give the same
// answers as real servers of this release, and must keep or lose their quorum in the same cases.
func TestVerdicts(t *testing.T) {
	_, rows, err := simulator.Rows()
	if err != nil {
		t.Fatal(err)
	}

	version, err := simulator.ParseVersion(release)
	if err != nil {
		t.Fatal(err)
	}

	// In the table, the releases of each minor version just before the fix of the read timeout do not differ from this one.
	earlier := simulator.Version{Major: 3, Minor: 7, Patch: 3}
	for _, r := range rows {
		for _, v := range []simulator.Version{earlier, version} {
			if got, want := playRow(t, r, v == version), r.Verdicts[v]; got != want {
				t.Errorf("%s: etcd %s: %s, want %s", r, v, got, want)
			}
		}
	}

	t.Logf("%d rows on etcd %s", len(rows), release)
}

// etcdctl changes a cluster without any rule of elastic-etcd. Member n has the ID n and URL(n).
type etcdctl struct{ host }

func playRow(t *testing.T, r simulator.Row, hasReadTimeout bool) (verdict string) {
	etcd.Seed(1)
	c := newCluster(rand.New(rand.NewPCG(1, 1)), 0)
	c.reliable = true
	c.hasReadTimeout = hasReadTimeout
	e := etcdctl{host{c: c, ctx: t.Context()}}
	c.Go(func() {
		for _, s := range r.Situation {
			if e.play(s); !s.Just {
				e.pause(healthInterval + time.Second)
			}
		}
		verdict = e.verdict(e.request(r.Operation))
	})

	c.run(c.step)
	return verdict
}

func (e *etcdctl) play(step simulator.Step) {
	s := e.c.byID(uint64(step.N))
	switch step.Verb {
	case "found":
		e.c.startCluster(step.N)
		must(e.c.servers[0].node.Campaign())
		e.waitUntil(time.Second, e.c.isSettled)
	case "start":
		e.startMember(step.N)
	case "kill":
		s.node = nil
	case "freeze":
		s.freeze()
	case "thaw":
		s.thaw()
	case "cut":
		e.c.isolate(s.url)
	case "wait":
		e.pause(time.Duration(step.N) * time.Second)
	default:
		_ = e.request(step) // it may time out on purpose
	}
}

func (e *etcdctl) startMember(n int) {
	if e.c.byID(uint64(n)) == nil {
		e.c.servers = append(e.c.servers, &server{c: e.c, cluster: clusterID, id: uint64(n), name: e.c.nameOf(URL(n)), url: URL(n), disk: newDisk()})
	}
	e.c.byID(uint64(n)).boot()
}

// request sends the membership change of a step to the member that the step names, or else to the leader, or else to
// the first member.
func (e *etcdctl) request(s simulator.Step) error {
	at := cmp.Or(e.c.byID(uint64(s.Via)), e.c.leader(), e.c.servers[0])
	plan := joiner.Plan{Step: joiner.Step(s.Verb), Learner: s.What == "learner", Member: &joiner.Member{ID: joiner.ID(s.N)}}
	if plan.Step == joiner.StepAdd {
		s.URL = s.N
	}
	e.policy.PeerURLs = []string{URL(cmp.Or(s.URL, int(e.c.lastID)+1))}
	change, err := e.checkedChange(at, plan)
	if err != nil {
		return err
	}
	change.ID = e.c.newProposal(nil)
	return e.submit(at, change)
}

// verdict returns the name that verdicts.txt uses for the result of a request.
func (e *etcdctl) verdict(err error) string {
	if e.pause(2 * healthInterval); err == nil && e.c.leader() == nil {
		return "ok lost"
	}
	for known, word := range map[error]string{
		membership.ErrPeerURLexists: "exists", membership.ErrIDNotFound: "notfound", membership.ErrIDRemoved: "notfound",
		membership.ErrMemberNotLearner: "voter", membership.ErrTooManyLearners: "many", errNotLeader: "timeout",
	} {
		if errors.Is(err, known) {
			return word
		}
	}
	return simulator.Verdict(err)
}
