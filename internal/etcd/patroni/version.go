package patroni

import (
	"fmt"
	"slices"
	"strings"
)

// Version is a release of Patroni, such as {4, 1, 1}.
type Version [3]uint16

// parseVersion parses a version, and ignores any text after the numbers, such as a vendor's suffix.
func parseVersion(text string) (v Version, ok bool) {
	read, _ := fmt.Sscanf(text, "%d.%d.%d", &v[0], &v[1], &v[2])
	return v, read >= 2
}

// Before reports whether v is the older release.
func (v Version) Before(other Version) bool { return slices.Compare(v[:], other[:]) < 0 }

func (v Version) String() string { return fmt.Sprintf("%d.%d.%d", v[0], v[1], v[2]) }

// Fix identifies a change in Patroni by the first release of each series that contains it, in ascending order.
// Patroni backports fixes, so a higher version may lack a fix that a lower one has: 4.0.7 is older code than
// 3.3.9.
type Fix []Version

// LoginFix is the fix that makes Patroni work with authentication in current releases of etcd. With it, Patroni
// logs in before it lists the members, logs in again to renew its lease, and understands the JSON errors of etcd
// 3.6, which have a new format. All three changes came in the same releases.
var LoginFix = Fix{{3, 3, 9}, {4, 0, 8}, {4, 1, 1}}

// Old is what messages call a Patroni without LoginFix.
const Old = "an old Patroni (before 3.3.9, 4.0.8 or 4.1.1)"

// IsOld reports whether a version lacks LoginFix. It also accepts the output of patroni --version.
func IsOld(version string) (old, valid bool) {
	v, valid := parseVersion(strings.TrimPrefix(version, "patroni "))
	_, old = LoginFix.For(v)
	return old, valid
}

// For returns the release to which v must be upgraded to get the fix. It returns false if v already has the fix.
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
		isLowestSoFar := !lacks || n.Version.Before(lowest)
		if _, needed := f.For(n.Version); needed && isLowestSoFar {
			lowest = n.Version
			lacks = true
		}
	}
	return lowest, lacks
}

func (c Cluster) hasFix(f Fix) bool {
	_, lacks := c.Lacks(f)
	return !lacks
}
