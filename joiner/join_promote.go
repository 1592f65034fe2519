package joiner

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// DecidePromotion returns the next plan of a host whose etcd has started, until its
// member is a voter. It is a pure function, like Decide.
func DecidePromotion(p Policy, o Observation) Plan {
	return *explain(decidePromotion(p, o), o.withWitnesses, o.explainMissingLock)
}

// CaughtUpLearner returns this host's member if it is a learner that runs here and has caught up.
func CaughtUpLearner(o Observation) (Member, bool) {
	c, _ := o.cluster(o.Disk.ClusterID)
	m, _ := c.member(o.Disk.MemberID)
	return m, o.Disk.Running && m.Learner && promoting{joining{inCluster{o: o, c: c}}, m}.isCaughtUp()
}

// TryPromotion is like RunPromotion, but for a timer: it returns at the first wait, because the next run tries
// again.
func TryPromotion(ctx context.Context, p Policy, w World) (Plan, error) {
	plan, _, err := loop(ctx, &p, w, RulesPromote, func(plan Plan) bool { return plan.Final() || plan.Step == StepWait })
	return plan, err
}

func decidePromotion(p Policy, o Observation) *Plan {
	if plan := CopiedData(p, o); plan != nil {
		return plan
	}

	if o.Disk.State == DiskDamaged { // etcd may also be creating its files right now
		return wait(PromoteNotStarted, o.Disk.damageText(p), advice.Of("check the log of this host's etcd; if it uses --wal-dir, pass the same %s here", flagWALDir))
	}

	if o.Disk.State != DiskData {
		return wait(PromoteNotStarted, fmt.Sprintf("no etcd has started on the data directory %q yet", p.DataDir), "start etcd")
	}

	c, found := o.cluster(o.Disk.ClusterID)
	if !found {
		return searching{p, o}.explainDenial(wait(ClusterNoQuorum,
			fmt.Sprintf("no quorum of cluster %s answers%s", o.Disk.ClusterID, o.failureRemark()),
			"check etcd on this host and on the other members"))
	}

	m, listed := c.member(o.Disk.MemberID)
	s := afterStart{inCluster{p, o, c}, m}
	switch {
	case !listed && !o.Disk.Trusts(c):
		return wait(ClusterNoQuorum, o.Disk.unconfirmedRemovalText(p, c), "check the log of this host's etcd: it reports if its member was removed")
	case !listed:
		return refuse(PromoteNotMember, fmt.Sprintf("cluster %s does not list member %s, whose data is in %q", c.ID, o.Disk.MemberID, p.DataDir),
			"stop etcd; the next run of elastic-etcd archives the data and joins as a new member")
	case !m.Learner && c.voterCount() == 1 && s.hasMovedHere() && !o.Disk.Running:
		return wait(PromoteNotStarted, fmt.Sprintf("the only voter of cluster %s is listed at %q, "+
			"and no etcd runs on the data directory %q yet", c.ID, m.PeerURLs, p.DataDir),
			"start etcd here, or stop it there")
	case s.hasMovedHere() && !(m.Learner && m.Health.Following): // a learner that receives the log is promoted first
		return s.updateMoved()
	case !m.Learner && m.Health.Reached == "" && s.mayUpdatePeerURLs():
		return s.awaitMoved()
	case !m.Learner:
		return finishPromotion(p.withIdentityOf(m), o, c, m)
	}

	return promoting{joining{inCluster{p.withIdentityOf(m), o, c}}, m}.decide()
}

// afterStart holds the input of a host whose etcd has started as the member m, possibly at a new address.
type afterStart struct {
	inCluster
	m Member
}

// hasMovedHere reports whether a member has started at a new address before its entry could be updated, because no
// quorum answered at the time. The entry must be updated now, or new and restarted members would contact the old
// address. A learner does not receive the log until then.
func (s afterStart) hasMovedHere() bool {
	isOnlyVoter := !s.m.Learner && s.c.voterCount() == 1
	mayUpdate := isOnlyVoter || s.mayMoveHere()
	return s.p.advertisesOther(s.m) && mayUpdate
}

