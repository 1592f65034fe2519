package joiner

import "testing"

func TestShouldRejoin(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Observation)
		want   bool
	}{
		"removed behind a partition": {func(*Observation) {}, true},
		"seen from a sandbox":        {func(o *Observation) { o.Disk.ReadOnly = "data" }, true},
		"retired":                    {func(o *Observation) { o.Disk.RemovalLogged = true }, false},
		"evicted while paused":       {func(o *Observation) { o.Disk.Removed, o.Evicted = true, true }, true},
		"still running":              {func(o *Observation) { o.Disk.Running = true }, false},
		"still partitioned":          {func(o *Observation) { o.Clusters = nil }, false},
		"still a member":             {func(o *Observation) { o.Clusters = []Cluster{cluster("healthy healthy dead")} }, false},
	} {
		o := observed()
		o.Clusters = []Cluster{cluster("healthy healthy")}
		o.Disk = Disk{State: DiskData, ClusterID: clusterID, MemberID: initialMemberID(3), Members: cluster("healthy healthy healthy").Members}
		c.change(&o)
		if got := ShouldRejoin(host(3), o); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
