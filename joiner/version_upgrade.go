package joiner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// DecideUpgrade reports whether this host's etcd may be replaced now by the release in o.EtcdRelease. It is a pure
// function, like Decide, and its plan changes nothing. It takes no lock: the operator runs `elastic-etcd hold` to keep
// other hosts from upgrading at the same time.
func DecideUpgrade(p Policy, o Observation) Plan {
	if plan := CopiedData(p, o); plan != nil {
		return *plan
	}

	s, found := StatusOf(p, o)
	if !found || !s.Quorum {
		return WhyNot(p, o)
	}

	if plan := o.checkClusterReadable(p); plan != nil {
		return *plan
	}

	u := upgrading{inCluster{p.settleLockOwner(o), o, s.Cluster}, s, s.Own()}
	return *first(
		u.checkTargetKnown,
		u.doneIfRunsAlready,
		u.checkOneMinorVersion,
		u.awaitOwnVersion,
		u.awaitStorageConverted,
		u.checkUpgradeDefects,
		u.checkV2DataRemoved,
		u.checkSettings,
		u.c.checkAlarms,
		u.awaitOtherHosts,
		u.awaitOthersHealthy,
		u.decideStop,
	)
}

// upgrading holds the input of a host whose etcd is to be replaced.
type upgrading struct {
	inCluster
	s   Status
	own Member // zero if this host is not a member
}

func (u upgrading) checkTargetKnown() *Plan {
	switch {
	case u.o.EtcdVersion.Known():
		return nil
	case u.o.EtcdLate != "":
		return wait(VersionUnknown, "this host's etcd does not report its version: "+u.o.EtcdLate, "pass the version to install: --to=X.Y.Z")
	}
	return refuse(VersionUnknown, "the version to install is unknown", "pass it: --to=X.Y.Z")
}

// doneIfRunsAlready ends the check on a host that already runs the release, and names the members that do not.
func (u upgrading) doneIfRunsAlready() *Plan {
	if u.own.Health.Reached == "" || u.own.Details.Version == "" || u.own.release() != u.o.EtcdRelease {
		return nil
	}
	text := fmt.Sprintf("this host's etcd runs %s already", u.o.etcd())
	others := filter.Drop(u.c.Members, func(m Member) bool { return m.release() == u.o.EtcdRelease })
	if len(others) > 0 {
		text += "; members with another release: " + describeAll(others)
	}
	return finish(UpgradeDone, text)
}

// checkOneMinorVersion lets a cluster advance by one minor version at a time, and go back only through etcd's downgrade
// procedure.
func (u upgrading) checkOneMinorVersion() *Plan {
	to, of := u.o.EtcdVersion, u.c.Version
	switch {
	case !u.c.hasAgreedVersion():
		return wait(VersionUndecided, fmt.Sprintf("cluster %s has not agreed on a version yet", u.c.ID), "start all its members")
	case to == of:
		return nil
	case !to.atLeast(of):
		return u.c.refuseOlderEtcd(to)
	case u.c.Downgrading:
		return wait(VersionDowngrade, fmt.Sprintf("a downgrade of cluster %s to %s is in progress", u.c.ID, of),
			advice.Of("finish the downgrade, or cancel it: `etcdctl downgrade cancel`"))
	case to == of.Next():
		return nil
	case u.c.everyServer(func(v Version) bool { return v != of && to.mayJoin(v) }):
		return wait(VersionUndecided, fmt.Sprintf("all members that answer are newer than cluster %s, which still has version %s", u.c.ID, of),
			"start all its members, and wait a few seconds")
	}

	hint := fmt.Sprintf("upgrade all members to %s first", of.Next())
	if of.isOutdated() {
		hint = moveHint
	}
	return refuse(VersionSkew, fmt.Sprintf("etcd %s is more than one minor version newer than cluster %s, which has version %s: "+
		"it would crash the other members", u.o.etcd(), u.c.ID, of), hint)
}

// refuseUnpreparedDowngrade refuses to start an older etcd before the cluster has prepared the downgrade. etcd prepares
// it only while all members run the newer version.
func (c Cluster) refuseUnpreparedDowngrade(older Version) *Plan {
	return refuse(VersionDowngrade, fmt.Sprintf("this host's etcd has version %s, but the downgrade of cluster %s from %s is not prepared: "+
		"starting this etcd would prevent the preparation", older, c.ID, c.Version),
		advice.Of("install etcd %s again, start it, "+
			"and wait until the following command reports that etcd %s may run: "+
			"`elastic-etcd upgrade-check --to=%s.PATCH`", c.Version, older, older))
}

