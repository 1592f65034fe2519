package joiner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// applyStrategy applies the join strategy to a host that has no member entry and no conflict:
//   - prepare refuses, because only the administrator adds members.
//   - add adds this host if the cluster has room.
//   - replace also makes room in a full cluster, by removing a dead member (see Policy.mayRemoveMembers).
//   - prune first removes all dead members.
func (j joining) applyStrategy() *Plan {
	if j.p.Strategy == Prepare {
		return j.refuseNotPrepared()
	}
	return first(
		// A standby host must not learn of these two problems only on the day that it is needed.
		j.checkPermission,
		imageUpgrade(j).checkImageVersion,
		j.promoteAbandonedLearner,
		j.prune,
		j.makeRoom,
		j.add,
	)
}

func (j joining) prune() *Plan {
	if j.p.Strategy != Prune {
		return nil
	}
	return j.removeIfDead(j.c.Members, PruneDead)
}

func (j joining) refuseNotPrepared() *Plan {
	var evicted Member
	if j.isClusterFull() {
		evicted, _ = j.firstToRemove(j.c.Members, dead)
	}

	arguments, promotion := j.addArguments(evicted)
	return refuse(NotPrepared, fmt.Sprintf("cluster %s has no entry for this host, and strategy %q changes nothing", j.c.ID, Prepare),
		advice.Of("run: `etcdctl member add %s`%s%s", arguments, promotion, j.removalHint()))
}

// addArguments returns the arguments for the printed etcdctl member add. They add a learner, which then needs a
// promotion, if a voter would cost the cluster its quorum until this host's etcd has started. The parameter is the
// member that the operator removes first, or the zero value.
func (j joining) addArguments(removed Member) (arguments advice.Shell, promotion advice.Advice) {
	voters := j.c.voterCount() + 1
	if removed.ID != 0 && !removed.Learner {
		voters--
	}

	arguments = advice.Shell(memberAddArguments(j.p))
	if keepsQuorum(j.c.healthyCountWithout(removed), voters) || !j.c.hasLearners() {
		return arguments, nil
	}
	return arguments + " --learner", advice.Of("; once its etcd runs, run here: `elastic-etcd promote`")
}

// removalHint names the command that removes a dead member from a full cluster.
func (j joining) removalHint() advice.Advice {
	if !j.isClusterFull() {
		return nil
	}
	if m, found := j.firstToRemove(j.c.Members, dead); found {
		return advice.Of(" (the cluster is full: first run `elastic-etcd evict %s`, because member %s is dead)",
			m.ID, describe(m))
	}
	return advice.Of(" (the cluster is full: this command exceeds its size; to find a dead member to remove first, " +
		"run: `elastic-etcd status`)")
}

// size returns the size limit of the cluster. Zero means no limit.
func (j joining) size() int {
	if size, known := knownSize(j.p, j.o, j.c); known {
		return j.withRoomToRejoin(size)
	}
	return len(j.c.Members)
}

// withRoomToRejoin raises a size that the cluster has outgrown, for a host that replaces its own voter. The first hosts
// keep their configured size when others join with a larger one, and such a replacement does not grow the cluster. After
// the removal, the join record has the raised size. A size from resize is never raised, because it is the operator's
// latest choice.
func (j joining) withRoomToRejoin(size int) int {
	if size == 0 || j.c.Size > 0 {
		return size
	}
	if b := j.c.ActivePendingJoin(); b != nil && j.c.hasPendingJoin(j.p) {
		size = max(size, min(b.Size, len(b.Of)))
	}
	isOwnVoter := func(m Member) bool { return !m.Learner && m.Started() && sameURLs(m.PeerURLs, j.p.PeerURLs) }
	if slices.ContainsFunc(j.c.Members, isOwnVoter) {
		size = max(size, j.c.voterCount())
	}
	return size
}

// sizeToRestore returns the size for the join record. The size of a group is only a maximum, so for a group it returns
// zero: a join is then complete once the host has joined, however many dead members it has removed.
func (j joining) sizeToRestore() int {
	if j.p.Group {
		return 0
	}
	return j.size()
}

// knownSize returns the size from the first of these that has one: resize, the flags, the discovery source, the
// membership lock, the join record. The host that took the lock determined the size before its first change, so
// that size stays valid after the lock expires.
func knownSize(p Policy, o Observation, c Cluster) (size int, known bool) {
	switch {
	case c.Size > 0:
		return c.Size, true
	case p.Size >= 0:
		return p.Size, true
	case p.Group:
		return GroupSize, true
	case o.Discovery.Size > 0:
		return o.Discovery.Size, true
	case c.Lock.isInForce() && c.Lock.Unclear == "" && c.Lock.Size > 0:
		return c.Lock.Size, true
	}

	// The join record is in etcd, and outlives the lock of a host that dies between a removal and its add.
	if b := c.ActivePendingJoin(); b != nil && b.Size > 0 {
		return b.Size, true
	}

	return 0, false
}

