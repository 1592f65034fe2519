package joiner

import "testing"

// Otherwise the first start would choose the host's etcd 3.3, or would ask for a package of 3.4, which does not exist.
func TestRestoredSnapshotOf33NeedsTheEtcdOfItsRestore(t *testing.T) {
	for _, c := range []struct {
		restored     bool
		stored, want Version
	}{
		{true, Version{3, 3}, Version{3, 4}},
		{true, Version{3, 6}, Version{3, 6}},
		{true, Version{3, 0}, Version{}},
		{false, Version{3, 3}, Version{3, 3}},
	} {
		o := Observation{Disk: Disk{State: DiskData, Restored: c.restored, ClusterVersion: c.stored}}
		if got := o.Versions(Policy{}).Data; got != c.want {
			t.Errorf("Versions().Data = %s for data of %s with Restored=%t, want %s", got, c.stored, c.restored, c.want)
		}
	}
}
