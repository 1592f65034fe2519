package etcdbin

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// Facts are what the choice of an etcd rests on. A version that is not known is zero.
type Facts struct {
	joiner.Versions
	Record    Record
	Installed []Package
	Own       joiner.Version // of the unit's own program
	Binary    string         // --etcd-binary
	Named     joiner.Version // --etcd-version
	Restore   joiner.Version // of the snapshot, if this host restores one
	Opened    bool           // the new etcd of an unfinished upgrade has opened the data
}

// Missing is the error for a minor that a host needs, and does not have.
type Missing struct {
	Minor joiner.Version
	Why   string // this host needs it
}

func (m *Missing) Error() string {
	return fmt.Sprintf("%s, and etcd %s is not installed in %s", m.Why, m.Minor, Dir)
}

// Hint says what to do.
func (m *Missing) Hint() string {
	if older(m.Minor, Oldest) {
		return fmt.Sprintf("install the distribution's etcd %s as on the other hosts (on Debian: apt install etcd-server), or unpack a release of etcd into %s/%[1]s. Our packages begin with %[3]s", m.Minor, Dir, Oldest)
	}
	return "install the package " + PackageName(m.Minor)
}

// Choose returns the etcd that the next start of a host gets. The zero Package stands for the unit's
// own program, and one without a minor for --etcd-binary. The error is a *Missing.
func Choose(f Facts) (Package, error) {
	chosen, err := f.choose()
	if f.crashes(chosen) && f.has(replaysOldEntries) && f.allows(replaysOldEntries) {
		return f.need(replaysOldEntries, "")
	}
	return chosen, err
}

// replaysOldEntries is the last minor version that starts on a log with entries of etcd 3.5.
var replaysOldEntries = joiner.Version{Major: 3, Minor: 6}

// crashes reports whether an etcd that Choose may return would crash on the log of this host.
func (f Facts) crashes(p Package) bool {
	if p == (Package{}) {
		p.Minor = f.Own
	}
	return f.OldEntries && !f.Restore.Known() && p.Minor.CrashesOnOldEntries()
}

// IsSecondBest reports whether Choose has returned p only because the right minor version is not
// installed. A restore or a recovery would then upgrade the cluster, although nobody has asked for that.
func (f Facts) IsSecondBest(p Package) bool {
	switch {
	case f.crashes(p):
		return true
	case f.joinsGroup() && f.Binary == "":
		return !f.mayJoinGroup(p)
	case !p.Minor.Known():
		return false
	case f.Restore.Known():
		return p.Minor != f.Restore
	}
	intended := f.Record.Upgrade != nil || p.Minor == f.Record.Minor
	return f.Data.Known() && older(f.Data, p.Minor) && !intended
}

func (f Facts) choose() (Package, error) {
	upgrade, upgrades := f.upgrade()
	switch {
	case f.Binary != "":
		return Package{Etcd: f.Binary}, nil
	case upgrades:
		return f.need(upgrade, "an upgrade has begun to move this host to etcd "+upgrade.String())
	case f.joinsGroup():
		return f.toJoinGroup()
	case !f.Record.InUse && f.ownFits():
		return Package{}, nil
	case f.Restore.Known():
		return f.need(f.forData(f.Restore), "the snapshot is of etcd "+f.Restore.String())
	case f.HasData:
		return f.toResume()
	case f.Cluster.Known():
		return f.need(f.Cluster, "the cluster has version "+f.Cluster.String())
	}
	return f.toFound()
}

// upgrade returns the new minor of an unfinished upgrade, if the start takes it. It does not if that
// etcd has failed or was removed before it opened the data: the old one goes on then.
func (f Facts) upgrade() (to joiner.Version, takes bool) {
	u := f.Record.Upgrade
	if u == nil || !f.HasData || f.Restore.Known() || f.downgrades(u.To) || !f.allows(u.To) {
		return to, false
	}
	failed := u.Tried || !f.has(u.To)
	mayGoBack := !f.Opened && f.allows(f.Record.Minor)
	return u.To, !failed || !mayGoBack
}

