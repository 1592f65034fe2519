package joiner

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// firstWithLearners is the first version with learners. Older versions silently add a
// voter instead.
var firstWithLearners = Version{3, 4}

func (v Version) hasLearners() bool { return v.atLeast(firstWithLearners) }

// hasLearners checks the versions of the servers if the cluster has not agreed on a
// version yet.
func (c Cluster) hasLearners() bool {
	if c.hasAgreedVersion() {
		return c.Version.hasLearners()
	}
	return c.everyServer(Version.hasLearners)
}

// chooseRole reports whether this host joins as a learner. It returns a plan if this
// host must wait, or cannot join in the required role.
func (j joining) chooseRole() (learner bool, refused *Plan) {
	second := j.c.voterCount() == 1
	_, _, spoiled := j.promotionDefect()
	suitsAuto := (j.p.Promotes || j.o.Preflight.MayNotStart) && !spoiled
	isPreferred := suitsAuto || second
	isAutomatic := j.p.Learner != LearnerNever && isPreferred
	wanted := j.p.Learner == LearnerAlways || isAutomatic
	needsVersion := second || wanted
	switch {
	case wanted && j.c.hasLearners():
		return true, j.checkNoOtherLearner()
	case needsVersion && !j.c.Version.Known() && j.c.serverVersionsText() == "":
		return false, wait(VersionUndecided, fmt.Sprintf("the version of cluster %s is unknown: this host cannot tell whether it supports learners", j.c.ID),
			"let this host reach /version on the client or peer URLs of the members")
	case second:
		return false, refuse(OneToTwo, fmt.Sprintf("cluster %s has one voter: "+
			"if a second voter were added, the cluster would have no quorum until that voter has started", j.c.ID),
			advice.Of("bootstrap the cluster with three members; or, with etcd 3.4 or later, let this host join as a learner first (%s=auto)", flagLearner))
	case j.p.Learner == LearnerAlways:
		return false, refuse(NoLearners, fmt.Sprintf("cluster %s has version %s, which does not support learners", j.c.ID, j.c.Version),
			advice.Of("omit %s=always, or %s", flagLearner, moveHint))
	}

	return false, nil
}

// checkNoOtherLearner waits while the cluster has another learner. etcd permits only one learner at a time: always up to
// 3.5, and by default in later versions.
func (j joining) checkNoOtherLearner() *Plan {
	for _, m := range j.c.Members {
		if !m.Learner {
			continue
		}
		if plan := j.removeIfDead([]Member{m}, LearnerDead); plan != nil && j.p.mayRemoveMembers() {
			return plan
		}
		if j.c.isLockedByOther(j.p) {
			return j.c.waitForLock()
		}
		return wait(LearnerInFlight, fmt.Sprintf("learner %s has not caught up yet, and etcd permits one learner at a time", describe(m)), j.learnerHint(m))
	}

	return nil
}

// learnerHint returns the hint for a learner that blocks this host.
func (j joining) learnerHint(m Member) advice.Advice {
	switch v := verdictOn(j.p, j.c, m); {
	case v == dead:
		return advice.Of("the learner is dead (%s); run: `elastic-etcd evict %s`", evidenceText(j.c, m), m.ID)
	case !m.Started():
		return advice.Of("start the etcd of that learner, or remove the learner: `elastic-etcd leave` on its host").On(advice.ThoseHosts)
	}
	return advice.Of("check the etcd log of that learner")
}

// promoteAbandonedLearner promotes a learner that has caught up but is not promoted by its own host, for example
// because the run there was interrupted. If the learner was added to replace a dead voter, that voter is removed first.
func (j joining) promoteAbandonedLearner() *Plan {
	for _, m := range j.c.Members {
		if !m.Learner || !m.Started() || j.c.ProgressUnknown != "" || !m.Health.Following || j.c.isLockedByOther(j.p) {
			continue
		}
		if j.size() > 0 && j.c.voterCount() >= j.size() {
			return j.removeVoterReplacedBy(m)
		}
		if !j.c.safeToPromote() {
			continue
		}
		if plan := first(j.checkPermission, j.c.checkAlarms, func() *Plan { return j.ensureLock(0) }); plan != nil {
			return plan
		}
		return j.promotionStep(m, LearnerLeft, fmt.Sprintf("learner %s has caught up, but its host does not promote it", describe(m)))
	}

	return nil
}

// catchingUpLearner returns a learner that is catching up and can become a voter. In that case the cluster is full, but
// its membership will change soon.
func (j joining) catchingUpLearner() (Member, bool) {
	return find(j.c.Members, func(m Member) bool {
		isBehind := j.c.ProgressUnknown == "" && !m.Health.Following && m.Health.Stalled < j.p.DeadAfter
		return m.Learner && m.Started() && isBehind && presumedAlive(verdictOn(j.p, j.c, m)) && j.hasVoterSlot()
	})
}

