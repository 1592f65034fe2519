package joiner

import "testing"

// TestRemovedMemberNeverBootstraps: the data of a removed member is archived, and then the other listed hosts are
// reinstalled. The host must not bootstrap its cluster a second time from a static list.
func TestRemovedMemberNeverBootstraps(t *testing.T) {
	o := hasData(1, cluster("healthy healthy healthy", func(c *Cluster) { c.Members = c.Members[1:] }))
	list := o.Discovery
	list.Kind, o.Discovery = KindStatic, Discovery{}
	p := host(1, func(p *Policy) { p.WhenEmpty = true })
	plan := Decide(p, o)
	if plan.Step != StepArchive || plan.Reason != DataRemoved {
		t.Fatalf("%s: %s", plan.Reason, plan.Text)
	}
	o = o.predictAfter(p, plan)
	o.Discovery, o.Clusters = list, nil
	o.EmptyHosts = []EmptyHost{emptyProof(o, 2), emptyProof(o, 3)}
	if plan = Decide(p, o); plan.Reason != InitialMemberHasPast {
		t.Errorf("%s: %s", plan.Reason, plan.Text)
	}
}
