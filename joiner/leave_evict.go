package joiner

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// DecideEvict returns the next plan of a run that removes dead members without replacing them. It is a pure
// function, like Decide. A member counts as dead by the same rules as in a join. The host that runs the command
// does not have to be a member.
func DecideEvict(p Policy, o Observation) Plan {
	return *explain(decideEvict(p, o), o.withWitnesses, o.explainMissingLock)
}

func decideEvict(p Policy, o Observation) *Plan {
	c, found := o.targetCluster()
	if !found {
		return whyNot(p, o)
	}

	p = p.withOwnLocks(o, c)
	e := evicting{inCluster{p, o, c}}
	some, plan := e.evictionCandidates()
	if plan != nil {
		return plan
	}

	if plan := first(e.checkPermission, func() *Plan { return e.evict(some) }); plan != nil {
		return c.releaseBeforeWait(p, plan)
	}

	return first(func() *Plan { return c.cleanUpAfterRemoval(p) }, e.evictionDone)
}

// evicting holds the input of a host that removes the dead members of other hosts.
type evicting struct{ inCluster }

// releaseBeforeWait releases the membership lock before a wait, so that other hosts can change the membership
// meanwhile.
func (c Cluster) releaseBeforeWait(p Policy, plan *Plan) *Plan {
	if i := c.ownLock(p); i != nil && !plan.Step.Changes() && !plan.Final() {
		return c.releaseStep(*i)
	}
	return plan
}

// evictionCandidates returns the members that may be removed, or a refusal. The list is empty if the named member has
// been removed since it was first seen.
func (e evicting) evictionCandidates() ([]Member, *Plan) {
	if e.p.EvictsDue {
		return DueForEviction(e.p, e.o), nil
	}

	if e.p.Evicts == "" {
		return e.c.Members, nil
	}

	if e.p.EvictsID != 0 {
		return filter.Keep(e.c.Members, func(m Member) bool { return m.ID == e.p.EvictsID }), nil
	}

	some := e.c.membersCalled(e.p.Evicts)
	switch len(some) {
	case 0:
		return nil, refuse(EvictUnknown, fmt.Sprintf("cluster %s has no member with the name or ID %q, only %s", e.c.ID, e.p.Evicts, describeAll(e.c.Members)),
			"pass the name or the ID of a member, or --dead").
			summarized(fmt.Sprintf("the cluster has no member %q, only %s", e.p.Evicts, strings.Join(sorted(mapped(e.c.Members, Member.displayName)), ", ")))
	case 1:
		return some, nil
	}

	return nil, refuse(EvictAmbiguous, fmt.Sprintf("%d members of cluster %s have the name or ID %q: %s", len(some), e.c.ID, e.p.Evicts, describeAll(some)),
		"pass the ID of the dead one: elastic-etcd status shows it")
}

// membersCalled returns the members with this name or ID.
func (c Cluster) membersCalled(who string) []Member {
	id, err := ParseID(who)
	return filter.Keep(c.Members, func(m Member) bool {
		hasID := err == nil && m.ID == id
		return m.Name == who || hasID
	})
}

func describeAll(members []Member) string { return strings.Join(mapped(members, describe), ", ") }

// settleEvict stores the ID of the member to remove in the policy, because no observation shows it after the
// removal.
func (p Policy) settleEvict(o Observation) Policy {
	if c, found := o.targetCluster(); found && p.Evicts != "" && p.EvictsID == 0 {
		if some := c.membersCalled(p.Evicts); len(some) == 1 {
			p.EvictsID = some[0].ID
		}
	}
	return p
}

// evict removes a dead member, or watches one that may be dead. It returns nil if no particular member was named
// and none is dead.
func (e evicting) evict(some []Member) *Plan {
	others := filter.Drop(some, e.runsOnThisHost)
	m, v := e.removalCandidate(others)
	switch v {
	case dead:
		return e.evictDead(m)
	case undecided:
		return watchMember(e.c, m, "it would be removed")
	case unknowable:
		return waitForEvidence(e.c, m)
	}

	if i := slices.IndexFunc(others, e.mayHaveDied); i >= 0 {
		return watchMember(e.c, others[i], "other members name it as leader")
	}

	if e.p.Evicts == "" || len(some) == 0 {
		return nil
	}

	return e.refuseEviction(some[0])
}

func (e evicting) evictDead(m Member) *Plan {
	if !e.c.safeToRemove(m) {
		return e.c.waitQuorumAtRisk(fmt.Sprintf("the removal of %s (%s)", m.shortName(), deadText(m)), "start the other members first")
	}
	if plan := e.c.ensureLock(e.p, Lock{Purpose: ToEvict}); plan != nil {
		return plan
	}
	if plan := e.snapshotFirst(m); plan != nil {
		return plan
	}
	return e.removalStep(m, EvictDead, deadText(m)).summarized("removing " + m.displayName() + ", which is dead")
}