var firstDowngradable = Version{3, 6}

// refuseOlderEtcd refuses an etcd that is older than the cluster. etcd lowers the cluster version only while all
// members are running, so a member that is restarted with the older etcd too early prevents the downgrade.
func (c Cluster) refuseOlderEtcd(to Version) *Plan {
	text := fmt.Sprintf("etcd %s is older than cluster %s, which has version %s", to, c.ID, c.Version)
	switch {
	case !c.Version.atLeast(firstDowngradable):
		return refuse(VersionSkew, text, fmt.Sprintf("etcd %s does not support downgrades: "+
			"restore a snapshot from before the upgrade (elastic-etcd restore)", c.Version))
	case to.Next() != c.Version:
		return refuse(VersionSkew, text, "downgrade by one minor version at a time")
	case c.Downgrading:
		return wait(VersionDowngrade, text+" until its downgrade is prepared", "keep all members running, and wait a few seconds")
	}
	return refuse(VersionSkew, text, advice.Of("save a snapshot (elastic-etcd snapshot save), then run: "+
		"`etcdctl downgrade validate %s && etcdctl downgrade enable %s`", to, to))
}

// awaitOwnVersion waits until this host's etcd has reported its release and the version of its data, unless it is
// stopped or the minor version does not change. The rules for defects and for a downgrade depend on both.
func (u upgrading) awaitOwnVersion() *Plan {
	sameMinor := u.o.EtcdVersion == u.c.Version && !u.c.Downgrading
	if u.own.ID == 0 || sameMinor || u.own.release().Known() || u.o.Disk.isStopped(u.p, u.own) {
		return nil
	}
	return wait(VersionUnknown, fmt.Sprintf("this host's member %s did not report its version, "+
		"so it is not known whether etcd %s can replace it", describe(u.own), u.o.EtcdVersion),
		"let this host reach the client URL of its own member: elastic-etcd status shows why it does not")
}

// awaitStorageConverted waits until a newer etcd has converted the data of this host for the older
// one.
func (u upgrading) awaitStorageConverted() *Plan {
	of := u.own.Details.StorageVersion
	if !of.Known() || u.o.EtcdVersion.atLeast(of) {
		return nil
	}
	return wait(VersionDowngrade, fmt.Sprintf("etcd has not converted the data of this host from %s to %s yet", of, u.o.EtcdVersion), "wait a few seconds")
}

// checkUpgradeDefects refuses a newer minor version while a member has a defect that harms the upgrade.
func (u upgrading) checkUpgradeDefects() *Plan {
	for _, d := range Defects() {
		older := slices.DeleteFunc(d.affectedMembers(u.c.Members), func(m Member) bool { return m.Version.atLeast(u.o.EtcdVersion) })
		if len(older) > 0 && slices.Contains(d.During, DuringUpgrade) {
			m := older[0]
			return refuse(EtcdDefect, fmt.Sprintf("member %s runs etcd %s, which must not be upgraded to %s: %s (%s)",
				describe(m), m.release(), u.o.EtcdVersion, d.Effect, d.Reference()), d.Workaround)
		}
	}
	return u.o.checkLostPromotions(u.p)
}

// checkSettings refuses an etcd that would fail to start because of a setting of this host, or would ignore a setting
// that has an effect.
func (u upgrading) checkSettings() *Plan {
	if len(u.o.Preflight.Unstartable) == 0 {
		return nil
	}
	return refuse(VersionSkew, joinFaults(u.o.Preflight.Unstartable), "change the settings named above, and run this command again")
}

// awaitOtherHosts waits while another host is stopping its etcd or changing the membership.
func (u upgrading) awaitOtherHosts() *Plan {
	if u.c.isLockedByOther(u.p) {
		return u.c.waitForLock()
	}
	return u.c.awaitRestartLock(u.own)
}

// awaitOthersHealthy waits until every other member is healthy, including learners, because etcd changes the cluster
// version only while all members are running.
func (u upgrading) awaitOthersHealthy() *Plan {
	for _, m := range u.c.Members {
		if m.ID != u.s.Self && !u.s.IsHealthy(m) {
			return wait(QuorumAtRisk, fmt.Sprintf("member %s is not healthy, and an upgrade requires all other members to be healthy", describe(m)),
				advice.Of("start it, or remove it if it is dead: `elastic-etcd evict %s`", m.ID))
		}
	}
	return nil
}