// isClusterFull reports whether the cluster has reached its size. Learners count, because they will become voters.
func (j joining) isClusterFull() bool { return j.size() > 0 && len(j.c.Members) >= j.size() }

// makeRoom removes a dead member from a full cluster if this makes room for this host.
func (j joining) makeRoom() *Plan {
	switch {
	case !j.isClusterFull():
		return nil
	case !j.p.mayRemoveMembers():
		return j.explainFullCluster(fmt.Sprintf("strategy %q never removes a member", j.p.Strategy))
	}

	if plan := j.addBesideDeadVoter(); plan != nil {
		return plan
	}

	if plan := j.removeIfDead(j.c.Members, FullDead); plan != nil {
		return plan
	}

	return j.explainFullCluster("none of them is dead")
}

func (j joining) explainFullCluster(why string) *Plan {
	if j.c.isLockedByOther(j.p) {
		return j.c.waitForLock()
	}

	if m, found := j.catchingUpLearner(); found {
		return wait(LearnerInFlight, fmt.Sprintf("cluster %s has %s, and its learner %s has not caught up yet", j.c.ID, j.limitText(), describe(m)),
			"check the etcd log of that learner")
	}

	if m, found := j.memberWithUnknownState(); found {
		return wait(NoEvidence, fmt.Sprintf("cluster %s has %s, and only the leader knows the state of member %s: %s",
			j.c.ID, j.limitText(), describe(m), j.c.ProgressUnknown), leaderHint)
	}

	text := fmt.Sprintf("cluster %s is full: it has %s, and %s", j.c.ID, j.limitText(), why)
	hint := j.growHint()
	if j.p.Standby {
		return wait(ClusterFull, text, hint)
	}

	return refuseForNow(ClusterFull, text, hint)
}

// limitText describes the number of members, the size limit of the cluster and where that comes from.
func (j joining) limitText() string {
	by := "its join record"
	switch d := j.o.Discovery; {
	case j.c.Size > 0:
		by = "set by elastic-etcd resize"
	case j.p.hasConfiguredSize():
		by = "--cluster-size"
	case j.p.Group:
		by = "the default of --group"
	case j.p.Size < 0 && d.Size > 0 && d.Listed():
		by = "the number of its initial members"
	case j.p.Size < 0 && d.Size > 0:
		by = "the size of its token"
	case j.p.Settled:
		by = "its size when this host first saw it"
	}

	return fmt.Sprintf("%s, the limit is %d (%s)", countText(len(j.c.Members), "member", "members"), j.size(), by)
}

// hasConfiguredSize reports whether the administrator set a size.
func (p Policy) hasConfiguredSize() bool { return p.Size > 0 && !p.Settled }

// growHint returns the hint for a full cluster. It suggests resize only where that command works, which requires a
// secret.
func (j joining) growHint() advice.Advice {
	byResize := advice.Of("to grow the cluster, run on a member: `elastic-etcd resize %d`", j.nextSize()).On(advice.AnyMember)
	switch {
	case j.c.Size > 0 || j.p.HasSecret:
		return byResize
	case j.p.hasConfiguredSize():
		return advice.Of("to grow the cluster, pass a larger %s than %d", flagClusterSize, j.p.Size)
	}
	return advice.Of("to grow the cluster, pass %s", flagClusterSize)
}

// nextSize returns the smallest odd size with room for this host.
func (j joining) nextSize() int {
	others := len(j.c.Members) - 1 + j.entriesToAdd(Member{})
	return (others + 1) | 1
}

// memberWithUnknownState returns a member whose state only the leader knows, while the leader's progress is unknown.
// That state may show that the cluster will have a free slot.
func (j joining) memberWithUnknownState() (Member, bool) {
	return find(j.c.Members, func(m Member) bool {
		mayBeDead := j.p.mayRemoveMembers() && m.Health.Reached == ""
		mayFreeSlot := m.Learner || mayBeDead
		return j.c.ProgressUnknown != "" && m.Started() && mayFreeSlot
	})
}

