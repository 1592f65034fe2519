package joiner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// A host that is powering off goes down whether or not the cluster agrees. These rules therefore compare leaving with
// being down, whereas the rules of `elastic-etcd leave` compare it with staying up. Removing a voter that is about to
// be down never raises the quorum. The removal only does harm if the others lack a quorum even afterwards. In that case
// this host should stay a member, so that it can restore the quorum by booting again.

// PowerOffTime is how long leaving should take at most, because clouds cut the power soon after they ask for a
// shutdown. A host that cannot leave yet waits for --dead-after on top of that.
const PowerOffTime = 20 * time.Second

// powerOffPatience limits the optional waits, such as for a learner's promotion, so that enough time remains to leave.
const powerOffPatience = Duration(PowerOffTime / 2)

// powerOffRun is the Lock.Run of a host that is powering off. It keeps promote and maintain on the same host from
// using or releasing the lock.
const powerOffRun = "power-off"

// RunPowerOff is like RunLeave, but for a host that is powering off. Its result has the reason LeaveDone if the
// host has left. Once the cluster has confirmed the removal, the run waits for nothing, because the remaining
// voters may be powering off too.
func RunPowerOff(ctx context.Context, p Policy, w World) (Plan, error) {
	p.PowersOff = true
	var previous Plan
	removed := false
	plan, o, err := loop(ctx, &p, w, RulesPowerOff, func(plan Plan) bool {
		removalSucceeded := previous.Reason == LeaveMember && plan.Cause == nil
		removed = removed || removalSucceeded
		previous = plan
		wouldOnlyWait := removed && !plan.Step.Changes()
		return plan.Final() || wouldOnlyWait
	})

	releaseUnusedLock(ctx, p, plan, o, w)
	if removed {
		return *leftAtPowerOff(o.Disk.ClusterID), nil
	}

	return plan, err
}

// DecidePowerOff returns the next plan of a host of a group that powers off. It is a pure function,
// like Decide.
func DecidePowerOff(p Policy, o Observation) Plan {
	p.PowersOff, p.Snapshots = true, false // there is no time for a snapshot before a removal
	return *explain(decidePowerOff(p, o), o.withWitnesses, o.explainMissingLock)
}

func decidePowerOff(p Policy, o Observation) *Plan {
	c, found := o.targetCluster()
	_, listed := c.member(o.Disk.MemberID)
	wasRemoved := found && o.Disk.State == DiskData && !listed // etcd exits when its member is removed
	if !o.Disk.Running && !wasRemoved {
		return finish(HoldDone, fmt.Sprintf("no etcd runs on the data directory %q, so this host powers off without leaving its cluster", p.DataDir))
	}

	l, plan := leavingOf(p, o)
	switch {
	case plan == nil:
		l.c.Lock = l.c.lockAtPowerOff(l.p)
		return l.c.releaseBeforeWait(l.p, poweringOff{l}.decide())
	case plan.Reason == LeaveDone:
		return leftAtPowerOff(c.ID)
	}

	return plan
}

func leftAtPowerOff(cluster ID) *Plan {
	return finish(LeaveDone, fmt.Sprintf("this host has left cluster %s; if it boots again, it joins as a new member", cluster))
}

// lockAtPowerOff returns the membership lock as it applies to a host that is powering off. There is no time to wait, so
// the lock is treated as expired, unless it belongs to this host or its holder may be removing a member. Removals must
// stay serialized, or the last two voters could both leave.
func (c Cluster) lockAtPowerOff(p Policy) *Lock {
	i := c.Lock
	if !i.isInForce() || i.Unclear != "" || i.isHeldBy(p) || c.mayRemoveUnder(i) {
		return i
	}
	expired := *i
	expired.Left = 0
	return &expired
}

// mayRemoveUnder reports whether the holder of a lock may be removing a member. A holder that has not renewed the
// lock for ChangeTime has probably lost power, unless it is leaving and its member still takes part in the cluster.
func (c Cluster) mayRemoveUnder(i *Lock) bool {
	renewed := i.Left > Duration(LockTime-ChangeTime)
	holderRuns := slices.ContainsFunc(c.Members, func(m Member) bool { return sameURLs(m.PeerURLs, i.PeerURLs) && c.participates(m) })
	holderIsActive := renewed || holderRuns
	isEvicting := i.Purpose == ToEvict && renewed
	isLeaving := i.Purpose == ToLeave && holderIsActive
	return isEvicting || isLeaving
}

