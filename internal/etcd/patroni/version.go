package patroni

import (
	"fmt"
	"slices"
)

// Version is a release of Patroni, such as {4, 1, 1}.
type Version [3]uint16

// parseVersion ignores what follows the numbers, such as the suffix of a vendor.
func parseVersion(text string) (v Version, ok bool) {
	read, _ := fmt.Sscanf(text, "%d.%d.%d", &v[0], &v[1], &v[2])
	return v, read >= 2
}

// Before reports whether v is the older release.
func (v Version) Before(other Version) bool { return slices.Compare(v[:], other[:]) < 0 }

func (v Version) String() string { return fmt.Sprintf("%d.%d.%d", v[0], v[1], v[2]) }

// Fix is a change in Patroni, as the first release of each series that has it, in ascending order. Patroni backports
// fixes, so a later release may lack what an earlier one has: 4.0.7 is older code than 3.3.9.
type Fix []Version

// LoginFix lets Patroni work with the logins of current releases of etcd. It logs in before it lists the members, logs
// in again to renew its lease, and understands the errors of etcd 3.6, whose JSON has another form. All three came with
// the same releases.
var LoginFix = Fix{{3, 3, 9}, {4, 0, 8}, {4, 1, 1}}

// Old is what messages call a Patroni without LoginFix.
const Old = "an old Patroni (before 3.3.9, 4.0.8 or 4.1.1)"

// For returns the release to which v must be upgraded to get the fix. It reports false if v has it.
func (f Fix) For(v Version) (upgrade Version, needed bool) {
	for _, first := range f {
		if v.Before(first) {
			return first, true
		}
		if v[0] == first[0] && v[1] == first[1] {
			break
		}
	}
	return Version{}, false
}

// Lacks returns the lowest version among the nodes that do not have a fix.
func (c Cluster) Lacks(f Fix) (lowest Version, lacks bool) {
	for _, n := range c.Nodes {
		if _, needed := f.For(n.Version); needed && (!lacks || n.Version.Before(lowest)) {
			lowest, lacks = n.Version, true
		}
	}
	return lowest, lacks
}

func (c Cluster) has(f Fix) bool {
	_, lacks := c.Lacks(f)
	return !lacks
}