// hasVoterSlot reports whether the cluster has a slot for another voter, if necessary after the removal of a dead one.
func (j joining) hasVoterSlot() bool {
	voters := j.c.voterCount()
	if m, found := j.deadVoter(); found && j.p.mayRemoveMembers() && j.c.safeToRemove(m) {
		voters--
	}
	return voters < j.size()
}

func (j joining) deadVoter() (Member, bool) {
	return j.firstToRemove(j.c.onlyVoters(), dead)
}

func (j joining) removeVoterReplacedBy(learner Member) *Plan {
	m, found := j.deadVoter()
	if !found || !j.p.mayRemoveMembers() || !j.c.safeToRemove(m) {
		return nil
	}
	if plan := first(j.checkPermission, j.c.checkAlarms, func() *Plan { return j.ensureLock(0) }); plan != nil {
		return plan
	}
	return j.removalStep(m, PromoteReplaced, fmt.Sprintf("member %s is dead, "+
		"and learner %s has caught up to replace it, but its host does not promote it", describe(m), describe(learner)))
}

// safeToPromote reports whether one more voter leaves the quorum safe. The learner has
// caught up, so it counts as healthy.
func (c Cluster) safeToPromote() bool { return keepsQuorum(c.healthyCount()+1, c.voterCount()+1) }

func (j joining) promotionStep(m Member, r Reason, why string) *Plan {
	text := why + ": promoting it to a voter"
	if caution := j.promotionDefectText(); caution != "" {
		text += "; " + caution
	}
	return j.c.changeStep(j.p, StepPromote, r, m, text)
}

// addBesideDeadVoter adds this host as a learner while the dead member is still listed, so that nothing is lost if that
// member turns out to be alive after all. etcd must permit such an add, and the dead member must refuse connections,
// because a joining etcd would otherwise wait a long time for its answer.
func (j joining) addBesideDeadVoter() *Plan {
	m, found := j.firstToRemove(j.c.Members, dead)
	gone := found && !m.Learner && m.Started() && m.Health.failsFast() && !j.hasUndialableAddress(m)
	if !gone || !j.c.safeToRemove(m) || !j.c.safeToAdd() || len(j.c.Members) != j.size() || !j.etcdAdmitsWhileVoterDown() {
		return nil
	}

	if plan := admission(j).checkBeforeJoin(); plan != nil {
		return plan
	}

	if learner, refused := j.chooseRole(); refused != nil || !learner {
		return refused
	}

	if plan := j.ensureLock(m.ID); plan != nil {
		return plan
	}

	return j.additionStep(true, RoomToReplace,
		fmt.Sprintf("member %s is dead, and will be removed when this host has caught up (%s)", describe(m), evidenceText(j.c, m)))
}

// etcdAdmitsWhileVoterDown predicts etcd's check of an add while a voter is down: a quorum of the
// resulting voters must be connected.
func (j joining) etcdAdmitsWhileVoterDown() bool {
	mayRefuse := func(m Member) bool { return m.Health.Reached != "" && !m.AddsWhileDown }
	voters := j.c.voterCount()
	return !slices.ContainsFunc(j.c.Members, mayRefuse) && j.c.healthyCount() >= quorum(voters+1) && voters > 3
}

// promotionDefect returns a defect that makes the promotion of a learner harmful, and a description of the etcd that
// has the defect.
func (j joining) promotionDefect() (d Defect, whose string, found bool) {
	for _, d := range []Defect{promotionLost(), promotionReplayed()} {
		if m, found := d.confirmedMember(j.c); found {
			return d, fmt.Sprintf("etcd %s of member %s", m.release(), describe(m)), true
		}
		if d.Affects(j.o.EtcdRelease) {
			return d, fmt.Sprintf("this host's etcd %s", j.o.EtcdRelease), true
		}
	}
	return Defect{}, "", false
}

func (j joining) promotionDefectText() string {
	d, whose, found := j.promotionDefect()
	if !found {
		return ""
	}
	return fmt.Sprintf("%s has a defect (%s): %s; %s", whose, d.Reference(), d.Effect, d.Workaround)
}

func (j joining) expectsPromotion() bool {
	for _, m := range j.c.Members {
		if m.Learner {
			return true
		}
		if sameURLs(m.PeerURLs, j.p.PeerURLs) {
			return false
		}
	}
	learner, refused := j.chooseRole()
	return learner && refused == nil
}
