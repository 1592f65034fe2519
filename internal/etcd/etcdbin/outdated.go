package etcdbin

import (
	"fmt"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// OldestUpgradable is the oldest minor version from which our packages can upgrade a cluster.
var OldestUpgradable = joiner.Version{Major: Oldest.Major, Minor: Oldest.Minor - 1}

// MoveHint is the way to a current etcd for a cluster that is older than OldestUpgradable.
func MoveHint() advice.Advice {
	return advice.Of("move to a new cluster with a current etcd (docs/move.md)")
}

// Outdated returns the warning that all commands show for an etcd 3 before OldestUpgradable, such as the 3.3 of Ubuntu
// 22.04. It leaves out 3.0, because a new cluster of any version reports that until its members have agreed.
func Outdated(v joiner.Version) (warning advice.Warning, outdated bool) {
	if v.Major != 3 || v.Minor == 0 || !isOlder(v, OldestUpgradable) {
		return warning, false
	}
	text := fmt.Sprintf("etcd %s gets no more fixes, and elastic-etcd cannot upgrade it", v)
	return advice.Warning{Text: text, Hint: MoveHint()}, true
}

// OutdatedMember returns the warning for the first member that runs an outdated etcd.
func OutdatedMember(c joiner.Cluster) (warning advice.Warning, outdated bool) {
	for _, m := range c.Members {
		if warning, outdated = Outdated(m.Version); outdated {
			break
		}
	}
	return warning, outdated
}
