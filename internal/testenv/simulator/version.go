package simulator

import (
	"cmp"
	"fmt"

	"github.com/sttts/elastic-etcd/joiner"
)

// Version is an etcd version with its patch level, because rules have changed in patch
// releases.
type Version struct{ Major, Minor, Patch int }

// ParseVersion parses 3.5.30, or 3.5 as 3.5.0.
func ParseVersion(s string) (v Version, err error) {
	n, _ := fmt.Sscanf(s, "%d.%d.%d", &v.Major, &v.Minor, &v.Patch)
	if n < 2 {
		return Version{}, fmt.Errorf("version %q is not X.Y or X.Y.Z", s)
	}
	return v, nil
}

func (v Version) String() string { return fmt.Sprintf("%d.%d.%d", v.Major, v.Minor, v.Patch) }

func (v Version) compare(o Version) int {
	return cmp.Or(cmp.Compare(v.Major, o.Major), cmp.Compare(v.Minor, o.Minor), cmp.Compare(v.Patch, o.Patch))
}

func (v Version) atLeast(major, minor, patch int) bool {
	return v.compare(Version{major, minor, patch}) >= 0
}

func (v Version) minor() joiner.Version {
	return joiner.Version{Major: int64(v.Major), Minor: int64(v.Minor)}
}

// Strict is the default of --strict-reconfig-check, which is off in 2.3 and 3.0
// (etcdmain/config.go of each version).
func (v Version) Strict() bool { return v.atLeast(3, 1, 0) }

// hasLearners reports whether etcd has learners. Older versions add a voter instead.
func (v Version) hasLearners() bool { return v.atLeast(3, 4, 0) }

// countsLinks reports whether the strict check counts connections. 2.3 and 3.0 only count the members that have a name
// (etcdserver/server.go, AddMember).
func (v Version) countsLinks() bool { return v.atLeast(3, 1, 0) }

// addsWhileDown reports whether an add needs only a quorum of the new voters to be
// connected. Older versions need all voters (server.go, mayAddMember, since the commits
// e989219f2 and 701b837c3).
func (v Version) addsWhileDown() bool {
	switch {
	case v.Major != 3:
		return v.Major > 3
	case v.Minor == 5:
		return v.Patch >= 30
	case v.Minor == 6:
		return v.Patch >= 11
	}
	return v.Minor > 6
}

// stepsDown reports whether a leader without a quorum steps down (raft, CheckQuorum).
// In 2.3 it never does.
func (v Version) stepsDown() bool { return v.Major >= 3 }

// noticesHangs reports whether the 5 s read timeout of a peer stream works. It was dead code from 3.5.0 until these
// patch releases (client/pkg/transport/timeout_transport.go).
func (v Version) noticesHangs() bool {
	fixedIn := map[int]int{5: 37, 6: 18, 7: 5}
	return v.Major != 3 || v.Patch >= fixedIn[v.Minor]
}

// joinHangs reports whether a joining etcd waits forever for a hanging member. Before
// 3.6.0 it requests the member's version without a timeout (etcdserver/cluster_util.go,
// getVersion).
func (v Version) joinHangs() bool { return !v.atLeast(3, 6, 0) }

// reportsRemoved reports whether a client can distinguish a removed ID from an unknown
// one. The v3 API returns "member not found" for both (v3rpc/util.go).
func (v Version) reportsRemoved() bool { return v.Major < 3 }
