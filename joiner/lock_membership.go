package joiner

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Lock is the membership lock: a key in the cluster that says which host is changing the membership. The restart
// lock and the defragmentation lock use the same key, with another Purpose.
//
// The key has a lease, so the lock expires if its host dies. The lease outlives the run that took it, because the
// membership must not change between the add of a member and the start of its etcd. Otherwise etcd rejects its
// member list.
type Lock struct {
	Name     string   `json:"name"`
	PeerURLs []string `json:"peer_urls"` // sorted; with Name they identify the owner
	// Purpose is shown in messages.
	Purpose Purpose `json:"purpose"`
	// Replaces is the dead member to remove once the new member has caught up, or zero.
	Replaces ID `json:"replaces,omitempty"`
	// Former is the started member that had these URLs before this join, or zero. This
	// host lost the data of that member.
	Former ID `json:"former,omitempty"`
	// Size is the size limit of the cluster, computed before the first change. Zero
	// means no limit.
	Size int `json:"size,omitempty"`
	// Of lists the IDs of the members that the cluster had when the join began. It is nil if the join has nothing left
	// to do but to start etcd.
	Of []ID `json:"of,omitempty"`
	// Since is when the host took the lock, by its own clock. It is never compared with the clock of another host.
	Since time.Time `json:"since,omitzero"`
	// Member is the member whose etcd is about to stop, or whose host is powering off. Process is when that etcd
	// was started, in milliseconds since 1970, or zero if that is unknown. FleetLock reports that a FleetLock
	// client requested the lock.
	Member    ID    `json:"member,omitzero"`
	Process   int64 `json:"process,omitempty"`
	FleetLock bool  `json:"fleet_lock,omitempty"`
	// PID is the process that has taken the restart lock in order to restart etcd itself. Once that process has exited,
	// its host may release the lock. It is zero for a lock that was taken by `elastic-etcd hold`, whose caller may stop
	// etcd at any later time.
	PID int `json:"pid,omitempty"`
	// Run is set if the lock belongs to a single run and not to its host: see Defrag.Run.
	Run string `json:"run,omitempty"`

	// Lease and Revision identify the key in the cluster and are not stored in it.
	// Revision is the modification revision of the key.
	Lease    int64 `json:"lease,omitempty"`
	Revision int64 `json:"revision,omitempty"`
	// Left is the remaining time of the lease.
	Left Duration `json:"left,omitempty"`
	// Unclear explains why the lock could not be read.
	Unclear string `json:"unclear,omitempty"`
	// The remaining fields are not stored either. They concern the record of the restart lock (Cluster.RestartLock).
	// RestartLockRevision is the revision of the record that is replaced when the lock is taken. Restarted reports that the
	// member's etcd has been started again since the record was written. Record reports that a StepRelease applies to
	// that record.
	RestartLockRevision int64 `json:"hold_revision,omitempty"`
	Restarted           bool  `json:"restarted,omitempty"`
	Record              bool  `json:"record,omitempty"`
}

// Purpose says why a host has taken the lock.
type Purpose string

// The purposes.
const (
	ToJoin    Purpose = "join"
	ToPromote Purpose = "promote"
	ToLeave   Purpose = "leave"
	ToEvict   Purpose = "evict"
	ToRepair  Purpose = "repair" // updates the peer URLs of a member
	ToStop    Purpose = "stop"   // etcd stops temporarily, and the membership does not change

	ToDefragment Purpose = "defragment" // etcd temporarily serves no clients
	ToCompare    Purpose = "compare"    // one member after another computes a hash, and applies no writes meanwhile
)

// lockName returns what messages call the lock that is taken for this purpose.
func (p Purpose) lockName() string {
	return cmp.Or(lockNames[p], "membership lock")
}

var lockNames = map[Purpose]string{ToStop: "restart lock", ToDefragment: "defragmentation lock"}

// description describes what this host is about to do, for its own log.
func (p Purpose) description() string {
	switch p {
	case ToStop:
		return "this host is about to stop its etcd temporarily"
	case ToDefragment:
		return "this host is about to defragment its member"
	}
	return fmt.Sprintf("this host is about to change the membership (%s)", p)
}