// awaitOtherVersions waits until every other member has reported its release, because an older minor version may have a
// defect that harms the upgrade. A member can count as healthy without having answered this host, on the leader's
// report alone.
func (u upgrading) awaitOtherVersions() *Plan {
	if u.c.Version.atLeast(u.o.EtcdVersion) { // the minor version does not rise
		return nil
	}
	for _, m := range u.c.Members {
		if m.ID != u.s.Self && !m.release().Known() {
			return wait(VersionUnknown, fmt.Sprintf("member %s did not report its version to this host, "+
				"and some versions have a defect that harms an upgrade", describe(m)),
				"let this host reach the client URL of that member")
		}
	}
	return nil
}

// decideStop is the last rule. A cluster of one or two is down during any upgrade.
func (u upgrading) decideStop() *Plan {
	may, why := u.s.MayStop()
	switch {
	case may:
		return u.allowUpgrade(why, true)
	case u.own.ID == 0:
		return refuse(HoldRefused, "this host's etcd must not stop: "+why, "run this command on the host of a member")
	case u.c.mayBeForged():
		return u.c.waitQuorumAtRisk("stopping this host's etcd", statusHint)
	case u.s.Voters < 3 && u.s.Healthy == u.s.Voters && !u.c.hasJoinInProgress(u.p):
		return u.allowUpgrade("the cluster is down until this etcd is back, as always in a cluster of one or two", false)
	}
	return wait(QuorumAtRisk, "this host's etcd must not stop: "+why, u.s.stopHint())
}

// allowUpgrade returns the final plan, with the commands to run. The commands download etcd before they take the
// restart lock, because the lease of that lock lasts only two minutes.
func (u upgrading) allowUpgrade(why string, hold bool) *Plan {
	if untold := u.awaitOtherVersions(); untold != nil {
		return untold
	}

	to := u.o.etcd()
	var text strings.Builder
	fmt.Fprintf(&text, "this host's etcd may be replaced by %s now: %s%s", to, why, u.v2Caveat())
	if names, fixed := u.o.EtcdRelease.defects(); len(names) > 0 {
		fmt.Fprintf(&text, "; %s has known defects (%s), which are fixed in %s", to, strings.Join(names, ", "), fixed)
	}

	for _, warning := range u.c.UnmetConditions(u.o.EtcdVersion, u.o.AuthIsOff) {
		text.WriteString("; warning: " + warning)
	}

	hint := advice.Of("install etcd %s, and run `systemctl restart %s`", to, u.p.unitName())
	if hold {
		hint = advice.Of("download etcd %s, run `elastic-etcd hold`, install the new etcd, "+
			"and run `systemctl restart %s`", to, u.p.unitName())
	}

	if !u.hasBegun() {
		hint = advice.Of("save a snapshot (elastic-etcd snapshot save); then %s", hint)
	}

	return Plan{Step: StepDone, Reason: UpgradeReady, Exit: ExitDone, Cluster: u.c.ID, Text: text.String()}.WithHint(hint)
}

// hasBegun reports whether a member runs the new minor version already.
func (u upgrading) hasBegun() bool {
	return slices.ContainsFunc(u.c.Members, func(m Member) bool { return m.Version == u.o.EtcdVersion })
}

// Rollout describes how far the members of a cluster have progressed towards another minor version.
type Rollout struct {
	To   Version
	Back bool // it is a downgrade through etcd's own procedure
	// Done lists the members that already run the version To, and Left the others.
	Done, Left []Member
}

// Rollout returns the incomplete upgrade or downgrade, if there is one. It is incomplete as long as a member is
// newer than the cluster version.
func (s Status) Rollout() (r Rollout, found bool) {
	c := s.Cluster
	if !s.Quorum || !c.hasAgreedVersion() {
		return r, false
	}

	newest := c.Version
	for _, m := range c.Members {
		if m.Version.atLeast(newest) {
			newest = m.Version
		}
	}

	r.To = newest
	r.Back = c.Downgrading
	if r.Back {
		r.To = c.Version
	}

	for _, m := range c.Members {
		if m.Version == r.To {
			r.Done = append(r.Done, m)
		} else {
			r.Left = append(r.Left, m)
		}
	}

	return r, newest != c.Version
}

