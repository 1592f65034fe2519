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
	return v == other || v == other.Next()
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

// Next returns the next minor version.
func (v Version) Next() Version {
	if v == (Version{2, 3}) {
		return Version{3, 0}
	}
	return Version{v.Major, v.Minor + 1}
}

// isOutdated reports whether v is 3.1, 3.2 or 3.3. No hint advises to upgrade such a cluster, because etcd 3.4 turns
// the v2 API off. 3.0 is left out, because it is also the undecided version of any new cluster.
func (v Version) isOutdated() bool { return v.atLeast(Version{3, 1}) && !v.atLeast(Version{3, 4}) }

// moveHint replaces the advice to upgrade a cluster whose version is outdated.
const moveHint = "move to a new cluster with a current etcd (docs/move.md)"

// undecidedVersion is the cluster version until all initial members have been running together for some seconds. If an
// initial member dies before that, the cluster keeps this version.
var undecidedVersion = Version{3, 0}

// hasAgreedVersion reports whether the cluster version is the agreed minimum of its members.
// etcd 2 reports 2.1 until all initial members have started.
func (c Cluster) hasAgreedVersion() bool {
	return c.Version.Known() && c.Version != undecidedVersion && c.Version != Version{2, 1}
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
	for part := range strings.SplitSeq(core, ".") {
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

// Versions holds the facts from an observation that determine which etcd version a host can run. A version is zero
// if it is unknown, or if the members have not agreed on it.
type Versions struct {
	HasData  bool
	Recovers bool    // an operator has confirmed a recovery from the data
	Data     Version // the cluster version that is stored in the data
	Format   Version // the storage format of the data: see Disk.StorageVersion
	// OldEntries is V2Data.OldEntries of the data.
	OldEntries bool
	// Cluster is the version of the cluster that the host is a member of, or would join.
	Cluster     Version
	Downgrading bool // according to that cluster, or else to the data
	// Servers are the versions of the other members, if the cluster has no version yet.
	Servers []Version
	// JoinsGroup reports that this is a new host of a group, and that Cluster is known. NoUpgrade then
	// says why it must not join with the next minor version, or is "".
	JoinsGroup bool
	NoUpgrade  string
}

// oldestToRestore is the oldest etcd that a restore accepts for a snapshot of any version.
var oldestToRestore = Version{3, 4}

// Versions extracts the version facts from the observation. It accepts the same answers as Decide.
func (o Observation) Versions(p Policy) Versions {
	v := Versions{HasData: o.Disk.State != DiskFresh, Recovers: o.Disk.Recovery != nil, Format: o.Disk.StorageVersion, OldEntries: o.Disk.V2.OldEntries}
	if (Cluster{Version: o.Disk.ClusterVersion}).hasAgreedVersion() {
		v.Data = o.Disk.ClusterVersion
		v.Downgrading = o.Disk.Downgrading
	}

	// A restore has chosen the etcd for a snapshot of 3.3 or older as if it came from 3.4. The start must choose the
	// same etcd, although the data keeps the old cluster version until that etcd has raised it.
	if o.Disk.Restored && v.Data.Known() && !v.Data.atLeast(oldestToRestore) {
		v.Data = oldestToRestore
	}

	c := o.clusterToRunIn()
	if c.hasAgreedVersion() {
		v.Cluster = c.Version
		v.Downgrading = c.Downgrading
	}

	if p.Group && !v.HasData && c.hasAgreedVersion() {
		v.JoinsGroup, v.NoUpgrade = true, imageUpgrade{inCluster{p, o, c}}.whyNoUpgrade()
	}

	if v.Data.Known() || v.Cluster.Known() {
		return v
	}

	isOwn := func(m Member) bool { return overlap(m.PeerURLs, p.PeerURLs) }
	members := slices.Clone(c.Members)
	for _, view := range o.Views {
		if slices.ContainsFunc(view.Members, isOwn) {
			members = append(members, view.Members...)
		}
	}

	for _, m := range members {
		believed := !v.HasData || o.Disk.listsAt(m.ID, m.Health.Reached)
		if m.Version.Known() && !isOwn(m) && believed {
			v.Servers = append(v.Servers, m.Version)
		}
	}

	return v
}

// clusterToRunIn returns the cluster with a quorum in which the etcd of this host would start, or else
// the zero value.
func (o Observation) clusterToRunIn() Cluster {
	if c, _ := o.cluster(o.Disk.ClusterID); o.IsMember() && o.Disk.acceptsVersion(c) {
		return c
	}
	if c, several := o.clusterToJoin(); o.Disk.State == DiskFresh && c != nil && !several {
		return *c
	}
	return Cluster{}
}

// Lack describes an etcd version that a host needs but has not installed.
type Lack struct {
	Text string `json:"text"`
	Hint string `json:"hint"`
}
