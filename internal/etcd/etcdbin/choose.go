package etcdbin

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// Facts are the inputs from which Choose selects an etcd binary. An unknown version is zero.
//
// Among the embedded Versions, Data is the cluster version that is stored in this host's data, and Format is the
// storage version of that data. Cluster is the version that the cluster reports. If it has none yet, Servers has the
// versions of the other members. NoUpgrade says why a new host of a group must not join with the next minor version, or
// is "".
type Facts struct {
	joiner.Versions
	Record           Record
	Installed        []Package
	OwnVersion       joiner.Version // the version of the etcd that the unit's own ExecStart= names
	Binary           string         // --etcd-binary
	RequestedVersion joiner.Version // --etcd-version
	Restore          joiner.Version // the version of the snapshot, if this host restores one
	HasOpenedData    bool           // the new etcd of an unfinished upgrade has opened the data
}

// MissingError is the error for a minor version that a host needs, but that is not installed.
type MissingError struct {
	Minor joiner.Version
	Why   string // why this host needs that version
}

func (m *MissingError) Error() string {
	return fmt.Sprintf("%s, and etcd %s is not installed in %s", m.Why, m.Minor, Dir)
}

// Hint says what to do.
func (m *MissingError) Hint() string {
	if isOlder(m.Minor, Oldest) {
		return fmt.Sprintf("install the distribution's etcd %s as on the other hosts (on Debian: apt install etcd-server), "+
			"or unpack a release of etcd into %s/%[1]s. The etcd packages of elastic-etcd start at version %[3]s", m.Minor, Dir, Oldest)
	}
	return "install the package " + PackageName(m.Minor)
}

// Choose returns the etcd that a host runs at its next start. The zero Package means the unit's own program, which
// is the etcd that its ExecStart= names, and a Package without a minor version means --etcd-binary. The error is a
// *MissingError.
func Choose(f Facts) (Package, error) {
	chosen, err := f.choose()
	if f.crashesOnLog(chosen) && f.isInstalled(newestForOldEntries) && f.isCompatible(newestForOldEntries) {
		return f.requirePackage(newestForOldEntries, "")
	}
	return chosen, err
}

// newestForOldEntries is the newest minor version of which every release can start if the write-ahead log contains
// entries from etcd 3.5.
var newestForOldEntries = joiner.Version{Major: 3, Minor: 6}

// crashesOnLog reports whether an etcd that Choose may return would crash on the log of this host.
func (f Facts) crashesOnLog(p Package) bool {
	if p == (Package{}) {
		p.Minor = f.OwnVersion
	}
	return f.OldEntries && !f.Restore.Known() && p.Minor.CrashesOnOldEntries()
}

// IsFallback reports whether Choose has returned p only because the right minor version is not installed. A
// restore or a recovery with p would then upgrade the cluster, although nobody has asked for an upgrade.
func (f Facts) IsFallback(p Package) bool {
	switch {
	case f.crashesOnLog(p):
		return true
	case f.joinsGroup() && f.Binary == "":
		return !f.mayJoinGroup(p)
	case !p.Minor.Known():
		return false
	case f.Restore.Known():
		return p.Minor != f.Restore
	}
	intended := f.Record.Upgrade != nil || p.Minor == f.Record.Minor
	return f.Data.Known() && isOlder(f.Data, p.Minor) && !intended
}

func (f Facts) choose() (Package, error) {
	upgrade, upgrades := f.pendingUpgrade()
	switch {
	case f.Binary != "":
		return Package{Etcd: f.Binary}, nil
	case upgrades:
		return f.requirePackage(upgrade, "an upgrade has begun to move this host to etcd "+upgrade.String())
	case f.joinsGroup():
		return f.chooseForGroup()
	case !f.Record.InUse && f.keepsOwnProgram():
		return Package{}, nil
	case f.Restore.Known():
		why := "the snapshot was taken with etcd " + f.Restore.String()
		if f.Restore == OldestUpgradable { // the data of older versions is read as that of this one
			why += " or older"
		}
		return f.requirePackage(f.versionForData(f.Restore), why)
	case f.HasData:
		return f.chooseForResume()
	case f.Cluster.Known():
		return f.requirePackage(f.Cluster, "the cluster has version "+f.Cluster.String())
	}

	return f.chooseForBootstrap()
}

// pendingUpgrade returns the target version of an unfinished upgrade, and whether this start uses it. If the new etcd
// failed or was removed before it opened the data, the host continues with the old version.
func (f Facts) pendingUpgrade() (to joiner.Version, use bool) {
	u := f.Record.Upgrade
	if u == nil || !f.HasData || f.Restore.Known() || f.shouldDowngrade(u.To) || !f.isCompatible(u.To) {
		return to, false
	}
	failed := u.Tried || !f.isInstalled(u.To)
	mayGoBack := !f.HasOpenedData && f.isCompatible(f.Record.Minor)
	return u.To, !failed || !mayGoBack
}