// poweringOff holds the input of a host whose member is listed and running.
type poweringOff struct{ leaving }

func (o poweringOff) decide() *Plan {
	return first(
		o.stayAsLastVoter,
		o.checkPermission,
		o.removeDeadVoter,
		o.awaitSafeRemoval,
		o.takeLock,
		func() *Plan { return o.c.handOver(o.m) },
		o.ownRemovalStep,
	)
}

func (o poweringOff) awaitSafeRemoval() *Plan {
	if !o.safeToLeave() {
		return o.c.waitQuorumAtRisk("the removal of this host",
			"start the other members; if this host powers off before that, it stays a member, and restores the quorum when it boots")
	}
	return nil
}

func (o poweringOff) takeLock() *Plan {
	return o.c.ensureLock(o.p, Lock{Purpose: ToLeave, Member: o.m.ID})
}

// removeDeadVoter returns the next step towards the removal of a dead voter, or nil. It precedes the
// transfer of the leadership, because a new leader has no evidence of who is dead.
func (o poweringOff) removeDeadVoter() *Plan {
	if o.m.Learner {
		return nil
	}

	others := slices.DeleteFunc(o.c.onlyVoters(), o.runsOnThisHost)
	if m, found := o.firstToRemove(others, dead); found && o.c.safeToRemove(m) {
		return cmp.Or(o.takeLock(), o.removalStep(m, EvictDead, deadText(m)))
	}

	if o.safeToLeave() { // wait only for a member that is about to count as dead
		others = slices.DeleteFunc(others, func(m Member) bool {
			return m.Health.untilDead(o.p) > o.p.recheckDuration() || o.o.Elapsed >= powerOffPatience
		})
	}

	if m, found := o.firstToRemove(others, undecided); found {
		return watchMember(o.c, m, "it would be removed before this host leaves")
	}

	return nil
}

// stayAsLastVoter returns nil unless this host's member is the only voter, which cannot be removed. If a learner is
// running, it waits up to powerOffPatience for its promotion, because the cluster would then outlive this host.
// Otherwise it ends the run, and the host powers off as a member.
func (o poweringOff) stayAsLastVoter() *Plan {
	if o.m.Learner || o.c.voterCount() != 1 {
		return nil
	}
	i := slices.IndexFunc(o.c.Members, func(m Member) bool { return m.Learner && o.c.participates(m) })
	if i >= 0 && o.o.Elapsed < powerOffPatience {
		return wait(LearnerInFlight, fmt.Sprintf("this host is the last voter of cluster %s, "+
			"and can leave only if learner %s is promoted", o.c.ID, describe(o.c.Members[i])),
			"check the etcd log of that learner")
	}
	return finish(LeaveLast, fmt.Sprintf("member %s is the last voter of cluster %s, and stays: "+
		"the cluster is down until this host boots again", describe(o.m), o.c.ID))
}

// Departure is the record that a host of a group writes after the cluster has confirmed the removal
// of its member at a power-off. The data alone often does not show the removal, because the leader
// stops replicating to a member as soon as it has removed it.
type Departure struct {
	Cluster ID        `json:"cluster_id"`
	Member  ID        `json:"member_id"`
	Voters  []Voter   `json:"voters"`        // those that remained
	Time    time.Time `json:"time,omitzero"` // only for display
}

// Voter is a member that remained in the cluster after a Departure.
type Voter struct {
	ID         ID       `json:"id"`
	Name       string   `json:"name,omitempty"`
	PeerURLs   []string `json:"peer_urls"`
	ClientURLs []string `json:"client_urls,omitempty"`
}

