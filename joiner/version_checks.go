package joiner

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// ownEtcd is the etcd that this host is about to start.
type ownEtcd struct {
	version Version
	release Release
}

func (o Observation) etcd() ownEtcd { return ownEtcd{o.EtcdVersion, o.EtcdRelease} }

// String returns its version as precisely as it is known.
func (e ownEtcd) String() string {
	if e.release.Known() {
		return e.release.String()
	}
	return e.version.String()
}

// checkVersionForEntry returns a refusal if this host's etcd must not start with its existing entry. The version was not
// checked when the entry was added. An initial member that starts late is allowed to start even if a version is
// unknown.
func (a admission) checkVersionForEntry(m Member) *Plan {
	mine, theirs := a.o.EtcdVersion, a.c.Version
	founder := a.o.Disk.hasUnspentRecordOf(m.ID)
	isUnknown := !mine.Known() || !theirs.Known()
	switch {
	case founder && isUnknown:
		return a.o.etcd().refuseMembersReturn(a.c)
	case founder && theirs == undecidedVersion && a.c.everyServer(mine.bootstrapsWith):
		return a.o.etcd().refuseMembersReturn(a.c) // the members agree on the oldest version once this initial member is up
	case mine.Major == 2 && theirs.Major == 2: // the cluster version is 2.1 until all initial members have started
		return nil
	}
	return a.checkVersion()
}

// checkVersionForResume returns a refusal if this host's etcd must not resume in this cluster. An unknown version is not
// refused. An older version is only refused during a downgrade, because at other times an etcd that is too old
// simply does not start.
//
// The comparison is with the cluster version, even if a member is newer: this host's data has the cluster version,
// and an etcd that skips a minor version panics on it.
func (r resuming) checkVersionForResume() *Plan {
	if r.c.hasAgreedVersion() && r.o.EtcdVersion.crashesMembersOf(r.c.Version) {
		return r.o.etcd().refuseTooNew("cluster "+r.c.ID.String(), r.c.Version)
	}
	if r.o.EtcdVersion.Known() && r.c.hasAgreedVersion() && r.c.Downgrading && !r.o.EtcdVersion.atLeast(r.c.Version) {
		return r.c.refuseUnpreparedDowngrade(r.o.EtcdVersion)
	}
	credible := r.o.Disk.credibleMembers(r.c.participatingMembers(), r.c.isVerified())
	if plan := r.o.etcd().refuseCrashingMembers(r.c.ID, credible); plan != nil && !r.c.hasAgreedVersion() {
		return plan
	}
	return r.o.etcd().refuseMembersReturn(r.c)
}

// versionWarning warns about the version of an etcd that resumes.
func (w warner) versionWarning() (text string, warn bool) {
	c, found := w.o.cluster(w.o.Disk.ClusterID)
	mine := w.o.EtcdVersion
	switch {
	case w.o.Disk.State != DiskData || w.o.Disk.Running || w.p.AnyVersion:
	case !mine.Known():
		return "the version of this host's etcd is unknown: " +
			"an etcd more than one minor version newer than the cluster would crash its members (pass --etcd-binary or --etcd-version)", true
	case found && c.hasAgreedVersion() && !c.Downgrading && !mine.atLeast(c.Version):
		return fmt.Sprintf("this host's etcd has version %s, and cluster %s has version %s: "+
			"etcd does not start if it is older than its cluster (install etcd %[3]s, or correct --etcd-version)", mine, c.ID, c.Version), true
	case mine.atLeast(firstDowngradable) && !mine.atLeast(w.o.Disk.StorageVersion): // 3.5 does not check the format
		return fmt.Sprintf("this host's etcd has version %s, and its data has the format of etcd %s: etcd does not start on such data "+
			"(install etcd %[2]s again, start it, and follow the steps of a downgrade; or correct --etcd-version)",
			mine, w.o.Disk.StorageVersion), true
	}

	return "", false
}

// refuseCrashingMembers returns a refusal if this host's etcd would crash a member whose version is known.
func (e ownEtcd) refuseCrashingMembers(cluster ID, members []Member) *Plan {
	i := slices.IndexFunc(members, func(m Member) bool { return e.version.crashesMembersOf(m.Version) })
	if i < 0 {
		return nil
	}
	return e.refuseTooNew(fmt.Sprintf("member %s of cluster %s", describe(members[i]), cluster), members[i].Version)
}

func (e ownEtcd) refuseTooNew(who string, theirs Version) *Plan {
	remedy := "install the previous etcd version or the next minor version, " +
		"and upgrade all members one minor version at a time"
	if theirs.isOutdated() {
		remedy = fmt.Sprintf("install etcd %s on this host, or %s", theirs, moveHint)
	}
	return refuse(VersionSkew, fmt.Sprintf("this host's etcd has version %s, and %s has version %s: "+
		"an etcd that is more than one minor version newer would crash its members", e.version, who, theirs),
		advice.Of("nothing was changed: %s (if another etcd binary is used than was checked, pass %s or %s)",
			remedy, flagEtcdBinary, flagEtcdVersion))
}