// removeIfDead removes a dead member, or watches one that may be dead. It returns nil if all
// members are alive.
func (j joining) removeIfDead(members []Member, r Reason) *Plan {
	switch m, v := j.removalCandidate(members); v {
	case dead:
		return j.remove(m, r, deadText(m))
	case undecided:
		return j.watchIfJoinPossible(m, "a dead member would be removed")
	case unknowable:
		return waitForEvidence(j.c, m)
	}
	return nil
}

func deadText(m Member) string { return fmt.Sprintf("member %s is dead", describe(m)) }

// removalCandidate returns the dead member to remove first, together with its verdict. If no member is dead, it returns
// a member that may be dead. If there is no such member either, the verdict is alive.
func (in inCluster) removalCandidate(members []Member) (Member, verdict) {
	for _, v := range []verdict{dead, undecided, unknowable} {
		if m, found := in.firstToRemove(members, v); found {
			return m, v
		}
	}
	return Member{}, alive
}

// firstToRemove returns the member to remove first among those with the verdict v. It prefers an entry that never
// started, and then the member that has made no progress for the longest time.
func (in inCluster) firstToRemove(members []Member, v verdict) (Member, bool) {
	var some []Member
	for _, m := range members {
		if verdictOn(in.p, in.c, m) == v {
			some = append(some, m)
		}
	}

	if len(some) == 0 {
		return Member{}, false
	}

	return slices.MinFunc(some, func(a, b Member) int {
		return cmp.Or(
			filter.FalseFirst(a.Started(), b.Started()),
			-cmp.Compare(a.Health.Stalled, b.Health.Stalled),
			cmp.Compare(a.ID, b.ID))
	}), true
}

// remove removes a member so that this host can join. It does so only if this host can
// be added afterwards.
func (j joining) remove(m Member, r Reason, why string) *Plan {
	if plan := admission(j).checkBeforeJoin(); plan != nil {
		return plan
	}

	if j.p.Strategy == Replace && j.entriesToAdd(m) > 0 && !j.hasRoomWithout(dead) {
		if other, ok := j.firstToRemove(j.c.Members, undecided); ok && j.hasRoomWithout(dead, undecided) {
			return j.watchIfJoinPossible(other, "its removal would make room as well")
		}
		return j.explainFullCluster(fmt.Sprintf("the removal of member %s would not make room", describe(m)))
	}

	// A learner has no vote, so removing one is always safe. The quorum rule then applies when this host is added.
	isAddUnsafe := !m.Learner && !keepsQuorum(j.c.healthyCount(), j.c.voterCount()-1+j.entriesToAdd(m))
	if !j.c.safeToRemove(m) || isAddUnsafe {
		return j.c.waitQuorumAtRisk(fmt.Sprintf("the removal of %s (%s)", m.shortName(), why), "start the other members first")
	}

	// Remove the member only once it is clear that no other member will block the add.
	if other, ok := j.firstToRemove(j.hangingMembers(m.ID), undecided); ok {
		return j.watchIfJoinPossible(other, "a joining etcd would wait for it")
	}

	if other, ok := j.firstToRemove(j.blockingVoters(m.ID), undecided); ok {
		return j.watchIfJoinPossible(other, "etcd admits no new member while it is down")
	}

	if plan := j.c.ensureLock(j.p, Lock{Purpose: ToJoin, Size: j.sizeToRestore(), Of: j.c.membersBeforeJoin()}); plan != nil {
		return plan
	}

	return j.removalStep(m, r, why)
}

// hasRoomWithout reports whether there would be a free slot after removing members with these verdicts: all learners
// and unstarted entries, but at most one voter.
func (j joining) hasRoomWithout(verdicts ...verdict) bool {
	left := len(j.c.Members)
	voter := 0
	for _, m := range j.c.Members {
		switch {
		case !slices.Contains(verdicts, verdictOn(j.p, j.c, m)):
		case m.Learner || !m.Started():
			left--
		default:
			voter = 1
		}
	}
	return j.size() == 0 || left-voter < j.size()
}

// entriesToAdd returns the number of members that this join still adds: 1, or 0 if this host already has an entry
// other than m.
func (j joining) entriesToAdd(m Member) int {
	if slices.ContainsFunc(j.c.Members, func(other Member) bool { return other.ID != m.ID && sameURLs(other.PeerURLs, j.p.PeerURLs) }) {
		return 0
	}
	return 1
}

// shortName returns the name of a member, or its ID if it has none.
func (m Member) shortName() string {
	if m.Name == "" {
		return "member " + m.ID.String()
	}
	return fmt.Sprintf("%q", m.Name)
}

