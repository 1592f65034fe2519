package joiner

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Version is the major and minor version of etcd. etcd supports mixed clusters only
// across one minor version. The zero value means unknown.
type Version struct {
	Major int64 `json:"major"`
	Minor int64 `json:"minor"`
}

// Known reports whether the version is known.
func (v Version) Known() bool { return v != Version{} }

func (v Version) String() string {
	if !v.Known() {
		return "unknown"
	}
	return fmt.Sprintf("%d.%d", v.Major, v.Minor)
}

// mayJoin reports whether a server of version v may join members of version other. It
// must have the same minor version or the next one. etcd's own check also admits servers that
// crash older members (3.6 into a 3.4 cluster).
func (v Version) mayJoin(other Version) bool {
	return v == other || v == other.next()
}

// bootstrapsWith reports whether servers of the two versions can bootstrap a cluster together. The cluster then has
// the older version.
func (v Version) bootstrapsWith(other Version) bool {
	return v.mayJoin(other) || other.mayJoin(v)
}

// crashesMembersOf reports whether a server of version v writes entries that crash a server
// of version other. This is so if v is more than one minor version newer.
func (v Version) crashesMembersOf(other Version) bool {
	return v.Known() && other.Known() && v.atLeast(other) && !v.mayJoin(other)
}

func (v Version) atLeast(other Version) bool {
	hasMinor := v.Major == other.Major && v.Minor >= other.Minor
	return v.Major > other.Major || hasMinor
}

func (v Version) next() Version {
	if v == (Version{2, 3}) {
		return Version{3, 0}
	}
	return Version{v.Major, v.Minor + 1}
}

// checkVersionForEntry returns a refusal if this host's etcd must not start with its existing entry. The version was not
// checked when the entry was added. An initial member that starts late is allowed to start even if a version is
// unknown.
func (j joining) checkVersionForEntry(m Member) *Plan {
	mine, theirs := j.o.EtcdVersion, j.c.Version
	founder := j.o.hasUnspentRecordOf(m.ID)
	isUnknown := !mine.Known() || !theirs.Known()
	switch {
	case founder && isUnknown:
		return j.o.refuseMembersReturn(j.c)
	case founder && theirs == undecidedVersion && j.c.everyServer(mine.bootstrapsWith):
		return j.o.refuseMembersReturn(j.c) // the members agree on the oldest version once this initial member is up
	case mine.Major == 2 && theirs.Major == 2: // the cluster version is 2.1 until all initial members have started
		return nil
	}
	return j.checkVersion()
}

// checkVersionForResume returns a refusal if this host's etcd must not resume in this cluster. An unknown version is not
// refused. An older version is only refused during a downgrade, because at other times an etcd that is too old
// simply does not start.
//
// The comparison is with the cluster version, even if a member is newer: this host's data has the cluster version,
// and an etcd that skips a minor version panics on it.
func (j joining) checkVersionForResume() *Plan {
	if j.c.hasAgreedVersion() && j.o.EtcdVersion.crashesMembersOf(j.c.Version) {
		return j.o.refuseTooNew("cluster " + j.c.ID.String() + " has version " + j.c.Version.String())
	}
	if j.o.EtcdVersion.Known() && j.c.hasAgreedVersion() && j.c.Downgrading && !j.o.EtcdVersion.atLeast(j.c.Version) {
		return j.c.refuseUnpreparedDowngrade(j.o.EtcdVersion)
	}
	if plan := j.o.refuseCrashingMembers(j.c.ID, j.o.Disk.credibleMembers(j.c.participatingMembers(), j.c.isVerified())); plan != nil && !j.c.hasAgreedVersion() {
		return plan
	}
	return j.o.refuseMembersReturn(j.c)
}

// versionWarning warns about the version of an etcd that resumes.
func (o Observation) versionWarning(p Policy) (text string, warn bool) {
	c, found := o.cluster(o.Disk.ClusterID)
	mine := o.EtcdVersion
	switch {
	case o.Disk.State != DiskData || o.Disk.Running || p.AnyVersion:
	case !mine.Known():
		return "the version of this host's etcd is unknown: an etcd more than one minor version newer than the cluster would crash its members (pass --etcd-binary or --etcd-version)", true
	case found && c.hasAgreedVersion() && !c.Downgrading && !mine.atLeast(c.Version):
		return fmt.Sprintf("this host's etcd has version %s, and cluster %s has version %s: etcd does not start if it is older than its cluster (install etcd %[3]s, or correct --etcd-version)", mine, c.ID, c.Version), true
	case mine.atLeast(firstDowngradable) && !mine.atLeast(o.Disk.StorageVersion): // 3.5 does not check the format
		return fmt.Sprintf("this host's etcd has version %s, and its data has the format of etcd %s: etcd does not start on such data (install etcd %[2]s again, start it, and follow the steps of a downgrade; or correct --etcd-version)", mine, o.Disk.StorageVersion), true
	}
	return "", false
}

// refuseCrashingMembers returns a refusal if this host's etcd would crash a member whose version is known.
func (o Observation) refuseCrashingMembers(cluster ID, members []Member) *Plan {
	i := slices.IndexFunc(members, func(m Member) bool { return o.EtcdVersion.crashesMembersOf(m.Version) })
	if i < 0 {
		return nil
	}
	return o.refuseTooNew(fmt.Sprintf("member %s of cluster %s has version %s", describe(members[i]), cluster, members[i].Version))
}

func (o Observation) refuseTooNew(what string) *Plan {
	return refuse(VersionSkew, fmt.Sprintf("this host's etcd has version %s, and %s: an etcd that is more than one minor version newer would crash its members", o.EtcdVersion, what),
		advise("nothing was changed: install the previous etcd version or the next minor version, and upgrade all members one minor version at a time (if another etcd binary is used than was checked, pass %s or %s)", flagEtcdBinary, flagEtcdVersion))
}

