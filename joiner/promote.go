package joiner

import (
	"cmp"
	"context"
	"fmt"
	"strings"
)

// DecidePromotion returns the next plan of a host whose etcd has started, until its
// member is a voter. It is a pure function, like Decide.
func DecidePromotion(p Policy, o Observation) Plan {
	return o.unrecorded(o.onWord(*decidePromotion(p, o)))
}

// CaughtUpLearner returns this host's member if it is a learner that runs here and has caught up.
func CaughtUpLearner(o Observation) (Member, bool) {
	c, _ := o.cluster(o.Disk.ClusterID)
	m, _ := c.member(o.Disk.MemberID)
	return m, o.Disk.Running && m.Learner && promoting{joining{o: o, c: c}, m}.caughtUp()
}

// TryPromotion is RunPromotion for a timer. It ends at the first wait, because the next run tries again.
func TryPromotion(ctx context.Context, p Policy, w World) (Plan, error) {
	plan, _, err := loop(ctx, &p, w, RulesPromote, func(plan Plan) bool { return plan.Final() || plan.Step == StepWait })
	return plan, err
}

func decidePromotion(p Policy, o Observation) *Plan {
	if plan := CopiedData(p, o); plan != nil {
		return plan
	}
	if o.Disk.State == DiskDamaged { // etcd may also be creating its files right now
		return wait(PromoteNotStarted, fmt.Sprintf("the data directory %q is damaged: %s", p.DataDir, o.Disk.Detail), advise("check the log of this host's etcd; if it uses --wal-dir, pass the same %s here", flagWALDir))
	}
	if o.Disk.State != DiskData {
		return wait(PromoteNotStarted, fmt.Sprintf("no etcd has started on the data directory %q yet", p.DataDir), "start etcd")
	}
	c, found := o.cluster(o.Disk.ClusterID)
	if !found {
		return nameDenied(p, o, wait(ClusterNoQuorum, fmt.Sprintf("no quorum of cluster %s answers%s", o.Disk.ClusterID, o.failure()), "check etcd on this host and on the other members"))
	}
	m, listed := c.member(o.Disk.MemberID)
	switch {
	case !listed && !o.Disk.Trusts(c):
		return wait(ClusterNoQuorum, fmt.Sprintf("cluster %s does not list member %s, according to %s, but fewer than two members listed in the data directory %q confirm this", c.ID, o.Disk.MemberID, c.Word, p.DataDir), "check the log of this host's etcd: it reports if its member was removed")
	case !listed:
		return refuse(PromoteNotMember, fmt.Sprintf("cluster %s does not list member %s, whose data is in %q", c.ID, o.Disk.MemberID, p.DataDir),
			"stop etcd; the next run of elastic-etcd archives the data and joins as a new member")
	case !m.Learner && c.voters() == 1 && movedHere(p, o, c, m) && !o.Disk.Running:
		return wait(PromoteNotStarted, fmt.Sprintf("the only voter of cluster %s is listed at %q, and no etcd runs on the data directory %q yet", c.ID, m.PeerURLs, p.DataDir), "start etcd here, or stop it there")
	case movedHere(p, o, c, m) && !(m.Learner && m.Health.Following): // one that gets the log is promoted first
		return updateMoved(p, c, m)
	case !m.Learner && m.Health.Reached == "" && mayGetAddress(p, o, c, m):
		return awaitMoved(p, c, m)
	case !m.Learner:
		return promoted(p.as(m), o, c, m)
	}
	return promoting{joining{p.as(m), o, c}, m}.decide()
}

// movedHere reports whether a member has started at a new address before its entry could be
// updated, as no quorum answered. It must be updated now, or new members and restarted ones
// would contact the old address. A learner gets no log before.
func movedHere(p Policy, o Observation, c Cluster, m Member) bool {
	return p.announcesOther(m) && (!m.Learner && c.voters() == 1 || mayMoveHere(p, o, c, m))
}

// mayMoveHere applies the rules for data that has moved (moved). The member must answer on this
// host: else it may run at its old address, and this data is a copy. A learner that gets no log
// cannot tell its new address, so it must be dead at the old one.
func mayMoveHere(p Policy, o Observation, c Cluster, m Member) bool {
	here := onHosts(m.Health.Reached, p.PeerURLs) || m.Learner && verdictOn(p.as(m), c, m) == dead
	return here && mayGetAddress(p, o, c, m)
}

// mayGetAddress reports whether a member whose etcd runs here is listed elsewhere, and may get the
// peer URLs of this host.
func mayGetAddress(p Policy, o Observation, c Cluster, m Member) bool {
	return p.announcesOther(m) && o.Disk.Running && p.Strategy != Prepare &&
		movedOnto(p, c, m, "") == nil && joining{p, o, c}.mayMove() == nil
}