// upgradeCondition is something that etcd's maintainers recommend before the upgrade to a minor version. It only
// leads to a warning. A condition that is known to prevent harm is a Defect instead, and leads to a refusal.
type upgradeCondition struct {
	to        Version
	minPatch  int64  // the patch level that all members of the previous minor version should run, or 0
	text      string // for a condition of another kind
	needsAuth bool   // it applies only while auth is on
}

var upgradeConditions = []upgradeCondition{
	{to: Version{3, 5}, needsAuth: true, text: "etcd does not support this rolling upgrade while auth is on: " +
		"until all members run 3.5, do not add users or change passwords with etcdctl (password-emptied, " +
		"etcd#11943), and do not run etcdctl auth status, which crashes older 3.4 releases; meanwhile, " +
		"a client with a password and several endpoints can stall for seconds, " +
		"because 3.4 and 3.5 reject each other's auth tokens"},
	{to: Version{3, 6}, minPatch: 32},
	{to: Version{3, 7}, minPatch: 11},
}

// LeastBefore returns the release that etcd's maintainers ask for on all members before the upgrade to a
// minor version, or the zero value.
func LeastBefore(to Version) Release {
	for _, condition := range upgradeConditions {
		if condition.to == to && condition.minPatch > 0 {
			return Release{Version{to.Major, to.Minor - 1}, condition.minPatch}
		}
	}
	return Release{}
}

// UnmetConditions returns a warning for each condition that the members of an older minor version do not meet.
func (c Cluster) UnmetConditions(to Version, authIsOff bool) (warnings []string) {
	older := filter.Drop(c.Members, func(m Member) bool { return !m.release().Known() || m.Version.atLeast(to) })
	for _, condition := range upgradeConditions {
		if condition.to != to || len(older) == 0 || (condition.needsAuth && authIsOff) {
			continue
		}
		if condition.text != "" {
			warnings = append(warnings, condition.text)
		}
		if m, found := find(older, func(m Member) bool { return m.release().Patch < condition.minPatch }); found {
			warnings = append(warnings, fmt.Sprintf("etcd's maintainers ask for %s or later on all members before %s, and member %s runs %s",
				Release{m.Version, condition.minPatch}, to, describe(m), m.release()))
		}
	}

	return warnings
}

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

// NeedsReadiness reports whether the upgrade to this version has conditions that can only be checked in the data of
// the members.
func (v Version) NeedsReadiness() bool { return v == firstWithoutV2 || v == Version{3, 7} }

// imageUpgrade holds the input of a new host of a group, whose etcd may have another version than the cluster.
type imageUpgrade struct{ inCluster }

// checkImageVersion makes the host of a group wait while its etcd version must not join. It does not refuse, because the
// cluster may later reach a version that fits, and after a refusal nobody would start the unit again.
func (u imageUpgrade) checkImageVersion() *Plan {
	mine, theirs := u.o.EtcdVersion, u.c.Version
	listed := slices.ContainsFunc(u.c.Members, func(m Member) bool { return sameURLs(m.PeerURLs, u.p.PeerURLs) && !m.Started() })
	switch {
	case !u.p.Group || u.p.AnyVersion || !mine.Known() || !u.c.hasAgreedVersion() || u.c.Downgrading:
		return nil // see admission.checkVersion
	case !mine.atLeast(theirs):
		return u.waitForNewerImage(fmt.Sprintf("cluster %s has version %s", u.c.ID, theirs), theirs)
	case mine == theirs && !listed && u.isUpgraded(): // etcd may raise the version before this host has started
		return u.waitForNewerImage(fmt.Sprintf("all running members of cluster %s have version %s", u.c.ID, theirs.Next()), theirs.Next())
	case mine == theirs:
		return nil
	case mine != theirs.Next():
		return waitForImage(fmt.Sprintf("this host's etcd has version %s, and cluster %s has version %s: "+
			"an upgrade cannot skip a minor version", mine, u.c.ID, theirs),
			fmt.Sprintf("replace all hosts with an image that has etcd %s first", theirs.Next()))
	case listed && u.o.Added: // the conditions held a moment ago, and the cluster waits for this member
		return nil
	}

	return u.upgradeObstacle()
}

func (u imageUpgrade) waitForNewerImage(because string, needed Version) *Plan {
	return waitForImage(fmt.Sprintf("this host's etcd has version %s, and %s: "+
		"no old member is left, so an older image cannot undo the upgrade", u.o.EtcdVersion, because),
		fmt.Sprintf("launch hosts from an image that has etcd %s; a downgrade requires logging in to the members (docs/restart.md)", needed))
}