// mayMoveHere applies the rules for data that has moved (see handleMovedMember). The member must answer on this host.
// Otherwise it may be running at its old address, and this data would be a copy. A learner that does not receive the
// log cannot publish its new address, so it must be dead at the old one.
func (s afterStart) mayMoveHere() bool {
	isDeadLearner := s.m.Learner && verdictOn(s.p.withIdentityOf(s.m), s.c, s.m) == dead
	here := onHosts(s.m.Health.Reached, s.p.PeerURLs) || isDeadLearner
	return here && s.mayUpdatePeerURLs()
}

// mayUpdatePeerURLs reports whether a member whose etcd runs here is listed elsewhere, and its entry may be updated to
// the peer URLs of this host.
func (s afterStart) mayUpdatePeerURLs() bool {
	return s.p.advertisesOther(s.m) && s.o.Disk.Running && s.p.Strategy != Prepare &&
		checkNewURLsFree(s.p, s.c, s.m, "") == nil && admission{s.inCluster}.checkBeforeURLUpdate() == nil
}

// awaitMoved waits, without holding the membership lock, for a moved voter that does not answer at any address. Its
// etcd may not have published its new client URLs yet. If the run ended here, nothing would update its entry.
func (s afterStart) awaitMoved() *Plan {
	if plan := cmp.Or(s.c.cleanUpAfterJoin(s.p.withIdentityOf(s.m)), s.c.cleanUpAfterJoin(s.p)); plan != nil {
		return plan
	}
	return wait(PromoteNotStarted,
		fmt.Sprintf("cluster %s lists member %s at %q, not at %q, and this host's etcd does not answer yet", s.c.ID, describe(s.m), s.m.PeerURLs, s.p.PeerURLs),
		advice.Of("check the log of this host's etcd; if it is serving clients, "+
			"and no etcd of this member runs at the old address, run: `%s`", advice.Shell(s.p.updateCommand(s.m))))
}

// updateMoved updates the peer URLs of this host's member. It does not wait for another host's join, because the
// joining etcd contacts the voters at their listed addresses, and might never start. Updating a peer URL does not
// affect the quorum.
func (s afterStart) updateMoved() *Plan {
	if plan := cmp.Or(s.c.explainDenialTo(s.p, "change its membership"), s.c.checkLearnerUpdate(s.m)); plan != nil {
		return plan
	}
	if plan := s.c.ensureLock(s.p, Lock{Purpose: ToRepair}); plan != nil && plan.Step != StepWait {
		return plan
	}
	who := "member " + describe(s.m)
	if !s.m.Learner && s.c.voterCount() == 1 {
		who = "its only voter"
	}
	return s.c.changeStep(s.p, StepUpdate, PromoteMoved, s.m,
		fmt.Sprintf("cluster %s lists %s, this host, at %q: updating this to %q", s.c.ID, who, s.m.PeerURLs, s.p.PeerURLs))
}

// finishPromotion cleans up after this host has become a voter: it deletes the join record, releases the membership
// lock, and registers the host's address with the discovery service. A single voter that has moved could not register
// before its start.
func finishPromotion(p Policy, o Observation, c Cluster, m Member) *Plan {
	if plan := c.cleanUpAfterJoin(p); plan != nil {
		return plan
	}
	plan := finish(PromoteDone, fmt.Sprintf("member %s of cluster %s is a voter", describe(m), c.ID))
	if p.Announces && sameURLs(m.PeerURLs, p.PeerURLs) && o.Discovery.LeadsTo(c.ID) {
		plan.Entry = registrationAfterJoin(p, o)
	}
	return plan
}