// awaitMoved waits, without the intent, for a moved voter that answers nowhere. Its etcd may not have
// published its new client URLs yet. If the run ended here, nothing would update its entry.
func awaitMoved(p Policy, c Cluster, m Member) *Plan {
	if plan := cmp.Or(c.tidy(p.as(m)), c.tidy(p)); plan != nil {
		return plan
	}
	return wait(PromoteNotStarted,
		fmt.Sprintf("cluster %s lists member %s at %q, not at %q, and this host's etcd does not answer yet", c.ID, describe(m), m.PeerURLs, p.PeerURLs),
		"check the log of this host's etcd; if it is serving clients, and no etcd of this member runs at the old address, run: "+p.updateByHand(m))
}

// updateMoved does not wait for the join of another host: the new etcd asks the voters at their
// listed addresses, and may never start. An update of a peer URL changes no quorum.
func updateMoved(p Policy, c Cluster, m Member) *Plan {
	if plan := cmp.Or(c.denial(p, "change its membership"), c.mayUpdate(m)); plan != nil {
		return plan
	}
	if plan := c.ensureIntent(p, Intent{Purpose: ToRepair}); plan != nil && plan.Step != StepWait {
		return plan
	}
	who := "member " + describe(m)
	if !m.Learner && c.voters() == 1 {
		who = "its only voter"
	}
	return &Plan{Step: StepUpdate, Reason: PromoteMoved, Cluster: c.ID, Seen: c.ids(), Intent: c.heldIntent(p), Member: &m,
		Text: fmt.Sprintf("cluster %s lists %s, this host, at %q: updating this to %q", c.ID, who, m.PeerURLs, p.PeerURLs)}
}

// promoted removes this host's join record and intent, and registers its address with
// the discovery service. A single voter that has moved could not do this before its
// start.
func promoted(p Policy, o Observation, c Cluster, m Member) *Plan {
	if plan := c.tidy(p); plan != nil {
		return plan
	}
	plan := &Plan{Step: StepDone, Reason: PromoteDone, Exit: ExitDone, Text: fmt.Sprintf("member %s of cluster %s is a voter", describe(m), c.ID)}
	if p.Announces && sameURLs(m.PeerURLs, p.PeerURLs) && o.Discovery.LeadsTo(c.ID) {
		plan.Entry = announcement(p, o)
	}
	return plan
}

// tidy returns the step that removes the join record or the intent of a voter's host, or nil.
func (c Cluster) tidy(p Policy) *Plan {
	if plan := c.forget(p); plan != nil {
		return plan
	}
	if i := c.heldIntent(p); i != nil && i.Purpose != ToStop {
		return c.release(*i)
	}
	return nil
}

// promoting holds the input of a host whose member m is a learner.
type promoting struct {
	joining
	m Member
}

// decide promotes the learner. It holds the intent only while the learner makes
// progress or a change is made, so that a slow learner never blocks other hosts.
func (j promoting) decide() *Plan {
	if plan := first(j.admitted, j.noAlarm, j.behind, j.replace); plan != nil {
		return plan
	}
	if !j.c.safeToPromote() {
		return j.c.atRisk("one more voter", "start a member that is down")
	}
	if j.c.weakenedBy(j.m) {
		return j.c.unlessHeld(j.p, wait(QuorumAtRisk, fmt.Sprintf("with learner %s as a voter, cluster %s would survive fewer failures: %s",
			describe(j.m), j.c.ID, strings.Join(j.c.promoted(j.m).peerWarnings(0), "; ")), OpenPortsHint))
	}
	if plan := j.hold(); plan != nil {
		return plan
	}
	return j.promotion(j.m, PromoteReady, fmt.Sprintf("learner %s has caught up", describe(j.m)))
}

// hold returns the step by which this host gets the intent to promote, or nil if it
// holds it.
func (j promoting) hold() *Plan { return j.c.ensureIntent(j.p, Intent{Purpose: ToPromote}) }

// behind waits for the learner to catch up, which can take minutes in a large cluster.
// It does not hold the intent for a learner without progress.
func (j promoting) behind() *Plan {
	if j.c.ProgressUnknown != "" && !j.m.Health.QuorumConfirmed {
		return wait(NoEvidence, fmt.Sprintf("cannot tell whether learner %s has caught up: only the leader knows: %s", describe(j.m), j.c.ProgressUnknown),
			advise("let this host reach /debug/vars on the leader's client URL (or pass the leader's --listen-client-http-urls in %s)", flagEndpoints))
	}
	if j.caughtUp() {
		return nil
	}
	if j.m.Health.Stalled < j.p.DeadAfter {
		if plan := j.hold(); plan != nil {
			return plan
		}
	}
	return wait(PromoteBehind, fmt.Sprintf("learner %s has not caught up yet: %s", describe(j.m), j.progress()), "check the log of this host's etcd")
}