func waitForImage[H hintText](text string, hint H) *Plan {
	plan := wait(VersionSkew, text, hint)
	plan.expectedWait = longWait
	return plan
}

// membersNotUpgraded returns the members that may run the version of the cluster. It leaves out members that have never
// started or are dead, because they cannot become the leader, and so cannot send their data to this host.
func (u imageUpgrade) membersNotUpgraded() []Member {
	return filter.Drop(u.c.Members, func(m Member) bool {
		return m.Version == u.c.Version.Next() || !m.Started() || verdictOn(u.p, u.c, m) == dead
	})
}

// isUpgraded reports whether all running members have the next minor version.
func (u imageUpgrade) isUpgraded() bool {
	return len(u.membersNotUpgraded()) == 0 && slices.ContainsFunc(u.c.Members, func(m Member) bool { return m.Version == u.c.Version.Next() })
}

// upgradeObstacle returns the first condition that keeps a new host from joining with the next minor version, or
// nil. It must not depend on the version of this host's etcd, because its result is used to choose that version.
func (u imageUpgrade) upgradeObstacle() *Plan {
	if u.isUpgraded() {
		return nil
	}

	old := u.membersNotUpgraded()
	if u.c.UpgradeObstacle != "" {
		return u.waitForUpgradeCondition(u.c.UpgradeObstacle, advice.Of("fix the problem described above"))
	}

	if v2 := u.c.V2; v2.At != "" && u.c.Version.Next() == firstWithoutV2 {
		return u.waitForUpgradeCondition(v2.At+" serves the v2 API, and a single write through that API would crash the new etcd",
			advice.Of("move the clients to the v3 API, and remove --enable-v2 from all members (docs/restart.md)"))
	}

	for _, m := range old {
		if plan := u.memberObstacle(m); plan != nil {
			return plan
		}
	}

	if m, found := u.firstToRemove(old, undecided); found {
		return watchMember(u.c, m, "the upgrade depends on it unless it is dead")
	}

	return nil
}

// memberObstacle returns why an old member is not ready for the next minor version.
func (u imageUpgrade) memberObstacle(m Member) *Plan {
	to := u.c.Version.Next()
	who := "member " + describe(m)
	least := LeastBefore(to) // this release has none of the defects that harm an upgrade
	switch {
	case verdictOn(u.p, u.c, m) == undecided:
		return nil
	case !m.release().Known():
		return u.waitForUpgradeCondition(who+" does not report its version to this host",
			advice.Of("let this host reach the client URL of that member"))
	case m.release().Patch < least.Patch:
		return u.waitForUpgradeCondition(fmt.Sprintf("%s runs etcd %s, and all members need %s or later first", who, m.release(), least),
			advice.Of("replace all hosts with an image that has the latest etcd %s first", u.c.Version))
	case !to.NeedsReadiness(), m.Readiness == Ready:
		return nil
	case m.Readiness == HasV2Data:
		return u.waitForUpgradeCondition(who+" has data of the v2 API, on which the new etcd would crash",
			advice.Of("to see how to remove it, run on that host: `elastic-etcd upgrade-check --to=%s.0`", to).On(advice.ThoseHosts))
	case m.Readiness == HasOldEntries:
		return u.waitForUpgradeCondition(who+" has entries of an older etcd after its last raft snapshot, on which the new etcd would crash",
			advice.Of("its host tries every hour to make etcd save a raft snapshot; to see why that fails, "+
				"run there: `journalctl -u elastic-etcd-maintain.service`").On(advice.ThoseHosts))
	}

	return u.waitForUpgradeCondition("the host of "+who+" has not published whether its data is ready",
		advice.Of("wait a minute; if the problem persists, "+
			"check that the host was set up with --group and the same secret, that its clock is right, "+
			"and that elastic-etcd-maintain.timer runs there"))
}

func (u imageUpgrade) waitForUpgradeCondition(why string, hint advice.Advice) *Plan {
	return waitForImage(fmt.Sprintf("cluster %s cannot be upgraded from etcd %s to %s yet: %s", u.c.ID, u.c.Version, u.c.Version.Next(), why), hint)
}

// whyNoUpgrade returns the value of Versions.NoUpgrade.
func (u imageUpgrade) whyNoUpgrade() string {
	if u.c.Downgrading {
		return "a downgrade is in progress"
	}
	if plan := u.upgradeObstacle(); plan != nil {
		return plan.Text
	}
	return ""
}