func (a admission) checkVersion() *Plan {
	mine, theirs := a.o.EtcdVersion, a.c.Version
	switch {
	case a.p.AnyVersion:
		return nil
	case !mine.Known() && a.o.EtcdMissing:
		return wait(VersionUnknown, "this host's etcd is missing: its version was known earlier in this run", "finish the installation of etcd")
	case !mine.Known() && a.o.EtcdLate != "":
		return wait(VersionUnknown, "this host's etcd does not report its version: "+a.o.EtcdLate,
			advice.Of("check why this machine is slow, or pass %s=X.Y.Z", flagEtcdVersion))
	case !mine.Known():
		return refuse(VersionUnknown, "the version of this host's etcd is unknown, and a wrong version can destroy the cluster",
			advice.Of("pass %s=PATH or %s=X.Y.Z (to skip the check at your own risk: %s=any)", flagEtcdBinary, flagEtcdVersion, flagEtcdVersion))
	case a.c.Downgrading:
		return wait(VersionDowngrade, fmt.Sprintf("cluster %s has version %s, and its downgrade is in progress: "+
			"no host can join until that is finished", a.c.ID, theirs),
			advice.Of("finish the downgrade, or cancel it: `etcdctl downgrade cancel`"))
	case theirs.Known() && mine.mayJoin(theirs), theirs == undecidedVersion && a.c.fitsServers(mine):
		return a.o.etcd().refuseMembersReturn(a.c)
	case !theirs.Known(), theirs == undecidedVersion && a.c.everyServer(mine.mayJoin):
		// No known version is too old for this etcd, so it may fit once the members have agreed on a version.
		return wait(VersionUndecided, fmt.Sprintf("cluster %s has not agreed on a version yet", a.c.ID),
			"start all its members, or install their etcd version on this host")
	case theirs == undecidedVersion:
		return refuse(VersionSkew, fmt.Sprintf("this host's etcd has version %s, and members of cluster %s have version %s: "+
			"only the same or the next minor version can join safely", mine, a.c.ID, a.c.serverVersionsText()),
			"install the etcd version of the members on this host")
	}

	hint := fmt.Sprintf("install etcd %s or %s on this host, or upgrade the cluster first", theirs, theirs.Next())
	if theirs.isOutdated() {
		hint = fmt.Sprintf("install etcd %s on this host, or %s", theirs, moveHint)
	}
	return refuse(VersionSkew, fmt.Sprintf("this host's etcd has version %s, and cluster %s has version %s: "+
		"only the same or the next minor version can join safely", mine, a.c.ID, theirs), hint)
}

// fitsServers reports whether this host's etcd may join every member, and some member already runs the same version.
// This etcd then writes no kind of entry that the members do not already receive from each other.
func (c Cluster) fitsServers(mine Version) bool {
	known := slices.ContainsFunc(c.Members, func(m Member) bool { return m.Version == mine })
	return known && c.everyServer(mine.mayJoin)
}

// These rules look up known defects (version_defects.go) before a step.

// firstWithoutV2 is the first etcd that reads the members only from its v3 database.
var firstWithoutV2 = Version{3, 6}

// refuseMembersReturn refuses to start etcd 3.6 or later in a cluster whose members have the defect
// removed-members-return.
func (e ownEtcd) refuseMembersReturn(c Cluster) *Plan {
	m, found := removedMembersReturn().confirmedMember(c)
	if !found || !e.version.atLeast(firstWithoutV2) {
		return nil
	}
	return e.membersReturnRefusal(m, c.ID)
}

// refuseMembersReturnAmong is like refuseMembersReturn, but for single members that answer without a quorum.
func (e ownEtcd) refuseMembersReturnAmong(id ID, met []Member) *Plan {
	some := removedMembersReturn().affectedMembers(met)
	if len(some) == 0 || !e.version.atLeast(firstWithoutV2) {
		return nil
	}
	return e.membersReturnRefusal(some[0], id)
}

func (e ownEtcd) membersReturnRefusal(m Member, id ID) *Plan {
	d := removedMembersReturn()
	return refuse(EtcdDefect, fmt.Sprintf("this host's etcd is %s, and member %s of cluster %s at %q is %s: %s (%s)",
		e, describe(m), id, m.PeerURLs, m.release(), d.Effect, d.Reference()),
		d.Workaround+"; until then, do not run etcd 3.6 on this host either: elastic-etcd status shows the versions")
}

