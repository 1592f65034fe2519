package etcdbin

import (
	"cmp"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// joinsGroup reports whether this is a new host of a group (hosts that a cloud creates and destroys), whose etcd
// chooseForGroup chooses. It returns false if the unit runs its own program and that program's version is unknown, so
// that the unit keeps it.
func (f Facts) joinsGroup() bool {
	canCompareVersions := f.Record.InUse || f.OwnVersion.Known()
	return f.JoinsGroup && !f.Restore.Known() && canCompareVersions
}

// chooseForGroup returns the etcd for a new host of a group. It prefers the next minor version if the cluster is ready
// for an upgrade, and otherwise the cluster's version. If the host has only an etcd that is not allowed to join,
// chooseForGroup returns that etcd, and package joiner then makes the host wait, and explains why.
func (f Facts) chooseForGroup() (Package, error) {
	preferred := []joiner.Version{f.Cluster, nextMinor(f.Cluster)}
	if f.upgradesGroup() {
		slices.Reverse(preferred)
	}
	for _, minor := range preferred {
		if minor == f.OwnVersion {
			return Package{}, nil
		}
		if p, found := Find(f.Installed, minor); found {
			return p, nil
		}
	}
	switch {
	case f.OwnVersion.Known():
		return Package{}, nil
	case len(f.Installed) > 0:
		return slices.MaxFunc(f.Installed, func(a, b Package) int { return compare(a.Minor, b.Minor) }), nil
	}
	return f.requirePackage(f.Cluster, "the cluster has version "+f.Cluster.String())
}

// upgradesGroup reports whether a new host that has both the cluster's minor version and the next one joins with the
// newer version. It does not if its configuration selects the cluster's version for a bootstrap. Otherwise a group
// whose machine image merely contains both versions would upgrade itself.
func (f Facts) upgradesGroup() bool {
	if named := cmp.Or(f.RequestedVersion, f.Record.BootstrapWith); named.Known() {
		return f.NoUpgrade == "" && isOlder(f.Cluster, named)
	}
	return f.NoUpgrade == "" && f.OwnVersion != f.Cluster
}

// mayJoinGroup reports whether an etcd that chooseForGroup has returned can join now.
func (f Facts) mayJoinGroup(p Package) bool {
	minor := cmp.Or(p.Minor, f.OwnVersion)
	isAllowedUpgrade := minor == nextMinor(f.Cluster) && f.NoUpgrade == ""
	return minor == f.Cluster || isAllowedUpgrade
}