// cleanUpAfterJoin returns the step that deletes the join record or releases the membership lock of a host that is a
// voter, or nil.
func (c Cluster) cleanUpAfterJoin(p Policy) *Plan {
	if plan := c.deleteJoinRecord(p); plan != nil {
		return plan
	}
	if i := c.ownLock(p); i != nil && i.Purpose != ToStop {
		return c.releaseStep(*i)
	}
	return nil
}

// promoting holds the input of a host whose member m is a learner.
type promoting struct {
	joining
	m Member
}

// decide promotes the learner. It holds the membership lock only while the learner makes progress or a change is
// being made, so that a slow learner never blocks other hosts.
func (p promoting) decide() *Plan {
	return first(
		p.checkPermission,
		p.c.checkAlarms,
		p.awaitCatchUp,
		p.removeReplacedMember,
		p.checkQuorumSafe,
		p.takeLock,
		func() *Plan {
			return p.promotionStep(p.m, PromoteReady, fmt.Sprintf("learner %s has caught up", describe(p.m)))
		},
	)
}

func (p promoting) checkQuorumSafe() *Plan {
	if !p.c.safeToPromote() {
		return p.c.waitQuorumAtRisk("one more voter", "start a member that is down")
	}
	if p.c.network().isWeakenedBy(p.m) {
		return p.c.releaseBeforeWait(p.p, wait(QuorumAtRisk, fmt.Sprintf("with learner %s as a voter, cluster %s would survive fewer failures: %s",
			describe(p.m), p.c.ID, strings.Join(p.c.afterPromotion(p.m).network().peerWarnings(0), "; ")), OpenPorts()))
	}
	return nil
}

// takeLock returns the step that takes the membership lock for the promotion, or nil if this host holds it.
func (p promoting) takeLock() *Plan { return p.c.ensureLock(p.p, Lock{Purpose: ToPromote}) }

// awaitCatchUp waits for the learner to catch up, which can take minutes in a large cluster. It does not take the
// membership lock for a learner that makes no progress.
func (p promoting) awaitCatchUp() *Plan {
	if p.c.ProgressUnknown != "" && !p.m.Health.QuorumConfirmed {
		return wait(NoEvidence, fmt.Sprintf("cannot tell whether learner %s has caught up: only the leader knows: %s", describe(p.m), p.c.ProgressUnknown),
			advice.Of("let this host %s", reachLeaderHint))
	}

	if p.isCaughtUp() {
		return nil
	}

	if p.m.Health.Stalled < p.p.DeadAfter {
		if plan := p.takeLock(); plan != nil {
			return plan
		}
	}

	return wait(PromoteBehind, fmt.Sprintf("learner %s has not caught up yet: %s", describe(p.m), p.progressText()), "check the log of this host's etcd")
}

// progressText describes how far the learner has caught up. Its log does not advance while it receives a snapshot.
func (p promoting) progressText() string {
	if !p.m.Health.Receiving {
		return fmt.Sprintf("it has entry %d of %d", p.m.Health.Match, p.c.newestIndex())
	}
	const megabyte = 1_000_000
	leader, _ := p.c.member(p.c.Leader)
	return fmt.Sprintf("it is receiving a snapshot, and has %d of %d MB", p.o.Disk.Incoming/megabyte, max(leader.Details.DBSize, p.o.Disk.Incoming)/megabyte)
}

// isCaughtUp reports whether the learner has the leader's whole log. It is stricter than etcd, which accepts a learner
// with nine tenths of the leader's log, even if it has died, hangs or is disconnected. If the leader's progress is
// unknown, a learner that answers with a quorum has applied the whole log.
func (p promoting) isCaughtUp() bool {
	if p.c.ProgressUnknown != "" {
		return p.m.Health.QuorumConfirmed
	}
	return p.m.Health.Following
}

// newestIndex returns the highest log index that any member is known to have.
func (c Cluster) newestIndex() uint64 {
	var n uint64
	for _, m := range c.Members {
		n = max(n, m.Health.Match)
	}
	return n
}

