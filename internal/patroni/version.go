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