// LockKey is the key of the membership lock.
const LockKey = "_elastic-etcd/intent"

// LockTime is the TTL of the membership lock. It is long enough for etcd to start after elastic-etcd has exited.
const LockTime = 2 * time.Minute

// isInForce reports whether the lock is in force. A lock that could not be read is assumed to be in force.
func (i *Lock) isInForce() bool { return i != nil && (i.Left > 0 || i.Unclear != "") }

// Age returns how long the host has held the lock, or zero if that is unknown.
func (i *Lock) Age(now time.Time) time.Duration {
	if !i.isInForce() || i.Since.IsZero() {
		return 0
	}
	return max(now.Sub(i.Since), 0)
}

// OurLease reports whether elastic-etcd could have created a lease with this TTL. A longer lease could block all
// hosts indefinitely.
func OurLease(granted time.Duration) bool { return granted <= 2*LockTime }

// isHeldBy reports whether the lock belongs to this host. The name distinguishes two hosts that were configured with the
// same peer URLs by mistake.
func (i *Lock) isHeldBy(p Policy) bool {
	return i.isInForce() && i.Unclear == "" && sameURLs(i.PeerURLs, p.ownerURLs()) && i.Name == p.ownerName() && i.Run == p.ownerRun()
}

// isFulfilled reports whether the purpose of the lock is fulfilled, so that another host may take the lock over.
func (i *Lock) isFulfilled(c Cluster) bool {
	if i.Unclear == "" && i.Purpose == ToStop {
		return c.restartedAfter(i)
	}

	if i.Unclear == "" && i.Purpose == ToLeave && i.Member != 0 { // its host may have lost power before it released the lock
		return !slices.Contains(c.ids(), i.Member)
	}

	isForJoin := i.Purpose == ToJoin || i.Purpose == ToPromote
	if i.Unclear != "" || !isForJoin {
		return false
	}

	if _, there := c.member(i.Replaces); there {
		return false
	}

	for _, m := range c.Members {
		if sameURLs(m.PeerURLs, i.PeerURLs) {
			return m.Started() && !m.Learner && m.ID != i.Former
		}
	}

	return false
}

// isLockedByOther reports whether another host holds the lock and still needs it.
func (c Cluster) isLockedByOther(p Policy) bool {
	return c.Lock.isInForce() && !c.Lock.isHeldBy(p) && !c.Lock.isFulfilled(c) && !c.isLockStuck(p)
}

// InFlight reports whether any host holds the membership lock for a purpose that is not fulfilled yet.
func (c Cluster) InFlight() bool { return c.isLockedByOther(Policy{}) }

// ChangeTime is longer than any single change takes. If the lock has not been renewed for that long, no change is
// in progress.
const ChangeTime = 20 * time.Second

// isLockStuck reports whether the lock belongs to a host whose etcd never starts, and which renews the lock with every
// attempt. Another host may take it over while no change is in progress.
func (c Cluster) isLockStuck(p Policy) bool {
	i := c.Lock
	if i.Unclear != "" || i.Purpose != ToJoin || i.Left > Duration(LockTime-ChangeTime) {
		return false
	}
	return slices.ContainsFunc(c.Members, func(m Member) bool { return sameURLs(m.PeerURLs, i.PeerURLs) && m.neverStarts(p) })
}

// neverStarts reports whether a new member has had enough time to start, and has not.
func (m Member) neverStarts(p Policy) bool {
	return !m.Started() && m.Health.Unstarted >= Duration(LockTime)+p.DeadAfter
}

// isBeingStarted reports whether another host is starting this member.
func (c Cluster) isBeingStarted(m Member, p Policy) bool {
	return c.isLockedByOther(p) && sameURLs(c.Lock.PeerURLs, m.PeerURLs)
}

// renewBelow is the remaining TTL below which the lock is renewed.
const renewBelow = Duration(LockTime / 2)