// ensureLock returns the step that takes the membership lock for this join, or nil if this host holds it.
func (j joining) ensureLock(replaces ID) *Plan {
	return j.c.ensureLock(j.p, Lock{Purpose: ToJoin, Replaces: replaces, Size: j.sizeToRestore()})
}

func (c Cluster) ids() []ID { return mapped(c.Members, func(m Member) ID { return m.ID }) }

// add adds this host as a voter, or first as a learner.
func (j joining) add() *Plan {
	if plan := first(admission(j).checkBeforeJoin, j.handleHangingMembers, j.handleBlockingVoters); plan != nil {
		return plan
	}

	learner, refused := j.chooseRole()
	switch {
	case refused != nil:
		return refused
	case learner && j.c.voterCount() == 1 && j.c.healthyCount() == 1: // a learner does not change the quorum
	case !j.c.safeToAdd():
		return j.handleUnsafeAdd()
	}

	if plan := j.ensureLock(0); plan != nil {
		return plan
	}

	return j.additionStep(learner, RoomToJoin, fmt.Sprintf("cluster %s has room (%d voters, %d healthy, %s)",
		j.c.ID, j.c.voterCount(), j.c.healthyCount(), j.sizeText()))
}

// handleUnsafeAdd handles a cluster that has a free slot, but too few healthy voters to add another one. A dead voter is
// replaced, as in a full cluster. Learners are not considered, because they do not affect the quorum.
func (j joining) handleUnsafeAdd() *Plan {
	if j.c.isLockedByOther(j.p) {
		return j.c.waitForLock()
	}
	if !j.p.mayRemoveMembers() {
		return j.c.waitQuorumAtRisk("one more voter", "start a member that is down; or, if it is dead, let this host remove it: %s=replace", flagJoinStrategy)
	}
	if m, v := j.removalCandidate(j.c.onlyVoters()); v == dead || v == undecided {
		return j.removeIfDead([]Member{m}, BlockingDead)
	}
	return j.c.waitQuorumAtRisk("one more voter", "start a member that is down")
}

func (j joining) additionStep(learner bool, r Reason, why string) *Plan {
	as := "voter"
	if learner {
		as = "learner, which elastic-etcd promote later makes a voter"
	}

	return &Plan{
		Step:      StepAdd,
		Reason:    r,
		Cluster:   j.c.ID,
		Seen:      j.c.ids(),
		Lock:      j.c.ownLock(j.p),
		Learner:   learner,
		RecordRun: slices.Contains(j.o.Discovery.Successors, j.c.ID),
		Text:      fmt.Sprintf("%s: adding this host as a %s", why, as),
	}
}

func (j joining) sizeText() string {
	if j.size() == 0 {
		return "no size limit"
	}
	return fmt.Sprintf("size %d", j.size())
}

func (in inCluster) removalStep(m Member, r Reason, why string) *Plan {
	if plan := in.snapshotFirst(m); plan != nil {
		return plan
	}
	return in.c.changeStep(in.p, StepRemove, r, m,
		fmt.Sprintf("%s: removing %s (%s)", why, m.shortName(), evidenceText(in.c, m)))
}

// snapshotFirst returns the step that saves a snapshot before m is removed, or nil. A snapshot is needed if one more
// failure after the removal would cost the quorum, because the cluster may then have to be recovered, with one copy of
// its data fewer. It is a separate step so that m is observed again before it is removed.
func (in inCluster) snapshotFirst(m Member) *Plan {
	if !in.p.Snapshots || in.o.Saved || in.c.API == "v2" || m.Learner || !in.c.mayHavePublished(m) {
		return nil
	}

	if keepsQuorum(in.c.healthyCountWithout(m)-1, in.c.voterCount()-1) { // the cluster survives one more failure
		return nil
	}

	plan := Plan{
		Step:    StepSnapshot,
		Reason:  SnapshotFirst,
		Cluster: in.c.ID,
		Member:  &m,
		Text:    fmt.Sprintf("without %s, cluster %s loses its quorum if one more voter fails: saving a snapshot before the removal", m.shortName(), in.c.ID),
	}
	return plan.summarized("saving a snapshot, because the cluster survives no failure without " + m.displayName())
}

// firstBoundedJoinWait is the first version that, while joining, times out on a member that hangs. Older versions wait
// forever for that member to report its version (etcdserver/cluster_util.go, getVersion).
var firstBoundedJoinWait = Version{3, 6}

// hangs reports whether a member accepts connections or drops packets, and never
// answers. A member that refuses connections does not block others.
func (c Cluster) hangs(m Member) bool {
	h := m.Health
	return m.Started() && h.Reached == "" && !h.failsFast() && h.Unclear == "" && !(c.ProgressUnknown == "" && h.Following)
}