func (j joining) checkVersion() *Plan {
	mine, theirs := j.o.EtcdVersion, j.c.Version
	switch {
	case j.p.AnyVersion:
		return nil
	case !mine.Known() && j.o.EtcdMissing:
		return wait(VersionUnknown, "this host's etcd is missing: its version was known earlier in this run", "finish the installation of etcd")
	case !mine.Known() && j.o.EtcdLate != "":
		return wait(VersionUnknown, "this host's etcd does not report its version: "+j.o.EtcdLate, advise("check why this machine is slow, or pass %s=X.Y.Z", flagEtcdVersion))
	case !mine.Known():
		return refuse(VersionUnknown, "the version of this host's etcd is unknown, and a wrong version can destroy the cluster",
			advise("pass %s=PATH or %s=X.Y.Z (to skip the check at your own risk: %s=any)", flagEtcdBinary, flagEtcdVersion, flagEtcdVersion))
	case j.c.Downgrading:
		return wait(VersionDowngrade, fmt.Sprintf("cluster %s has version %s, and its downgrade is in progress: no host can join until that is finished", j.c.ID, theirs),
			"finish the downgrade, or cancel it: etcdctl downgrade cancel")
	case theirs.Known() && mine.mayJoin(theirs), theirs == undecidedVersion && j.fitsServers(mine):
		return j.o.refuseMembersReturn(j.c)
	case !theirs.Known(), theirs == undecidedVersion && j.mayFitServers(mine):
		return wait(VersionUndecided, fmt.Sprintf("cluster %s has not agreed on a version yet", j.c.ID), "start all its members, or install their etcd version on this host")
	case theirs == undecidedVersion:
		return refuse(VersionSkew, fmt.Sprintf("this host's etcd has version %s, and members of cluster %s have version %s: only the same or the next minor version can join safely", mine, j.c.ID, j.c.serverVersionsText()),
			"install the etcd version of the members on this host")
	}
	return refuse(VersionSkew, fmt.Sprintf("this host's etcd has version %s, and cluster %s has version %s: only the same or the next minor version can join safely", mine, j.c.ID, theirs),
		fmt.Sprintf("install etcd %s or %s on this host, or upgrade the cluster first", theirs, theirs.next()))
}

// undecidedVersion is the cluster version until all initial members have been running together for some seconds. If an
// initial member dies before that, the cluster keeps this version.
var undecidedVersion = Version{3, 0}

// hasAgreedVersion reports whether the cluster version is the agreed minimum of its members.
// etcd 2 reports 2.1 until all initial members have started.
func (c Cluster) hasAgreedVersion() bool {
	return c.Version.Known() && c.Version != undecidedVersion && c.Version != Version{2, 1}
}

// mayFitServers reports whether this etcd may fit once the members have agreed on a
// version: no known version is too old for it.
func (j joining) mayFitServers(mine Version) bool { return j.c.everyServer(mine.mayJoin) }

// fitsServers reports whether this host's etcd may join every member, and some member already runs the same version.
// This etcd then writes no kind of entry that the members do not already receive from each other.
func (j joining) fitsServers(mine Version) bool {
	known := slices.ContainsFunc(j.c.Members, func(m Member) bool { return m.Version == mine })
	return known && j.c.everyServer(mine.mayJoin)
}

// serverVersionsText returns the known versions of the members.
func (c Cluster) serverVersionsText() string {
	var known []string
	for _, m := range c.Members {
		if m.Version.Known() {
			known = append(known, m.Version.String())
		}
	}
	slices.Sort(known)
	return strings.Join(slices.Compact(known), " and ")
}

// everyServer reports whether at least one version is known and all known versions
// satisfy a condition.
func (c Cluster) everyServer(so func(Version) bool) bool {
	known := false
	for _, m := range c.Members {
		if !m.Version.Known() {
			continue
		}
		if !so(m.Version) {
			return false
		}
		known = true
	}
	return known
}

// Release is an etcd version with its patch level. The patch level determines which known defects it has. The zero
// value means unknown.
type Release struct {
	Version
	Patch int64
}

// ParseRelease parses "3.5.16", "v3.5.16" and "3.7.0-rc.1". The last one counts as
// 3.7.0.
func ParseRelease(s string) (Release, error) {
	core, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(s), "v"), "+")
	core, _, _ = strings.Cut(core, "-")
	var n []int64
	for _, part := range strings.Split(core, ".") {
		v, err := strconv.ParseUint(part, 10, 32)
		if err != nil {
			return Release{}, fmt.Errorf("version %.80q: expected major.minor.patch", s)
		}
		n = append(n, int64(v))
	}
	if len(n) != 3 {
		return Release{}, fmt.Errorf("version %.80q: expected major.minor.patch", s)
	}
	return Release{Version{n[0], n[1]}, n[2]}, nil
}

func (r Release) String() string {
	if !r.Known() {
		return r.Version.String()
	}
	return fmt.Sprintf("%s.%d", r.Version, r.Patch)
}

// MarshalText returns the version as etcd writes it, or nothing if it is unknown.
func (r Release) MarshalText() ([]byte, error) {
	if !r.Known() {
		return nil, nil
	}
	return []byte(r.String()), nil
}

// UnmarshalText parses the input of ParseRelease, or an empty text.
func (r *Release) UnmarshalText(text []byte) (err error) {
	*r = Release{}
	if len(text) > 0 {
		*r, err = ParseRelease(string(text))
	}
	return err
}

// release returns the release of the member's server, or the zero value if it is
// unknown.
func (m Member) release() Release {
	r, err := ParseRelease(m.Details.Version)
	if err != nil {
		return Release{}
	}
	return r
}
