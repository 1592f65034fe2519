package joiner

import (
	"fmt"
	"slices"
)

// A group upgrades etcd by replacing its hosts with hosts from a new image. A new host joins with the next minor
// version, and etcd raises the cluster version once the last old member has left. Nobody runs `elastic-etcd upgrade`,
// so the new host checks the conditions of that command itself before it changes any member.

// Readiness is what the host of a member has published about its data: whether the next minor version of
// etcd could run on it. It is empty if there is no current statement.
type Readiness string

// The kinds of readiness.
const (
	Ready         Readiness = "ready"
	HasV2Data     Readiness = "v2-data"
	HasOldEntries Readiness = "old-entries" // in the log, after the last raft snapshot
)

// Next returns the next minor version.
func (v Version) Next() Version { return v.next() }

// NeedsReadiness reports whether the upgrade to this version has conditions that can only be checked in the data of
// the members.
func (v Version) NeedsReadiness() bool { return v == firstWithoutV2 || v == Version{3, 7} }

// checkImageVersion makes the host of a group wait while its etcd version must not join. It does not refuse, because the
// cluster may later reach a version that fits, and after a refusal nobody would start the unit again.
func (j joining) checkImageVersion() *Plan {
	mine, theirs := j.o.EtcdVersion, j.c.Version
	listed := slices.ContainsFunc(j.c.Members, func(m Member) bool { return j.isOwn(m) && !m.Started() })
	switch {
	case !j.p.Group || j.p.AnyVersion || !mine.Known() || !j.c.hasAgreedVersion() || j.c.Downgrading:
		return nil // see joining.checkVersion
	case !mine.atLeast(theirs):
		return j.waitForNewerImage(fmt.Sprintf("cluster %s has version %s", j.c.ID, theirs), theirs)
	case mine == theirs && !listed && j.isUpgraded(): // etcd may raise the version before this host has started
		return j.waitForNewerImage(fmt.Sprintf("all running members of cluster %s have version %s", j.c.ID, theirs.next()), theirs.next())
	case mine == theirs:
		return nil
	case mine != theirs.next():
		return waitForImage(fmt.Sprintf("this host's etcd has version %s, and cluster %s has version %s: an upgrade cannot skip a minor version", mine, j.c.ID, theirs),
			fmt.Sprintf("replace all hosts with an image that has etcd %s first", theirs.next()))
	case listed && j.o.Added: // the conditions held a moment ago, and the cluster waits for this member
		return nil
	}
	return j.upgradeObstacle()
}

func (j joining) waitForNewerImage(because string, needed Version) *Plan {
	return waitForImage(fmt.Sprintf("this host's etcd has version %s, and %s: no old member is left, so an older image cannot undo the upgrade", j.o.EtcdVersion, because),
		fmt.Sprintf("launch hosts from an image that has etcd %s; a downgrade requires logging in to the members (docs/restart.md)", needed))
}

func waitForImage(text, hint string) *Plan {
	plan := wait(VersionSkew, text, hint)
	plan.expectedWait = longWait
	return plan
}

func (j joining) isOwn(m Member) bool { return sameURLs(m.PeerURLs, j.p.PeerURLs) }

// membersNotUpgraded returns the members that may run the version of the cluster. It leaves out members that have never
// started or are dead, because they cannot become the leader, and so cannot send their data to this host.
func (j joining) membersNotUpgraded() []Member {
	return slices.DeleteFunc(slices.Clone(j.c.Members), func(m Member) bool {
		return m.Version == j.c.Version.next() || !m.Started() || verdictOn(j.p, j.c, m) == dead
	})
}

// isUpgraded reports whether all running members have the next minor version.
func (j joining) isUpgraded() bool {
	return len(j.membersNotUpgraded()) == 0 && slices.ContainsFunc(j.c.Members, func(m Member) bool { return m.Version == j.c.Version.next() })
}

// upgradeObstacle returns the first condition that keeps a new host from joining with the next minor version, or
// nil. It must not depend on the version of this host's etcd, because its result is used to choose that version.
func (j joining) upgradeObstacle() *Plan {
	if j.isUpgraded() {
		return nil
	}
	old := j.membersNotUpgraded()
	if j.c.UpgradeObstacle != "" {
		return j.waitForUpgradeCondition(j.c.UpgradeObstacle, "fix the problem described above")
	}
	if v2 := j.c.V2; v2.At != "" && j.c.Version.next() == firstWithoutV2 {
		return j.waitForUpgradeCondition(v2.At+" serves the v2 API, and a single write through that API would crash the new etcd", "move the clients to the v3 API, and remove --enable-v2 from all members (docs/restart.md)")
	}
	for _, m := range old {
		if plan := j.memberObstacle(m); plan != nil {
			return plan
		}
	}
	if m, found := j.firstToRemove(old, undecided); found {
		return watchMember(j.c, m, "the upgrade depends on it unless it is dead")
	}
	return nil
}

// memberObstacle returns why an old member is not ready for the next minor version.
func (j joining) memberObstacle(m Member) *Plan {
	to, who := j.c.Version.next(), "member "+describe(m)
	least := LeastBefore(to) // this release has none of the defects that harm an upgrade
	switch {
	case verdictOn(j.p, j.c, m) == undecided:
		return nil
	case !m.release().Known():
		return j.waitForUpgradeCondition(who+" does not report its version to this host", "let this host reach the client URL of that member")
	case m.release().Patch < least.Patch:
		return j.waitForUpgradeCondition(fmt.Sprintf("%s runs etcd %s, and all members need %s or later first", who, m.release(), least),
			fmt.Sprintf("replace all hosts with an image that has the latest etcd %s first", j.c.Version))
	case !to.NeedsReadiness(), m.Readiness == Ready:
		return nil
	case m.Readiness == HasV2Data:
		return j.waitForUpgradeCondition(who+" has data of the v2 API, on which the new etcd would crash",
			fmt.Sprintf("to see how to remove it, run on that host: elastic-etcd upgrade-check --to=%s.0", to))
	case m.Readiness == HasOldEntries:
		return j.waitForUpgradeCondition(who+" has entries of an older etcd after its last raft snapshot, on which the new etcd would crash",
			"its host tries every hour to make etcd save a raft snapshot; to see why that fails, run there: journalctl -u elastic-etcd-maintain.service")
	}
	return j.waitForUpgradeCondition("the host of "+who+" has not published whether its data is ready",
		"wait a minute; if the problem persists, check that the host was set up with --group and the same secret, that its clock is right, and that elastic-etcd-maintain.timer runs there")
}

func (j joining) waitForUpgradeCondition(why, hint string) *Plan {
	return waitForImage(fmt.Sprintf("cluster %s cannot be upgraded from etcd %s to %s yet: %s", j.c.ID, j.c.Version, j.c.Version.next(), why), hint)
}

// whyNoUpgrade returns the value of Versions.NoUpgrade.
func (j joining) whyNoUpgrade() string {
	if j.c.Downgrading {
		return "a downgrade is in progress"
	}
	if plan := j.upgradeObstacle(); plan != nil {
		return plan.Text
	}
	return ""
}
