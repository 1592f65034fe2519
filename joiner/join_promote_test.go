package joiner

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// learnerHere is host 4 with the data of a learner of a cluster.
func learnerHere(state string, c Cluster) Observation {
	c.Members = append(c.Members, asLearner(member(4, state)))
	return hasData(4, c)
}

func announces(p *Policy) { p.Announces = true }

func runs(o Observation) Observation {
	o.Disk.Running = true
	return o
}

// nowhere returns a host without configured peer URLs, which has etcd's default.
func nowhere(n int) Policy {
	return host(n, func(p *Policy) { p.PeerURLs = []string{"http://localhost:2380"} })
}

func replacing(n int) func(*Lock) { return func(i *Lock) { i.Replaces = initialMemberID(n) } }

// A learner becomes a voter, and its membership lock is released.
func TestRunPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		w := &script{world: []Observation{
			learnerHere("stalled", cluster("healthy healthy dead", intent(4, replacing(3)))),
			learnerHere("healthy", cluster("healthy healthy dead", intent(4, replacing(3)))),
			learnerHere("healthy", cluster("healthy healthy", intent(4))),
			hasData(4, cluster("healthy healthy", intent(4), alsoMember(member(4, "healthy")))),
			hasData(4, cluster("healthy healthy", alsoMember(member(4, "healthy")))),
		}}
		plan, err := RunPromotion(ctx, host(4), w)
		if err != nil || plan.Step != StepDone || strings.Join(w.steps, " ") != "remove promote release" {
			t.Errorf("got %s %s %v after %q", plan.Step, plan.Reason, err, w.steps)
		}
	})
}

// A host that gives up releases its membership lock, unless its etcd is about to start.
func TestRunReleasesMembershipLock(t *testing.T) {
	for _, c := range []struct {
		name string
		obs  Observation
		want string
	}{
		{"nothing was added", observed(cluster("healthy healthy healthy", intent(4))), "release"},
		{"it is added", observed(cluster("healthy healthy", intent(4), alsoMember(member(4, "added")))), ""},
		{"only its former self is there", observed(cluster("healthy healthy healthy", intent(4, func(i *Lock) { i.Former = initialMemberID(4) }), alsoMember(member(4, "silent")))), "release"},
		{"what it began has changed nothing", observed(cluster("healthy healthy healthy", begun(4, 1, 2, 3))), "forget"},
		{"what it began has removed a member", observed(cluster("healthy healthy", begun(4, 1, 2, 3), intent(5))), ""},
		{"another host's", observed(cluster("healthy healthy healthy", intent(5))), ""},
		{"it moved", hasData(4, cluster("healthy healthy healthy", intent(4, func(i *Lock) { i.Purpose = ToRepair }), alsoMember(member(4, "healthy")))), "release"},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			w := &script{world: []Observation{c.obs}}
			if _, err := Run(ctx, host(4), w); err != nil || strings.Join(w.steps, " ") != c.want {
				t.Errorf("%s: did %q, want %q (%v)", c.name, w.steps, c.want, err)
			}
		})
	}
}

// A voter whose peer URLs are missing from the token is registered after the initial members. A single voter that
// moved could not register earlier, because it had no quorum.
func TestPromotionAnnounces(t *testing.T) {
	moved := func(n int, o Observation) Observation {
		o.Clusters[0].Members[0].PeerURLs = []string{hostURL(n)}
		return o
	}

	single := func() Observation {
		o := runs(hasData(1, cluster("healthy")))
		o.Discovery.Size, o.Discovery.Entries = 1, []Entry{founder(1)}
		o.Clusters[0].ID = InitialClusterID([]ID{initialMemberID(1)})
		o.Disk.ClusterID = o.Clusters[0].ID
		return o
	}

	for name, c := range map[string]struct {
		p    Policy
		o    Observation
		want *Entry
	}{
		"moved":                 {host(4, announces), moved(4, single()), &Entry{Key: founder(4).Key, Value: "n4=" + hostURL(4)}},
		"where it was":          {host(1, announces), single(), nil},
		"listed elsewhere":      {host(1), moved(4, single()), nil},
		"without its peer URLs": {host(4), moved(4, single()), nil},
		"another cluster's":     {host(4, announces), with(moved(4, single()), func(o *Observation) { o.Discovery.Entries = []Entry{founder(2)} }), nil},
		"a list":                {host(4, announces), with(moved(4, single()), func(o *Observation) { o.Discovery.Kind = KindStatic }), nil},
		"no such token":         {host(4, announces), with(moved(4, single()), func(o *Observation) { o.Discovery.Missing = true }), nil},
	} {
		plan := DecidePromotion(c.p, c.o)
		if plan.Reason != PromoteDone || (plan.Entry == nil) != (c.want == nil) || c.want != nil && *plan.Entry != *c.want {
			t.Errorf("%s: %s announces %v, want %v", name, plan.Reason, plan.Entry, c.want)
		}
	}
}