// progress says how far the learner is. Its log stands still while it receives a snapshot.
func (j promoting) progress() string {
	if !j.m.Health.Receiving {
		return fmt.Sprintf("it has entry %d of %d", j.m.Health.Match, j.c.newest())
	}
	const megabyte = 1_000_000
	leader, _ := j.c.member(j.c.Leader)
	return fmt.Sprintf("it is receiving a snapshot, and has %d of %d MB", j.o.Disk.Incoming/megabyte, max(leader.Details.DBSize, j.o.Disk.Incoming)/megabyte)
}

// caughtUp is stricter than etcd, which accepts a learner with nine tenths of the
// leader's log, even if it has died, hangs or is disconnected. If the leader's progress
// is unknown, a learner that answers with a quorum has applied the whole log.
func (j promoting) caughtUp() bool {
	if j.c.ProgressUnknown != "" {
		return j.m.Health.QuorumConfirmed
	}
	return j.m.Health.Following
}

// newest returns the highest log index that any member is known to have.
func (c Cluster) newest() uint64 {
	var n uint64
	for _, m := range c.Members {
		n = max(n, m.Health.Match)
	}
	return n
}

// replace removes the member that this learner replaces, so that the number of voters
// stays within the size. A member that is alive again keeps its place.
func (j promoting) replace() *Plan {
	m, found := j.replaced()
	if !found {
		return nil
	}
	if !j.p.removes() && m.ID != j.replaces() {
		return j.noPlace(fmt.Sprintf("strategy %q never removes a member", j.p.Strategy),
			advise("%s%s", j.growHint(), j.takeOutHint(m)))
	}
	switch verdictOn(j.p, j.c, m) {
	case alive, starting:
		return j.noPlace(fmt.Sprintf("member %s, which this host would replace, is alive", describe(m)),
			advise("%s; or remove the learner: elastic-etcd leave", j.growHint()))
	case undecided:
		return watch(fmt.Sprintf("watching whether member %s, which this host replaces, is still dead: %s", describe(m), evidence(j.c, m)))
	case unknowable:
		return noEvidence(j.c, m)
	}
	return j.takeOver(m)
}

// takeOutHint names the command that frees a place if the strategy never removes a
// member.
func (j promoting) takeOutHint(m Member) string {
	if verdictOn(j.p, j.c, m) != dead {
		return "; or remove the learner: elastic-etcd leave"
	}
	return fmt.Sprintf("; or, because member %s is dead, run: elastic-etcd evict %s", describe(m), m.ID)
}

// noPlace waits for a free place without holding the intent.
func (j promoting) noPlace(why string, hint advice) *Plan {
	if i := j.c.heldIntent(j.p); i != nil {
		return j.c.release(*i)
	}
	return wait(PromoteFull, fmt.Sprintf("cluster %s is full, and %s", j.c.ID, why), hint)
}

func (j promoting) takeOver(m Member) *Plan {
	if !j.c.safeToRemove(m) {
		return j.c.atRisk(fmt.Sprintf("the removal of the dead member %s", describe(m)), "start the other members first")
	}
	if plan := j.hold(); plan != nil {
		return plan
	}
	return j.removal(m, PromoteReplaced, fmt.Sprintf("member %s is dead, and this host has caught up to replace it", describe(m)))
}

// replaced returns the member to replace. This is the member named in the intent,
// unless it is alive again. Otherwise, in a full cluster, it is a dead voter, or else
// the voter that keeps this learner from its place.
func (j promoting) replaced() (Member, bool) {
	named, listed := j.c.member(j.replaces())
	switch {
	case listed && !presumedAlive(verdictOn(j.p, j.c, named)):
		return named, true
	case j.hasRoom():
		return Member{}, false
	}
	voters := j.c.onlyVoters()
	for _, v := range []verdict{dead, undecided, unknowable, starting} {
		if m, found := j.longest(voters, v); found {
			return m, true
		}
	}
	return j.longest(voters, alive)
}

func (j promoting) hasRoom() bool {
	size := j.sizeWhenJoining()
	return size == 0 || j.c.voters() < size
}

// sizeWhenJoining returns the size from resize or the settings, or else the size in this host's join
// record. Zero means no limit or unknown.
func (j promoting) sizeWhenJoining() int {
	if i := j.c.joinOf(j.p); i != nil && i.Size > 0 && j.p.Size < 0 && j.c.Size == 0 {
		return i.Size
	}
	size, _ := knownSize(j.p, j.o, j.c)
	return size
}

// replaces returns the dead member beside which this host was added, or zero.
func (j promoting) replaces() ID {
	if i := j.c.joinOf(j.p); i != nil {
		return i.Replaces
	}
	return 0
}
