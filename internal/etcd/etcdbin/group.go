package etcdbin

import (
	"cmp"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// joinsGroup reports whether toJoinGroup chooses. A unit keeps its own program if the version of that is unknown.
func (f Facts) joinsGroup() bool {
	return f.JoinsGroup && !f.Restore.Known() && (f.Record.InUse || f.Own.Known())
}

// toJoinGroup returns the etcd of a new host of a group. It prefers the next minor version if the cluster is
// ready for that, and otherwise the cluster's. If the host has only an etcd that must not join, it returns
// that one, and the decision says why it waits.
func (f Facts) toJoinGroup() (Package, error) {
	preferred := []joiner.Version{f.Cluster, next(f.Cluster)}
	if f.upgradesGroup() {
		slices.Reverse(preferred)
	}
	for _, minor := range preferred {
		if minor == f.Own {
			return Package{}, nil
		}
		if p, found := Find(f.Installed, minor); found {
			return p, nil
		}
	}
	switch {
	case f.Own.Known():
		return Package{}, nil
	case len(f.Installed) > 0:
		return slices.MaxFunc(f.Installed, func(a, b Package) int { return compare(a.Minor, b.Minor) }), nil
	}
	return f.need(f.Cluster, "the cluster has version "+f.Cluster.String())
}

// upgradesGroup reports whether a host with both versions takes the next one. It does not if it would bootstrap
// a cluster with the present one, because a group would then upgrade itself without a new image.
func (f Facts) upgradesGroup() bool {
	if named := cmp.Or(f.Named, f.Record.Founds); named.Known() {
		return f.NoUpgrade == "" && older(f.Cluster, named)
	}
	return f.NoUpgrade == "" && f.Own != f.Cluster
}

// mayJoinGroup reports whether an etcd that toJoinGroup has returned can join now.
func (f Facts) mayJoinGroup(p Package) bool {
	minor := cmp.Or(p.Minor, f.Own)
	return minor == f.Cluster || (minor == next(f.Cluster) && f.NoUpgrade == "")
}
