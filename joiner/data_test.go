package joiner

import "testing"

// TestRemovedMemberNeverBootstraps: the data of a removed member is archived, and then no other host answers for a
// long time. The host must not bootstrap its cluster a second time from a static list.
func TestRemovedMemberNeverBootstraps(t *testing.T) {
	o := hasData(1, cluster("healthy healthy healthy", func(c *Cluster) { c.Members = c.Members[1:] }))
	o.Discovery.Kind = KindStatic
	plan := Decide(host(1), o)
	if plan.Step != StepArchive || plan.Reason != DataRemoved {
		t.Fatalf("%s: %s", plan.Reason, plan.Text)
	}
	o = o.predictAfter(host(1), plan)
	o.Clusters, o.Elapsed = nil, window
	if plan = Decide(host(1), o); plan.Reason != FounderLostDisk {
		t.Errorf("%s: %s", plan.Reason, plan.Text)
	}
}