// keepsOwnProgram reports whether the unit keeps its own program. The unit switches to a package only if that
// program is too old, or if setup has requested a different minor version for a new cluster.
func (f Facts) keepsOwnProgram() bool {
	switch {
	case !f.OwnVersion.Known():
		return true
	case f.Restore.Known():
		return !isOlder(f.OwnVersion, f.Restore)
	case f.HasData || f.Cluster.Known():
		return !isOlder(f.OwnVersion, f.Data) && !isOlder(f.OwnVersion, f.Cluster)
	}
	tooFarBehind := slices.ContainsFunc(f.Servers, func(v joiner.Version) bool { return isOlder(NextMinor(f.OwnVersion), v) })
	return !tooFarBehind && cmp.Or(f.Record.BootstrapWith, f.OwnVersion) == f.OwnVersion
}

// chooseForResume returns the etcd for a host that has data. This is the version of its last start, unless that version
// is incompatible with the data or the cluster.
func (f Facts) chooseForResume() (Package, error) {
	last := f.Record.Minor
	if u := f.Record.Upgrade; u != nil && f.HasOpenedData {
		last = u.To
	}

	written := slices.MaxFunc([]joiner.Version{f.Data, f.Format, f.Cluster}, compare)
	// A recovery must not wait for a missing package if another version can do the job.
	installedOrCanWait := f.isInstalled(last) || !f.Recovers
	usesLast := last.Known() && f.isCompatible(last) && installedOrCanWait
	switch {
	case f.shouldDowngrade(last):
		return f.requirePackage(cmp.Or(f.Cluster, f.Data), "the cluster is being downgraded")
	case usesLast:
		return f.requirePackage(last, "this host last ran etcd "+last.String())
	case written.Known():
		return f.requirePackage(f.versionForData(written), "the data of this host belongs to a cluster of version "+written.String())
	}

	return f.chooseForBootstrap()
}

// shouldDowngrade reports whether a host that last ran version from should switch to the cluster's older version. In a
// downgrade, etcd first lowers the cluster version, and then converts the data of each member.
func (f Facts) shouldDowngrade(from joiner.Version) bool {
	to := cmp.Or(f.Cluster, f.Data)
	converted := !isOlder(to, f.Data) && !isOlder(to, f.Format)
	return f.Downgrading && isOlder(to, from) && converted && f.isInstalled(to)
}

// isCompatible reports whether a version of etcd is compatible with the data and with the other members. It must be the
// cluster version or the next minor version. The version that the cluster reports takes precedence, because the data
// may not record the current cluster version yet.
//
// The versions of the running members are checked too, because initial members that start simultaneously cannot
// agree on a version beforehand. If they are two minor versions apart, the newer member may crash on the first log
// entry of the older member, so that the cluster never gets a version. Whether it crashes or not, its next start uses
// an older minor version that can read its data.
func (f Facts) isCompatible(v joiner.Version) bool {
	if slices.ContainsFunc(f.Servers, func(other joiner.Version) bool { return isOlder(NextMinor(other), v) }) {
		return false
	}
	cluster := cmp.Or(f.Cluster, f.Data)
	formatTooNew := isOlder(Oldest, v) && isOlder(v, f.Format) // etcd 3.5 ignores the storage format version
	if isOlder(v, f.Data) || isOlder(v, cluster) || formatTooNew {
		return false
	}
	return !cluster.Known() || !isOlder(NextMinor(cluster), v)
}

// versionForData returns the minor version that wrote the data, or the next minor version if only that is available.
func (f Facts) versionForData(written joiner.Version) joiner.Version {
	preferNext := f.isInstalled(NextMinor(written)) || isOlder(written, Oldest)
	if !f.isInstalled(written) && preferNext {
		return NextMinor(written)
	}
	return written
}

// chooseForBootstrap returns the etcd for a host whose cluster has no version yet. The initial members that are already
// running determine the choice, because the members of a cluster can be at most one minor version apart.
func (f Facts) chooseForBootstrap() (Package, error) {
	named := cmp.Or(f.RequestedVersion, f.Record.BootstrapWith)
	fits := func(v joiner.Version) bool {
		return !slices.ContainsFunc(f.Servers, func(other joiner.Version) bool { return isOlder(NextMinor(v), other) || isOlder(NextMinor(other), v) })
	}

	if named.Known() && fits(named) {
		return f.requirePackage(named, "--etcd-version names etcd "+named.String())
	}

	wanted := Oldest
	why := "this host is set up to run the etcd packages"
	if len(f.Servers) > 0 {
		wanted = slices.MinFunc(f.Servers, compare)
		why = "another member runs etcd " + wanted.String()
		if f.isInstalled(wanted) {
			return f.requirePackage(wanted, why)
		}
	}

	for _, p := range slices.Backward(f.Installed) {
		if fits(p.Minor) {
			return p, nil
		}
	}

	if len(f.Servers) == 0 {
		wanted = cmp.Or(f.Record.Minor, joiner.NewestVersion())
	}

	return f.requirePackage(wanted, why)
}

func (f Facts) isInstalled(minor joiner.Version) bool {
	_, found := Find(f.Installed, minor)
	return found
}

func (f Facts) requirePackage(minor joiner.Version, why string) (Package, error) {
	p, found := Find(f.Installed, minor)
	if !found {
		return p, &MissingError{minor, why}
	}
	return p, nil
}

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
	preferred := []joiner.Version{f.Cluster, NextMinor(f.Cluster)}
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
	isAllowedUpgrade := minor == NextMinor(f.Cluster) && f.NoUpgrade == ""
	return minor == f.Cluster || isAllowedUpgrade
}