// ownFits reports whether the unit keeps its own program. It does unless that is too old, or setup has
// named another minor for a new cluster.
func (f Facts) ownFits() bool {
	switch {
	case !f.Own.Known():
		return true
	case f.Restore.Known():
		return !older(f.Own, f.Restore)
	case f.HasData || f.Cluster.Known():
		return !older(f.Own, f.Data) && !older(f.Own, f.Cluster)
	}
	tooFarBehind := slices.ContainsFunc(f.Servers, func(v joiner.Version) bool { return older(next(f.Own), v) })
	return !tooFarBehind && cmp.Or(f.Record.Founds, f.Own) == f.Own
}

// toResume returns the etcd of a host with data. That is the one of its last start, unless the data
// or the cluster rule it out.
func (f Facts) toResume() (Package, error) {
	last := f.Record.Minor
	if u := f.Record.Upgrade; u != nil && f.Opened {
		last = u.To
	}
	written := slices.MaxFunc([]joiner.Version{f.Data, f.Format, f.Cluster}, compare)
	// A recovery must not wait for a package if another one serves.
	takesLast := last.Known() && f.allows(last) && (f.has(last) || !f.Recovers)
	switch {
	case f.downgrades(last):
		return f.need(cmp.Or(f.Cluster, f.Data), "the cluster is being downgraded")
	case takesLast:
		return f.need(last, "this host last ran etcd "+last.String())
	case written.Known():
		return f.need(f.forData(written), "the data of this host is that of a cluster of version "+written.String())
	}
	return f.toFound()
}

// downgrades reports whether a host that ran a minor changes to the cluster's older one. etcd
// lowers the version of the cluster first, and then converts the data of each member.
func (f Facts) downgrades(from joiner.Version) bool {
	to := cmp.Or(f.Cluster, f.Data)
	converted := !older(to, f.Data) && !older(to, f.Format)
	return f.Downgrading && older(to, from) && converted && f.has(to)
}

// allows reports whether an etcd can run on the data and beside the members: it has the version of
// the cluster, or the next minor. The data may not have heard of the cluster's version yet.
//
// Founders that start at the same time do not see each other. If they are two minors apart, the newer
// one ends on the first entry of the older one, and the cluster never gets a version. It then starts
// again with an older minor, which runs on its data.
func (f Facts) allows(v joiner.Version) bool {
	if slices.ContainsFunc(f.Servers, func(other joiner.Version) bool { return older(next(other), v) }) {
		return false
	}
	cluster := cmp.Or(f.Cluster, f.Data)
	readsFormat := older(Oldest, v) // etcd 3.5 does not look at it
	if older(v, f.Data) || older(v, cluster) || (readsFormat && older(v, f.Format)) {
		return false
	}
	return !cluster.Known() || !older(next(cluster), v)
}

// forData returns the minor that wrote some data, or the next one if only that can be had.
func (f Facts) forData(written joiner.Version) joiner.Version {
	if !f.has(written) && (f.has(next(written)) || older(written, Oldest)) {
		return next(written)
	}
	return written
}

// toFound returns the etcd of a host whose cluster has no version yet. Founders that run already
// decide, because etcd forms a cluster only of two neighbouring minors.
func (f Facts) toFound() (Package, error) {
	named := cmp.Or(f.Named, f.Record.Founds)
	fits := func(v joiner.Version) bool {
		return !slices.ContainsFunc(f.Servers, func(other joiner.Version) bool { return older(next(v), other) || older(next(other), v) })
	}
	if named.Known() && fits(named) {
		return f.need(named, "--etcd-version names etcd "+named.String())
	}
	wanted, why := Oldest, "this host runs the packages of etcd"
	if len(f.Servers) > 0 {
		wanted = slices.MinFunc(f.Servers, compare)
		why = "another member runs etcd " + wanted.String()
		if f.has(wanted) {
			return f.need(wanted, why)
		}
	}
	for _, p := range slices.Backward(f.Installed) {
		if fits(p.Minor) {
			return p, nil
		}
	}
	if len(f.Servers) == 0 {
		wanted = cmp.Or(f.Record.Minor, newestPackaged)
	}
	return f.need(wanted, why)
}

// newestPackaged is the minor that a message recommends to a host without any.
var newestPackaged = joiner.Version{Major: 3, Minor: 7}

func (f Facts) has(minor joiner.Version) bool {
	_, found := Find(f.Installed, minor)
	return found
}

func (f Facts) need(minor joiner.Version, why string) (Package, error) {
	p, found := Find(f.Installed, minor)
	if !found {
		return p, &Missing{minor, why}
	}
	return p, nil
}