// checkLostPromotions refuses to start etcd 3.6 or later on data with lost promotions. That etcd counts those members
// as learners, and does not start with more than one learner.
func (o Observation) checkLostPromotions(p Policy) *Plan {
	learners := o.Disk.LostPromotions + count(o.Disk.Members, func(m Member) bool { return m.Learner })
	if o.Disk.LostPromotions == 0 || learners < 2 || !o.EtcdVersion.atLeast(firstWithoutV2) {
		return nil
	}
	d := promotionLost()
	return refuse(EtcdDefect, fmt.Sprintf("this host's etcd is %s, and the data directory %q still lists voters as learners "+
		"(%d): %s (%s)", o.etcd(), p.DataDir, o.Disk.LostPromotions, d.Effect, d.Reference()),
		"install etcd 3.5.26 or a later 3.5 on this host, start it once, and then upgrade to 3.6")
}

// checkLearnerUpdate refuses to change the peer URLs of a learner if a defect would break it.
func (c Cluster) checkLearnerUpdate(m Member) *Plan {
	d := updateForgetsLearner()
	by, found := d.confirmedMember(c)
	if !found || !m.Learner {
		return nil
	}
	return refuse(EtcdDefect, fmt.Sprintf("learner %s of cluster %s is listed at %q, but this host, which has its data, "+
		"has another address; its peer URLs are not updated, because etcd %s of member %s has a defect: %s (%s)",
		describe(m), c.ID, m.PeerURLs, by.release(), describe(by), d.Effect, d.Reference()),
		advice.Of("remove the learner, and this host joins as a new member: `etcdctl member remove %s`", m.ID))
}

// These rules decide whose report of a version can keep a host with data from starting. The host's etcd may crash an
// older member, but an unrelated server at the address of a dead member can claim any version. The claim must
// therefore be consistent with what this host knows independently, from its data and from the leader's log.

// checkVersionSkew returns a refusal if the version of this host's etcd must not run in this cluster.
func (r resuming) checkVersionSkew() *Plan {
	switch {
	case !r.listed:
		return nil
	case r.o.Disk.acceptsVersion(r.c):
		return r.checkVersionForResume()
	}
	return r.checkVersionAgainst(r.c.ID, r.c.Members, false)
}

// acceptsVersion reports whether the answers are trustworthy enough to accept the version of a cluster.
func (d Disk) acceptsVersion(c Cluster) bool {
	isPlausible := d.Trusts(c) && !d.refutes(c.Version)
	return d.hasStrongEvidence(c) || isPlausible
}

// checkVersionAgainstViews is like checkVersionAgainst, but for clusters without a quorum.
func (r resuming) checkVersionAgainstViews() *Plan {
	for _, v := range r.o.Views {
		if plan := r.checkVersionAgainst(v.ClusterID, v.Members, v.Verified); plan != nil {
			return plan
		}
	}
	return nil
}

// checkVersionAgainst checks the members that answer at addresses listed in this host's data. A single credible member
// is enough to refuse, because this host's etcd would crash it.
func (r resuming) checkVersionAgainst(cluster ID, members []Member, verified bool) *Plan {
	met := filter.Keep(members, func(m Member) bool {
		return cluster == r.o.Disk.ClusterID && r.o.Disk.listsAt(m.ID, m.Health.Reached)
	})
	met = r.o.Disk.credibleMembers(met, verified)
	if plan := r.o.etcd().refuseCrashingMembers(cluster, met); plan != nil {
		return plan
	}
	return r.o.etcd().refuseMembersReturnAmong(cluster, met)
}

// participatingMembers returns the members, except those that are known not to be caught up with the leader. An
// unrelated server cannot be caught up.
func (c Cluster) participatingMembers() []Member {
	return filter.Keep(c.Members, func(m Member) bool { return c.ProgressUnknown != "" || m.Health.Following })
}

// credibleMembers drops the members that claim a version which this host's data refutes. The cluster may have been
// downgraded since the data was written, so those members are kept if TLS verifies their answers, or if they are on at
// least two hosts.
func (d Disk) credibleMembers(members []Member, verified bool) []Member {
	refuted := func(m Member) bool { return d.refutes(m.Version) }
	hosts := map[string]bool{}
	for _, m := range members {
		if refuted(m) {
			hosts[hostOf(m.Health.Reached)] = true
		}
	}
	if verified || len(hosts) >= witnessesToChangeData {
		return members
	}
	return slices.DeleteFunc(members, refuted)
}

// refutes reports whether v is older than the cluster version in the data. No member can have had such a version when
// the data was written, because an etcd that is older than its cluster does not start.
func (d Disk) refutes(v Version) bool { return v.Known() && !v.atLeast(d.ClusterVersion) }