// refuseEviction refuses to remove a member that is not dead.
func (e evicting) refuseEviction(m Member) *Plan {
	if verdictOn(e.p, e.c, m) == starting {
		return e.c.waitForLock()
	}
	life := "it " + signOfLife(m)
	if m.Health.Reached == "" && e.runsOnThisHost(m) {
		life = "its etcd runs on this host"
	}
	return refuse(EvictAlive, fmt.Sprintf("member %s of cluster %s is not dead: %s", describe(m), e.c.ID, life),
		advice.Of("to remove a running member, run on its host: `elastic-etcd leave`").On(advice.ThoseHosts)).summarized(m.displayName() + " is not dead: " + life)
}

func signOfLife(m Member) string {
	if m.Health.Reached != "" {
		return "answers at " + m.Health.Reached
	}
	return "replicates the leader's log"
}

// runsOnThisHost reports whether the etcd of a member holds the lock of this host's data directory. That proves that
// the member is alive, just as an answer would. It is needed because a host cannot always reach its own member.
func (in inCluster) runsOnThisHost(m Member) bool {
	return in.o.Disk.Running && in.o.Disk.MemberID == m.ID
}

func (e evicting) evictionDone() *Plan {
	if e.p.EvictsDue {
		return finish(EvictDone, fmt.Sprintf("no member of cluster %s is due for eviction", e.c.ID))
	}
	text := fmt.Sprintf("no member of cluster %s is dead", e.c.ID)
	short := "The cluster has no dead member."
	if e.p.Evicts != "" {
		text = fmt.Sprintf("%q is not a member of cluster %s any more", e.p.Evicts, e.c.ID)
		short = Member{Name: e.p.Evicts}.displayName() + " is not a member of the cluster any more."
	}
	return finish(EvictDone, text+"; disable the etcd of a host that you have evicted, or its next start joins again as a new member").
		summarized(short).followedBy(advice.Of("Disable etcd on an evicted host, " +
		"or its next start joins again as a new member."))
}

// When a group shrinks by killing hosts, no new host arrives that would remove their members. A dead voter still counts
// when the size of the quorum is computed, so maintain evicts it. No operator has confirmed that the host is gone, so
// maintain waits much longer than `elastic-etcd evict` does, and never shrinks the cluster below its minimum size.

// evictionFactor is how many times --dead-after a member must be down before maintain evicts it.
const evictionFactor = 10

// defaultMinimum is the minimum number of voters of a group that has no token.
const defaultMinimum = 3

// evictAfter returns how long a member must be down before it is evicted. This must be shorter than the TTL of a
// down-since record (DownRecordTime), because the age of that record is how the time is measured.
func (p Policy) evictAfter() Duration {
	return min(evictionFactor*p.DeadAfter, Duration(DownRecordTime/2))
}

// GroupMinimum returns the number of voters below which maintain evicts none. It is unknown if there is
// a token that does not report its size.
func (d Discovery) GroupMinimum() (voters int, known bool) {
	if !d.hasRegistrations() {
		return defaultMinimum, true
	}
	return d.Size, d.Size > 0
}

// DueForEviction returns the members that maintain evicts if they still prove to be dead.
func DueForEviction(p Policy, o Observation) []Member {
	if !p.Group || !p.mayRemoveMembers() || !o.IsMember() {
		return nil
	}

	c, _ := o.cluster(o.Disk.ClusterID)
	minimum, known := o.Discovery.GroupMinimum()
	voters := c.voterCount()
	var due []Member
	for _, m := range c.Members {
		switch {
		case !c.isAbandoned(p, m):
		case m.Learner:
			due = append(due, m)
		case known && voters > minimum:
			due = append(due, m)
			voters--
		}
	}

	return due
}

// isAbandoned reports whether nothing suggests that the host of a member will start it again.
func (c Cluster) isAbandoned(p Policy, m Member) bool {
	hasRestartLock := c.RestartLock != nil && c.RestartLock.Member == m.ID && !c.RestartLock.Restarted
	if c.ProgressUnknown != "" || m.Health.showsLife() || hasRestartLock {
		return false
	}
	// An entry that has never started gets no down-since record. Its host has had the whole TTL of its membership
	// lock to start it.
	if !c.mayHavePublished(m) {
		return !c.isBeingStarted(m, p)
	}
	// The down-since record starts over under a new leader, which can only delay the eviction.
	return m.Health.Recorded >= p.evictAfter()
}

// TryEviction is like RunEvict, but for a timer, and only for the members that are due. It returns at the first
// wait, because the next run tries again.
func TryEviction(ctx context.Context, p Policy, w World) (Plan, error) {
	p.EvictsDue = true
	plan, o, err := loop(ctx, &p, w, RulesEvict, func(plan Plan) bool { return plan.Final() || plan.Step == StepWait })
	releaseUnusedLock(ctx, p, plan, o, w)
	return plan, err
}