// removeReplacedMember removes the member that this learner replaces, so that the number of voters stays within the
// size. A member that is alive again is not removed.
func (p promoting) removeReplacedMember() *Plan {
	m, found := p.memberToReplace()
	if !found {
		return nil
	}

	if !p.p.mayRemoveMembers() && m.ID != p.replacedID() {
		return p.waitForFreeSlot(fmt.Sprintf("strategy %q never removes a member", p.p.Strategy),
			advice.Of("%s%s", p.growHint(), p.evictHint(m)))
	}

	switch verdictOn(p.p, p.c, m) {
	case alive, starting:
		return p.waitForFreeSlot(fmt.Sprintf("member %s, which this host would replace, is alive", describe(m)),
			advice.Of("%s; or remove the learner: `elastic-etcd leave`", p.growHint()))
	case undecided:
		return watch(fmt.Sprintf("watching whether member %s, which this host replaces, is still dead: %s", describe(m), evidenceText(p.c, m)))
	case unknowable:
		return waitForEvidence(p.c, m)
	}

	return p.takeOver(m)
}

// evictHint names the command that frees a slot if the strategy never removes a member.
func (p promoting) evictHint(m Member) advice.Advice {
	if verdictOn(p.p, p.c, m) != dead {
		return advice.Of("; or remove the learner: `elastic-etcd leave`")
	}
	return advice.Of("; or, because member %s is dead, run: `elastic-etcd evict %s`", describe(m), m.ID)
}

// waitForFreeSlot waits for a free slot without holding the membership lock.
func (p promoting) waitForFreeSlot(why string, hint advice.Advice) *Plan {
	if i := p.c.ownLock(p.p); i != nil {
		return p.c.releaseStep(*i)
	}
	return wait(PromoteFull, fmt.Sprintf("cluster %s is full, and %s", p.c.ID, why), hint)
}

func (p promoting) takeOver(m Member) *Plan {
	if !p.c.safeToRemove(m) {
		return p.c.waitQuorumAtRisk(fmt.Sprintf("the removal of the dead member %s", describe(m)), "start the other members first")
	}
	if plan := p.takeLock(); plan != nil {
		return plan
	}
	return p.removalStep(m, PromoteReplaced, fmt.Sprintf("member %s is dead, and this host has caught up to replace it", describe(m)))
}

// memberToReplace returns the member to replace. This is the member named in the membership lock, unless it is alive
// again. Otherwise a member is only replaced if the cluster is full. The result is then the voter that is most likely
// to be dead. It may be alive, in which case the caller waits for a free slot.
func (p promoting) memberToReplace() (Member, bool) {
	named, listed := p.c.member(p.replacedID())
	switch {
	case listed && !presumedAlive(verdictOn(p.p, p.c, named)):
		return named, true
	case p.hasRoom():
		return Member{}, false
	}

	voters := p.c.onlyVoters()
	for _, v := range []verdict{dead, undecided, unknowable, starting} {
		if m, found := p.firstToRemove(voters, v); found {
			return m, true
		}
	}

	return p.firstToRemove(voters, alive)
}

func (p promoting) hasRoom() bool {
	size := p.sizeWhenJoining()
	return size == 0 || p.c.voterCount() < size
}

// sizeWhenJoining returns the size from resize or the settings, or else the size in this host's join
// record. Zero means no limit or unknown.
func (p promoting) sizeWhenJoining() int {
	if i := p.c.ownJoin(p.p); i != nil && i.Size > 0 && p.p.Size < 0 && p.c.Size == 0 {
		return i.Size
	}
	size, _ := knownSize(p.p, p.o, p.c)
	return p.withRoomToRejoin(size)
}

// replacedID returns the dead member that this host was added to replace, or zero.
func (p promoting) replacedID() ID {
	if i := p.c.ownJoin(p.p); i != nil {
		return i.Replaces
	}
	return 0
}
