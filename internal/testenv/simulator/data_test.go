package simulator

import (
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// A data dir contains the membership changes up to the last run of its etcd.
func TestData(t *testing.T) {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}

	add := func(c *Cluster) {
		_, err := c.AddLearner(0, URL(5))
		must(err)
	}

	for _, d := range []struct {
		name    string
		happen  func(*Cluster)
		known   []joiner.ID // in the data of member 3
		removed bool
	}{
		{"it runs", add, []joiner.ID{1, 2, 3, 4, 5}, false},
		{"it died before", func(c *Cluster) { c.Kill(3); c.Pass(Horizon); must(c.Remove(0, 4)) }, []joiner.ID{1, 2, 3, 4}, false},
		{"it hung before", func(c *Cluster) { c.Freeze(3); add(c) }, []joiner.ID{1, 2, 3, 4}, false},
		{"it came back", func(c *Cluster) { c.Freeze(3); add(c); c.Thaw(3) }, []joiner.ID{1, 2, 3, 4, 5}, false},
		{"it was removed", func(c *Cluster) { must(c.Remove(0, 3)) }, []joiner.ID{1, 2, 3, 4}, true},
		{"it was removed while it was down", func(c *Cluster) { c.Kill(3); c.Pass(Horizon); must(c.Remove(0, 3)) }, []joiner.ID{1, 2, 3, 4}, false},
		{"it never was", func(c *Cluster) { c.Members = c.Members[:2] }, nil, false},
	} {
		t.Run(d.name, func(t *testing.T) {
			c := New(v36, 4)
			d.happen(c)
			h := c.NewHost(3, joiner.Policy{})
			h.Disk = joiner.Disk{State: joiner.DiskData, ClusterID: c.ID, MemberID: 3}
			var known []joiner.ID
			disk := c.Observe(h).Disk
			for _, m := range disk.Members {
				known = append(known, m.ID)
			}
			if !slices.Equal(known, d.known) || disk.Removed != d.removed {
				t.Errorf("it knows %s, removed %v; want %s, %v", known, disk.Removed, d.known, d.removed)
			}
		})
	}

	c := New(v36, 3)
	h := c.NewHost(3, joiner.Policy{})
	h.Disk = joiner.Disk{State: joiner.DiskData, ClusterID: 7, MemberID: 3}
	if o := c.Observe(h); o.Disk.Members != nil {
		t.Errorf("data of another cluster knows %+v", o.Disk.Members)
	}
}