// ensureLock returns the step that takes or renews the membership lock, or a wait if another host holds it. It
// returns nil if this host already holds the lock, or if the cluster cannot store one.
func (c Cluster) ensureLock(p Policy, want Lock) *Plan {
	want.Name, want.PeerURLs, want.Former = p.ownerName(), p.ownerURLs(), c.formerMemberID(p, want.Purpose)
	want.Run = p.ownerRun()
	if want.Purpose == ToJoin && !c.hasUnstartedEntryOf(p) {
		want.Of = c.membersBeforeJoin() // kept as PendingJoin
	}

	switch i := c.Lock; {
	case c.rejectsLogin():
		return c.explainDenialTo(p, "log in")
	case c.isLockedByOther(p): // even if this host cannot take the lock itself
		return c.waitForLock()
	case c.NoLock != "":
		return nil
	case !i.isHeldBy(p), !i.covers(want.Purpose), want.Of != nil && !c.hasPendingJoin(p):
		// A join needs its join record as well, so take the lock again if the record is missing.
		if i != nil {
			want.Revision = i.Revision
		}
		return c.lockStep(LockClaim, want, fmt.Sprintf("taking the %s in cluster %s: %s", want.Purpose.lockName(), c.ID, want.Purpose.description()))
	case want.Replaces != 0 && i.Replaces != want.Replaces:
		want.Revision = i.Revision
		return c.lockStep(LockClaim, want, fmt.Sprintf("taking the membership lock in cluster %s: this host replaces member %s", c.ID, want.Replaces))
	case i.Left < renewBelow:
		return c.renewalStep(*i)
	}

	return nil
}

// formerMemberID returns the started member that has this host's URLs if this host is about to
// replace it.
func (c Cluster) formerMemberID(p Policy, purpose Purpose) ID {
	for _, m := range c.Members {
		if purpose == ToJoin && m.Started() && sameURLs(m.PeerURLs, p.PeerURLs) {
			return m.ID
		}
	}
	return 0
}

// hasUnstartedEntryOf reports whether this host already has an unstarted entry. Starting it does not change the
// membership.
func (c Cluster) hasUnstartedEntryOf(p Policy) bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool { return !m.Started() && sameURLs(m.PeerURLs, p.PeerURLs) })
}

func (c Cluster) renewalStep(i Lock) *Plan {
	return c.lockStep(LockRenew, i, fmt.Sprintf("renewing the %s in cluster %s: %s", i.Purpose.lockName(), c.ID, i.Purpose.description()))
}

func (c Cluster) lockStep(r Reason, i Lock, text string) *Plan {
	return &Plan{Step: StepClaim, Reason: r, Cluster: c.ID, Lock: &i, Text: text}
}

// covers reports whether a host can reuse its lock for another purpose. A join cannot, because other hosts read the
// details of a join from the lock.
func (i *Lock) covers(purpose Purpose) bool {
	return i.Purpose == purpose || purpose != ToJoin
}

func (c Cluster) waitForLock() *Plan {
	i := c.Lock
	if i.Unclear != "" {
		return wait(JoinInFlight,
			fmt.Sprintf("cannot determine whether another host is changing the membership of cluster %s: %s", c.ID, i.Unclear),
			"let this host reach the client URLs of the members")
	}

	var does, detail string
	switch i.Purpose {
	case ToStop:
		does = "is stopping its etcd temporarily, for example to reboot"
	case ToDefragment:
		does = "is defragmenting its member"
	case ToCompare:
		does = "is comparing the hashes of the members"
	default:
		does = "is changing the membership"
		detail = fmt.Sprintf(" of cluster %s (%s)", c.ID, i.Purpose)
	}

	return wait(JoinInFlight, fmt.Sprintf("host %q at %q %s: this host waits; unless that host renews its lock, the lock expires in %s",
		i.Name, i.PeerURLs, does+detail, i.Left.Round()), c.lockWaitHint()).
		summarized("waiting for " + Member{Name: i.Name}.displayName() + ", which " + does)
}

