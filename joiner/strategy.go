package joiner

import (
	"cmp"
	"fmt"
	"slices"
)

// admit applies the strategy to a host without a member entry or a conflict.
func (j joining) admit() *Plan {
	if j.p.Strategy == Prepare {
		return j.notPrepared()
	}
	if plan := first(j.admitted, j.imageFits, j.promoteLeft); plan != nil { // a spare must not find out on the day that it is needed
		return plan
	}
	if j.p.Strategy == Prune {
		if plan := j.takeOut(j.c.Members, PruneDead); plan != nil {
			return plan
		}
	}
	if j.full() {
		return j.makeRoom()
	}
	return j.add()
}

func (j joining) notPrepared() *Plan {
	var evicted Member
	if j.full() {
		evicted, _ = j.longest(j.c.Members, dead)
	}
	return refuse(NotPrepared, fmt.Sprintf("cluster %s has no entry for this host, and strategy %q changes nothing", j.c.ID, Prepare),
		"run: etcdctl member add "+memberAdd(j.p)+j.learnerOption(evicted)+j.removalHint())
}

// learnerOption completes the command that adds this host once a member is removed, if a new
// voter would cost the cluster its quorum until it has started. Without learners, there is no
// better command.
func (j joining) learnerOption(removed Member) string {
	voters := j.c.voters() + 1
	if removed.ID != 0 && !removed.Learner {
		voters--
	}
	if keepsQuorum(j.c.healthyWithout(removed), voters) || !j.c.hasLearners() {
		return ""
	}
	return " --learner; once its etcd runs, run here: elastic-etcd promote"
}

// removalHint names the command that removes a dead member from a full cluster.
func (j joining) removalHint() string {
	if !j.full() {
		return ""
	}
	if m, found := j.longest(j.c.Members, dead); found {
		return fmt.Sprintf(" (the cluster is full: first run elastic-etcd evict %s, because member %s is dead)", m.ID, describe(m))
	}
	return " (the cluster is full: this command exceeds its size; to find a dead member to remove first, run: elastic-etcd status)"
}

// size returns the size limit of the cluster. Zero means no limit.
func (j joining) size() int {
	if size, known := knownSize(j.p, j.o, j.c); known {
		return size
	}
	return len(j.c.Members)
}

// sizeToRestore returns the size for the join record. The size of a group is only a maximum, so its
// join is over once the host has joined, however many dead members it has removed.
func (j joining) sizeToRestore() int {
	if j.p.Group {
		return 0
	}
	return j.size()
}

// knownSize returns the size from resize, the flags, the discovery source, the intent or the
// join record. The host that wrote an intent determined the size before its first
// change, so the size stays valid after the intent expires.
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
	case c.Intent.live() && c.Intent.Unclear == "" && c.Intent.Size > 0:
		return c.Intent.Size, true
	}
	if b := c.ActivePendingJoin(); b != nil && b.Size > 0 {
		return b.Size, true
	}
	return 0, false
}

// full reports whether the cluster has reached its size. Learners count, as they become
// voters.
func (j joining) full() bool { return j.size() > 0 && len(j.c.Members) >= j.size() }

// makeRoom removes a dead member from a full cluster if this makes room for this host.
func (j joining) makeRoom() *Plan {
	if !j.p.removes() {
		return j.isFull(fmt.Sprintf("strategy %q never removes a member", j.p.Strategy))
	}
	if plan := j.addBeside(); plan != nil {
		return plan
	}
	if plan := j.takeOut(j.c.Members, FullDead); plan != nil {
		return plan
	}
	return j.isFull("none of them is dead")
}

func (j joining) isFull(why string) *Plan {
	if j.c.inFlight(j.p) {
		return j.c.inFlightPlan()
	}
	if m, found := j.catchingUp(); found {
		return wait(LearnerInFlight, fmt.Sprintf("cluster %s has %s, %s, and its learner %s has not caught up yet", j.c.ID, j.c.size(), j.allowed(), describe(m)),
			"check the etcd log of that learner")
	}
	if m, found := j.unseen(); found {
		return wait(NoEvidence, fmt.Sprintf("cluster %s has %s, %s, and only the leader knows the state of member %s: %s", j.c.ID, j.c.size(), j.allowed(), describe(m), j.c.ProgressUnknown), leaderHint)
	}
	text := fmt.Sprintf("cluster %s is full: it has %s, %s, and %s", j.c.ID, j.c.size(), j.allowed(), why)
	hint := j.growHint()
	if j.p.Standby {
		return wait(ClusterFull, text, hint)
	}
	return notNow(ClusterFull, text, hint)
}

