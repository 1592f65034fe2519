package recovery

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// lostQuorum is a cluster of four that was killed while one follower lagged.
type lostQuorum struct {
	*testing.T
	lab                             *cluster.Lab
	leader, follower, lagging, lost *cluster.Host
}

func loseQuorum(t *testing.T, version string) lostQuorum {
	t.Helper()
	lab := cluster.New(t)
	hosts := lab.Hosts(4, version)
	for _, h := range hosts {
		h.Start(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(hosts...), "--initial-cluster-state=new")...)
	}

	lab.WaitHealthy(len(hosts), hosts...)
	leader := lab.WaitLeader(hosts...)
	others := scenario.Without(hosts, leader)
	l := lostQuorum{t, lab, leader, others[0], others[1], others[2]}
	l.lagging.Freeze()
	for i := range 10 {
		leader.Put("key", fmt.Sprint(i)) // acknowledged by all others: the quorum of four is three
	}

	l.wantRefusal("etcd-runs", l.collect(l.follower))
	for _, h := range hosts {
		h.Kill()
	}

	return l
}

func (l lostQuorum) file(h *cluster.Host) string { return filepath.Join(l.lab.Dir(), h.Name+".json") }

func (l lostQuorum) collect(h *cluster.Host) cluster.Result {
	l.Helper()
	return l.lab.Elastic("recover", "collect", "--data-dir="+h.DataDir, "--etcd-version="+h.Version, "--out="+l.file(h))
}

func (l lostQuorum) plan(args ...string) cluster.Result {
	l.Helper()
	return l.lab.Elastic(append([]string{"recover", "plan", "-o=json"}, args...)...)
}

func (l lostQuorum) wantRefusal(reason string, r cluster.Result) {
	l.Helper()
	if r.Code != 78 || !strings.Contains(r.Stderr, "reason="+reason+" ") || !strings.Contains(r.Stderr, "what to do: ") {
		l.Fatalf("want the refusal %s; got %s", reason, r)
	}
}

// TestRecoverPlan checks that, of two survivors, the plan chooses the one with all acknowledged writes. recover collect
// refuses while etcd is running, and recover plan refuses if a quorum has survived.
func TestRecoverPlan(t *testing.T) {
	slots.Parallel(t)
	l := loseQuorum(t, "3.6")
	for _, h := range []*cluster.Host{l.leader, l.follower, l.lagging} {
		if r := l.collect(h); r.Code != 0 {
			t.Fatalf("collect on %s: %s", h.Name, r)
		}
	}

	l.wantRefusal("quorum-survives", l.plan(l.file(l.lagging), l.file(l.leader), l.file(l.follower)))
	l.wantRefusal("member-missing", l.plan("--lost="+l.lost.Name, l.file(l.lagging), l.file(l.follower)))

	r := l.plan("--lost="+l.lost.Name+","+l.leader.Name, l.file(l.lagging), l.file(l.follower))
	var plan struct {
		Chosen    struct{ Name string }
		Barred    []struct{ Name string }
		Survivors []struct {
			LastIndex int `json:"last_index"`
		}
	}
	if err := json.Unmarshal([]byte(r.Stdout), &plan); err != nil || r.Code != 0 {
		t.Fatalf("%v: %s", err, r)
	}

	if plan.Chosen.Name != l.follower.Name || len(plan.Barred) != 3 {
		t.Errorf("%s is chosen, want %s: %s", plan.Chosen.Name, l.follower.Name, r)
	}

	if s := plan.Survivors; len(s) != 2 || s[0].LastIndex < s[1].LastIndex+10 {
		t.Errorf("the survivors are %+v, want the second one to lack 10 entries", s)
	}
}