// failsFast reports whether a connection to the member fails immediately or reaches another member. A joining etcd
// does not wait for such a member.
func (h Health) failsFast() bool { return h.Refused || h.Other != "" }

// handleHangingMembers handles members that hang, before an add and before the start of an etcd that joins. If the
// strategy permits removals, the hanging members are removed once they are dead. Otherwise, if this host's etcd would
// wait forever for them, it is not started.
func (j joining) handleHangingMembers() *Plan {
	some := j.hangingMembers(0)
	switch {
	case len(some) == 0:
		return nil
	case j.p.mayRemoveMembers():
		return j.removeAll(some, HangingDead, "a joining etcd would wait for it")
	case j.o.EtcdVersion.Known() && !j.o.EtcdVersion.atLeast(firstBoundedJoinWait):
		return wait(MemberHangs, fmt.Sprintf("member %s hangs, and a joining etcd %s would wait for it forever", describe(some[0]), j.o.EtcdVersion),
			advice.Of("restart or stop that member; %s=replace removes it once it is dead", flagJoinStrategy))
	}
	return nil
}

// hangingMembers returns the members that hang, except this host's own entry and the member with the excluded ID. A
// member that is listed at a loopback address counts as well, because a joining etcd would connect to itself.
func (j joining) hangingMembers(excluded ID) []Member {
	return filter.Drop(j.c.Members, func(m Member) bool {
		delaysJoin := j.c.hangs(m) || j.hasUndialableAddress(m)
		return !delaysJoin || m.ID == excluded || sameURLs(m.PeerURLs, j.p.PeerURLs)
	})
}

// removeAll removes all these members, or none. The first removal waits until it is known for each of them whether it
// is dead.
func (j joining) removeAll(some []Member, r Reason, why string) *Plan {
	if m, ok := j.firstToRemove(some, undecided); ok {
		return j.watchIfJoinPossible(m, why)
	}
	if m, ok := j.firstToRemove(some, unknowable); ok {
		return waitForEvidence(j.c, m)
	}
	return j.removeIfDead(some, r)
}

// handleBlockingVoters handles an etcd with the defect adds-refused, which admits no member while a
// voter is down. All dead voters must be removed before the add.
func (j joining) handleBlockingVoters() *Plan {
	some := j.blockingVoters(0)
	switch {
	case len(some) == 0:
		return nil
	case j.p.mayRemoveMembers():
		return j.removeAll(some, BlockingDead, "etcd admits no new member while it is down")
	}
	d := addsRefused()
	by, _ := d.confirmedMember(j.c)
	return wait(AddBlocked, fmt.Sprintf("voter %s is down, and etcd %s of member %s admits no new member until it is back (%s)",
		describe(some[0]), by.release(), describe(by), d.Reference()),
		advice.Of("start that voter; or, if it is dead, let this host remove it: %s=prune", flagJoinStrategy))
}

// blockingVoters returns the voters that block an add because they are down, except the member with the excluded ID. It
// returns none if the leader's progress is unknown.
func (j joining) blockingVoters(excluded ID) []Member {
	if _, refused := addsRefused().confirmedMember(j.c); !refused || j.c.ProgressUnknown != "" {
		return nil
	}
	return filter.Drop(j.c.Members, func(m Member) bool {
		return m.Learner || m.ID == excluded || presumedAlive(verdictOn(j.p, j.c, m)) || sameURLs(m.PeerURLs, j.p.PeerURLs)
	})
}

// SizeKey is the key of the size that elastic-etcd resize has set. It has no lease.
const SizeKey = "_elastic-etcd/size"

// Resized is what a host with a secret finds in SizeKey. The zero value means that there is no such key.
type Resized struct {
	// Size takes precedence over the size in the settings of every host. It is zero if the key is ignored.
	Size int `json:"size,omitempty"`
	// SizeIgnored explains why the key is ignored, or is "".
	SizeIgnored string `json:"size_ignored,omitempty"`
	// SizeLacksSignature reports that one of this host's secrets has not signed the size, as at the
	// beginning of a rotation.
	SizeLacksSignature bool `json:"size_lacks_signature,omitempty"`
}

// SizeWarning returns a warning if the key exists but is ignored, and "" otherwise.
func (r Resized) SizeWarning() string {
	if r.SizeIgnored == "" {
		return ""
	}
	return "the size stored in the cluster is ignored, so each host uses the size in its own configuration file: " + r.SizeIgnored +
		"; on a member, run elastic-etcd resize with the right size, or elastic-etcd resize --unset"
}