func (c Cluster) lockWaitHint() advice.Advice {
	i := c.Lock
	switch {
	case i.Left > 2*Duration(LockTime):
		return advice.Of("elastic-etcd never takes a lock for this long, unless the clock of an etcd 2.3 is wrong: "+
			"delete the key %s", LockKey)
	case i.Purpose == ToDefragment, i.Purpose == ToCompare:
		return advice.Of("wait until that host has finished; a lock that is not renewed expires")
	case slices.ContainsFunc(c.Members, func(m Member) bool {
		return m.Learner && m.Health.Reached != "" && sameURLs(m.PeerURLs, i.PeerURLs)
	}):
		return advice.Of("run `elastic-etcd promote` on that host, unless systemd runs it already; " +
			"a lock that is not renewed expires").On(advice.ThoseHosts)
	}
	return advice.Of("let the etcd of that host start; a lock that is not renewed expires")
}

// ownLock returns a copy of the membership lock if this host holds it, and nil otherwise.
func (c Cluster) ownLock(p Policy) *Lock {
	if c.NoLock != "" || !c.Lock.isHeldBy(p) {
		return nil
	}
	i := *c.Lock
	return &i
}

// changeStep returns the step that changes the member m, under the membership lock of this host if it has one.
func (c Cluster) changeStep(p Policy, step Step, r Reason, m Member, text string) *Plan {
	return &Plan{Step: step, Reason: r, Cluster: c.ID, Seen: c.ids(), Lock: c.ownLock(p), Member: &m, Text: text}
}

// cleanupStep returns the step that releases this host's lock or deletes its join record at the end of a run, or nil.
// It does not release a lock under which this host is about to start as a member, and does not delete a join record
// that the next host needs.
func (o Observation) cleanupStep(p Policy) *Plan {
	for _, c := range o.Clusters {
		p := p.withOwnLocks(o, c)
		data := o.Disk.dataRelationTo(p, c, true)
		if plan := c.releaseRestartLock(p, o.selfIn(p, c, data)); plan != nil && p.Releases {
			return plan
		}
		if c.heldForAnotherProcess(p) {
			continue
		}
		listed := slices.ContainsFunc(c.Members, func(m Member) bool {
			isFormerSelf := c.Lock != nil && m.ID == c.Lock.Former
			return sameURLs(m.PeerURLs, p.ownerURLs()) && !isFormerSelf
		})
		if i := c.ownLock(p); i != nil && !i.isNeededForStart(listed) {
			return c.releaseStep(*i)
		}
		if plan := c.deleteJoinRecord(p); plan != nil && c.isUnchangedSinceJoinBegan() && c.ActivePendingJoin() == nil {
			return plan
		}
	}

	return nil
}

// isNeededForStart reports whether the lock must be kept until this host's etcd has started. The parameter listed says
// whether the cluster has an entry for this host.
func (i *Lock) isNeededForStart(listed bool) bool {
	return listed && !slices.Contains([]Purpose{ToRepair, ToLeave, ToEvict, ToStop, ToDefragment}, i.Purpose)
}

func (c Cluster) releaseStep(i Lock) *Plan {
	lock := "membership lock" // for ToStop, the record of the restart lock stays: see releaseRestartLock
	if i.Purpose == ToDefragment {
		lock = ToDefragment.lockName()
	}
	return &Plan{
		Step:    StepRelease,
		Reason:  LockRelease,
		Cluster: c.ID,
		Lock:    &i,
		Text:    fmt.Sprintf("releasing the %s in cluster %s: this host no longer needs it", lock, c.ID),
	}
}

// PendingJoinKey is the key of the join record, which holds the size and the members of the cluster from before a
// join. It has no lease: if a host dies between the removal and the add, its lock expires, but the next host must
// still know the original size and members.
const PendingJoinKey = "_elastic-etcd/begun"

// ActivePendingJoin returns the join record of an incomplete join, or nil. A join is complete once its host has
// joined and the number of members is restored. A record is ignored if its join has changed nothing yet, or if
// another host has joined since.
func (c Cluster) ActivePendingJoin() *Lock {
	if c.PendingJoin == nil {
		return nil
	}
	changedNothing := c.isUnchangedSinceJoinBegan() && !c.exceedsOnlyByLearners(c.PendingJoin.Size)
	isComplete := c.PendingJoin.isFulfilled(c) && c.isMemberCountRestored()
	if changedNothing || isComplete || c.isJoinOvertaken() {
		return nil
	}
	return c.PendingJoin
}