// DepartureOf returns the record of a member that has left this cluster.
func (c Cluster) DepartureOf(member ID, at time.Time) Departure {
	d := Departure{Cluster: c.ID, Member: member, Time: at.UTC().Truncate(time.Second)}
	for _, m := range c.Members {
		if m.ID != member && !m.Learner {
			d.Voters = append(d.Voters, Voter{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
		}
	}
	return d
}

// hasLeft reports whether the member of this host's data has left for good, so that etcd would exit right after
// starting on that data. In a group, data that shows the removal is accepted in place of the Departure record, which a
// power cut may have prevented. It is not enough that the removal is the last entry of the log, because the other
// members may still need this member's vote to commit that entry.
func (o Observation) hasLeft(p Policy) bool {
	d := o.Disk
	showsRemoval := p.Group && d.Removed
	isRemoved := d.Departure != nil || showsRemoval
	return isRemoved && !d.Recovery.Open() && !o.IsMember()
}

// departed holds the input of a host whose member has left for good.
type departed struct {
	p Policy
	o Observation
}

// decide decides for a host whose member has left. etcd never starts on its data, so the data cannot form
// a second cluster, and it may be archived without the usual confirmation by two members. The data nevertheless stays
// in place until a cluster can admit this host, because a recovery needs it if the last voter never returns.
func (d departed) decide() *Plan {
	c, found := d.clusterToRejoin()
	if !found {
		return first(d.o.awaitAgreement, d.awaitLastVoter)
	}

	// The last voter may have moved, and this host may have been given its old address. That voter updates its
	// entry once it runs.
	isInTheWay := func(m Member) bool { return overlap(m.PeerURLs, d.p.PeerURLs) && m.Health.Reached != "" }
	if m, found := find(c.Members, isInTheWay); found {
		plan := watch(fmt.Sprintf("cluster %s lists member %s, which answers at %s, with a peer URL of this host: "+
			"waiting until that member has updated its address", c.ID, describe(m), m.Health.Reached))
		return plan.WithHint(advice.Of("if that member has not moved, give this host other peer URLs (%s)", flagPeerURLs))
	}

	if why := d.o.Disk.whyNotArchiveToJoin(); why != "" && !d.p.keepsData() {
		return wait(DataUnarchivable, fmt.Sprintf("%s, and its data in %q cannot be archived: %s", d.o.Disk.departureText(), d.p.DataDir, why),
			"the cluster has a quorum, so delete older archives (*.left-*, *.removed-*), or make room otherwise; this host then joins as a new member")
	}

	plan := handleRemovedMember(d.p, d.o, Cluster{ID: d.o.Disk.ClusterID})
	if plan.Step == StepArchive {
		plan.Cluster = c.ID
	}

	return plan
}

// clusterToRejoin returns the cluster of this host's data if it has a quorum. Otherwise it returns the cluster that
// a new host would join, for example after a restore.
func (d departed) clusterToRejoin() (Cluster, bool) {
	if c, found := d.o.cluster(d.o.Disk.ClusterID); found {
		return c, true
	}
	if c, several := d.o.clusterToJoin(); c != nil && !several && c.isCertain() {
		return *c, true
	}
	return Cluster{}, false
}

// awaitLastVoter waits for the voters that remained when this host left. If there were several, all but one of them may
// have left later, so this host cannot know which one is the last voter.
func (d departed) awaitLastVoter() *Plan {
	voters := d.o.Disk.remainingVoters()
	whom := "the last voter, which is among "
	boot := "boot the hosts of these members"
	if len(voters) == 1 {
		whom = "the last voter, "
		boot = "boot the host of that member"
	}

	reason := ClusterUnreachable
	if d.o.clusterAnswers(d.o.Disk.ClusterID) {
		reason = ClusterNoQuorum
	}

	text := fmt.Sprintf("%s, and no quorum of that cluster answers: waiting for %s%s%s",
		d.o.Disk.departureText(), whom, strings.Join(voters, ", "), d.o.failureRemark())
	return wait(reason, strings.Join(append([]string{text}, d.o.sourceErrors()...), "; "),
		advice.Of("%s; if the last voter is lost for good, suspend the group's replacements, "+
			"and run on each host that has data: `elastic-etcd recover collect`", boot).On(advice.EachHost))
}

func (d Disk) departureText() string {
	if d.Departure == nil {
		return fmt.Sprintf("member %s was removed from cluster %s", d.MemberID, d.ClusterID)
	}
	return fmt.Sprintf("member %s left cluster %s when this host powered off", d.MemberID, d.ClusterID)
}

// remainingVoters describes the voters after the removal of this host's member.
func (d Disk) remainingVoters() (described []string) {
	left := Cluster{Members: d.Members}.DepartureOf(d.MemberID, time.Time{})
	if d.Departure != nil {
		left = *d.Departure
	}
	for _, v := range left.Voters {
		described = append(described, fmt.Sprintf("%s at %s", describe(Member{ID: v.ID, Name: v.Name}), quoteFirstURLs(v.PeerURLs)))
	}
	return described
}