// allowed names the size limit of the cluster and its source.
func (j joining) allowed() string {
	by := "its join record"
	switch d := j.o.Discovery; {
	case j.c.Size > 0:
		by = "set by elastic-etcd resize"
	case j.p.sized():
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
	return fmt.Sprintf("the limit is %d (%s)", j.size(), by)
}

// sized reports whether the administrator set a size.
func (p Policy) sized() bool { return p.Size > 0 && !p.Settled }

// growHint returns the hint for a full cluster. resize needs a secret.
func (j joining) growHint() advice {
	byResize := advise("to grow the cluster, run on a member: elastic-etcd resize %d", j.nextSize())
	switch {
	case j.c.Size > 0 || j.p.HasSecret:
		return byResize
	case j.p.sized():
		return advise("to grow the cluster, pass a larger %s than %d", flagClusterSize, j.p.Size)
	}
	return advise("to grow the cluster, pass %s", flagClusterSize)
}

// nextSize returns the smallest odd size with room for this host.
func (j joining) nextSize() int {
	others := len(j.c.Members) - 1 + j.stillToAdd(Member{})
	return (others + 1) | 1
}

// unseen returns a member whose state only the leader knows, while its progress is
// unknown. That state may show that the cluster will have room.
func (j joining) unseen() (Member, bool) {
	for _, m := range j.c.Members {
		silent := j.p.removes() && m.Health.Reached == ""
		if j.c.ProgressUnknown != "" && m.Started() && (m.Learner || silent) {
			return m, true
		}
	}
	return Member{}, false
}

// takeOut removes a dead member, or watches one that may be dead. It returns nil if all
// members are alive.
func (j joining) takeOut(members []Member, r Reason) *Plan {
	switch m, v := j.suspect(members); v {
	case dead:
		return j.remove(m, r, isDead(m))
	case undecided:
		return j.watching(m, "a dead member would be removed")
	case unknowable:
		return noEvidence(j.c, m)
	}
	return nil
}

func isDead(m Member) string { return fmt.Sprintf("member %s is dead", describe(m)) }

// suspect returns the member to remove first, or else one that may be dead, with the
// verdict on it. The verdict is alive if there is none.
func (j joining) suspect(members []Member) (Member, verdict) {
	for _, v := range []verdict{dead, undecided, unknowable} {
		if m, found := j.longest(members, v); found {
			return m, v
		}
	}
	return Member{}, alive
}

// longest returns the first member to remove among those with a verdict: an unstarted
// entry, or else the member that has stalled longest.
func (j joining) longest(members []Member, v verdict) (Member, bool) {
	var some []Member
	for _, m := range members {
		if verdictOn(j.p, j.c, m) == v {
			some = append(some, m)
		}
	}
	if len(some) == 0 {
		return Member{}, false
	}
	return slices.MinFunc(some, func(a, b Member) int {
		return cmp.Or(
			compareBool(a.Started(), b.Started()),
			-cmp.Compare(a.Health.Stalled, b.Health.Stalled),
			cmp.Compare(a.ID, b.ID))
	}), true
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// remove removes a member so that this host can join. It does so only if this host can
// be added afterwards.
func (j joining) remove(m Member, r Reason, why string) *Plan {
	if plan := j.clearToJoin(); plan != nil {
		return plan
	}
	if j.p.Strategy == Replace && j.stillToAdd(m) > 0 && !j.roomWithout(dead) {
		if other, ok := j.longest(j.c.Members, undecided); ok && j.roomWithout(dead, undecided) {
			return j.watching(other, "its removal would make room as well")
		}
		return j.isFull(fmt.Sprintf("the removal of member %s would not make room", describe(m)))
	}
	// A dead learner has no vote. The quorum rule applies when this host is added.
	if !j.c.safeToRemove(m) || !m.Learner && !keepsQuorum(j.c.healthy(), j.c.voters()-1+j.stillToAdd(m)) {
		return j.c.atRisk(fmt.Sprintf("the removal of %s (%s)", m.short(), why), "start the other members first")
	}
	// After the removal, nothing may block the add.
	if other, ok := j.longest(j.hangingMembers(m.ID), undecided); ok {
		return j.watching(other, "a joining etcd would wait for it")
	}
	if other, ok := j.longest(j.blockers(m.ID), undecided); ok {
		return j.watching(other, "etcd admits no new member while it is down")
	}
	if plan := j.c.ensureIntent(j.p, Intent{Purpose: ToJoin, Size: j.sizeToRestore(), Of: j.c.beginning()}); plan != nil {
		return plan
	}
	return j.removal(m, r, why)
}

// size says how many members there are.
func (c Cluster) size() string {
	if len(c.Members) == 1 {
		return "1 member"
	}
	return fmt.Sprintf("%d members", len(c.Members))
}

// roomWithout reports whether this host would have room after the removal of all
// learners and unstarted entries, and of one voter, with these verdicts.
func (j joining) roomWithout(verdicts ...verdict) bool {
	left, voter := len(j.c.Members), 0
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

// stillToAdd returns 1, or 0 if this host has another entry besides m.
func (j joining) stillToAdd(m Member) int {
	for _, other := range j.c.Members {
		if other.ID != m.ID && sameURLs(other.PeerURLs, j.p.PeerURLs) {
			return 0
		}
	}
	return 1
}

// short returns the name of a member, or its ID if it has none.
func (m Member) short() string {
	if m.Name == "" {
		return "member " + m.ID.String()
	}
	return fmt.Sprintf("%q", m.Name)
}

// ensureIntent ensures that this host holds the intent to join.
func (j joining) ensureIntent(replaces ID) *Plan {
	return j.c.ensureIntent(j.p, Intent{Purpose: ToJoin, Replaces: replaces, Size: j.sizeToRestore()})
}

func (c Cluster) ids() []ID {
	ids := make([]ID, len(c.Members))
	for i, m := range c.Members {
		ids[i] = m.ID
	}
	return ids
}

// add adds this host as a voter, or first as a learner.
func (j joining) add() *Plan {
	if plan := j.clearToJoin(); plan != nil {
		return plan
	}
	if plan := first(j.unresponsiveMember, j.blocking); plan != nil {
		return plan
	}
	learner, refused := j.asLearner()
	switch {
	case refused != nil:
		return refused
	case learner && j.c.voters() == 1 && j.c.healthy() == 1: // a learner does not change the quorum
	case !j.c.safeToAdd():
		return j.addAtRisk()
	}
	if plan := j.ensureIntent(0); plan != nil {
		return plan
	}
	return j.addition(learner, RoomToJoin, fmt.Sprintf("cluster %s has room (%d voters, %d healthy, %s)",
		j.c.ID, j.c.voters(), j.c.healthy(), j.sizeText()))
}

// addAtRisk handles a cluster with room where too few voters are healthy for one more. A dead
// voter is replaced, as in a full cluster. A learner has no part in the quorum.
func (j joining) addAtRisk() *Plan {
	if j.c.inFlight(j.p) {
		return j.c.inFlightPlan()
	}
	if !j.p.removes() {
		return j.c.atRisk("one more voter", "start a member that is down; or, if it is dead, let this host remove it: %s=replace", flagJoinStrategy)
	}
	if m, v := j.suspect(j.c.onlyVoters()); v == dead || v == undecided {
		return j.takeOut([]Member{m}, BlockingDead)
	}
	return j.c.atRisk("one more voter", "start a member that is down")
}

func (j joining) addition(learner bool, r Reason, why string) *Plan {
	as := "voter"
	if learner {
		as = "learner, which elastic-etcd promote later makes a voter"
	}
	return &Plan{Step: StepAdd, Reason: r, Cluster: j.c.ID, Seen: j.c.ids(), Intent: j.c.heldIntent(j.p), Learner: learner,
		RecordRun: slices.Contains(j.o.Discovery.Successors, j.c.ID),
		Text:      fmt.Sprintf("%s: adding this host as a %s", why, as)}
}

func (j joining) sizeText() string {
	if j.size() == 0 {
		return "no size limit"
	}
	return fmt.Sprintf("size %d", j.size())
}

// removal removes a member that is dead.
func (j joining) removal(m Member, r Reason, why string) *Plan {
	if plan := j.snapshotFirst(m); plan != nil {
		return plan
	}
	return &Plan{Step: StepRemove, Reason: r, Cluster: j.c.ID, Seen: j.c.ids(), Intent: j.c.heldIntent(j.p), Member: &m,
		Text: fmt.Sprintf("%s: removing %s (%s)", why, m.short(), evidence(j.c, m))}
}

// snapshotFirst returns the step that saves the data before the removal of m, or nil. It
// does so if the next failure would end the quorum: the data of m may be missing then.
//
// It is a step of its own, so that m is observed again before it is removed.
func (j joining) snapshotFirst(m Member) *Plan {
	if !j.p.Snapshots || j.o.Saved || j.c.API == "v2" || m.Learner || !m.Started() {
		return nil
	}
	if keepsQuorum(j.c.healthyWithout(m)-1, j.c.voters()-1) { // one more may fail
		return nil
	}
	return &Plan{Step: StepSnapshot, Reason: SnapshotFirst, Cluster: j.c.ID, Member: &m,
		Text: fmt.Sprintf("without %s, cluster %s loses its quorum if one more voter fails: saving a snapshot before the removal", m.short(), j.c.ID)}
}