// isJoinOvertaken reports whether other hosts have joined since the recorded join began. A learner does not count,
// because it may be the host that wrote the record, now at another address.
func (c Cluster) isJoinOvertaken() bool {
	return c.PendingJoin != nil && slices.ContainsFunc(c.Members, func(m Member) bool {
		return !m.Learner && !slices.Contains(c.PendingJoin.Of, m.ID) && !sameURLs(m.PeerURLs, c.PendingJoin.PeerURLs)
	})
}

// ownJoin returns the lock or the join record that describes this host's join, or nil.
func (c Cluster) ownJoin(p Policy) *Lock {
	if i := c.Lock; i.isHeldBy(p) && i.Purpose == ToJoin {
		return i
	}
	if b := c.ActivePendingJoin(); b != nil && sameURLs(b.PeerURLs, p.ownerURLs()) {
		return b
	}
	return nil
}

// hasPendingJoin reports whether the join record belongs to this host.
func (c Cluster) hasPendingJoin(p Policy) bool {
	return c.PendingJoin != nil && sameURLs(c.PendingJoin.PeerURLs, p.ownerURLs())
}

// Arrived reports whether the host of the join record has joined.
func (c Cluster) Arrived() bool { return c.PendingJoin != nil && c.PendingJoin.isFulfilled(c) }

// isMemberCountRestored reports whether the cluster has as many members as before the join, or as
// many as its size permits.
func (c Cluster) isMemberCountRestored() bool {
	return len(c.Members) >= min(c.PendingJoin.Size, len(c.PendingJoin.Of))
}

// deleteJoinRecord returns the step that deletes the join record, or nil. This host deletes its own record once the
// number of members is restored. It deletes the record of another host once other hosts have joined, because the
// record would apply again if those were removed later.
func (c Cluster) deleteJoinRecord(p Policy) *Plan {
	isOwnJoinOver := c.hasPendingJoin(p) && c.isMemberCountRestored()
	isObsolete := c.isJoinOvertaken() || isOwnJoinOver
	if c.NoLock != "" || !isObsolete {
		return nil
	}
	return c.joinRecordDeletion(c.PendingJoin)
}

func (c Cluster) joinRecordDeletion(begun *Lock) *Plan {
	return &Plan{
		Step:    StepForget,
		Reason:  JoinOver,
		Cluster: c.ID,
		Lock:    begun,
		Text:    fmt.Sprintf("clearing the join record of host %q in cluster %s: the join has ended", begun.Name, c.ID),
	}
}

// membersBeforeJoin returns the members at the beginning of a join. It includes members that an unfinished earlier join
// has removed, as far as the size limit of that join allows. Otherwise the next host would derive the size from the
// smaller cluster.
func (c Cluster) membersBeforeJoin() []ID {
	all := c.ids()
	if b := c.ActivePendingJoin(); b != nil {
		most := max(b.Size, len(all)+1) // at least one removed member marks the join as unfinished
		gone := filter.Drop(b.Of, func(id ID) bool { return slices.Contains(all, id) })
		all = append(all, gone[:min(len(gone), most-len(all))]...)
	}
	slices.Sort(all)
	return all
}

// exceedsOnlyByLearners reports whether the cluster has more members than the given size only because of learners. The
// learner of an abandoned join may be listed together with the dead member that it was to replace, and the number of
// members then overstates the size.
func (c Cluster) exceedsOnlyByLearners(size int) bool {
	return c.voterCount() <= size && size < len(c.Members)
}

// isUnchangedSinceJoinBegan reports whether the members are the same as when the recorded join began.
func (c Cluster) isUnchangedSinceJoinBegan() bool {
	return c.PendingJoin != nil && slices.Equal(sorted(c.PendingJoin.Of), sorted(c.ids()))
}

// explainMissingLock adds to the text of a plan that its change is made without the membership lock, and why. The log
// already shows the attempt to take the lock, so a reader would otherwise assume that the host holds it.
func (o Observation) explainMissingLock(plan *Plan) *Plan {
	c, found := o.cluster(plan.Cluster)
	if found && c.NoLock != "" && plan.Step.Lasting() && plan.Step != StepArchive {
		plan.Text += "; this change is made without the membership lock: " + c.NoLock
	}
	return plan
}
