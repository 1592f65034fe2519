package snapring

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Action is what a step does. A tick takes its steps in the order of these constants, and each at most once.
type Action int

// The actions. A tick that ends with an error exits with status 75. One that ends with a snapshot has succeeded, whatever
// has failed before.
const (
	// ReportSuspects adds to the index the files on which a command has failed on this host, so that the writer checks them.
	ReportSuspects Action = iota + 1
	// StandBy ends the tick, because another member has the claim.
	StandBy
	// ReadNewest reads the manifest of the newest snapshot, and etcd's revision.
	ReadNewest
	// Postpone ends the tick, because snapshot-changes-every has not passed, and no compaction is near.
	Postpone
	// ReadRing compares the indexes with the listing, reads suspects and changed files whole, and finds the end of the chain.
	ReadRing
	// StartTimeline ends the tick, because etcd has a lower revision than the ring.
	StartTimeline
	// RenewClaim writes the index, which must precede a deletion or a new segment.
	RenewClaim
	// Prune deletes what is damaged, has expired, or no longer fits.
	Prune
	// SaveChanges appends the new revisions to the open segment, and uploads all of that. It starts a new timeline if the
	// last saved revision has other content in etcd.
	SaveChanges
	// SaveSnapshot ends the tick with a snapshot.
	SaveSnapshot
	// Fail ends the tick with an error and without a write, because the newest snapshot is unreadable and no other is due yet.
	Fail
	// Confirm ends any other tick. It writes the index, and renews the newest manifest. It still returns an error if the
	// changes have failed.
	Confirm
)

// Step is the next thing that a tick does.
type Step struct {
	Action Action

	// Prune and SaveSnapshot delete the snapshots that are not Kept. Prune also deletes the Surplus segments, and
	// the damaged files.
	Kept    []Slot
	Surplus []Segment

	// Snapshot is set for SaveSnapshot.
	Snapshot Snapshot
	// IsPause means that a ring which saves changes lacks some writes. It is set for SaveSnapshot and Confirm.
	IsPause bool
	// HasFailed means that an error has kept writes from being saved. It is set for Confirm.
	HasFailed bool
}

// Snapshot is the plan for a new snapshot.
type Snapshot struct {
	Need Need
	// Freed are the slots that are not kept. The snapshot overwrites the first one that has a fitting name.
	Freed []Slot
	// DeletesFirst means that the disk needs their space. Otherwise they stay until the snapshot has succeeded.
	DeletesFirst bool
	IsExtra      bool // see Slot
	// These replace the fields of the index.
	Share   DiskShare
	Regular time.Time
}

// MaxDiscards is how many files of a kind one tick deletes. It spreads the requests for half a week of segments.
const MaxDiscards = 16

// Decide returns the next step of a tick. It is a pure function.
func Decide(s Settings, o Observation) Step {
	t := tick{s, o}
	switch {
	case t.isBefore(ReportSuspects) && t.mayReport():
		return Step{Action: ReportSuspects}
	case t.isBefore(StandBy) && !t.isWriter():
		return Step{Action: StandBy}
	case t.isBefore(ReadNewest):
		return Step{Action: ReadNewest}
	case t.isBefore(Postpone) && t.mayPostpone():
		return Step{Action: Postpone}
	case t.isBefore(ReadRing):
		return Step{Action: ReadRing}
	case t.isBefore(StartTimeline) && t.hasGoneBack():
		// The machines were reverted, so the next revisions will differ from those that the ring has under their numbers.
		return Step{Action: StartTimeline}
	case t.isBefore(RenewClaim) && t.canWorkOnChain() && t.needsClaim():
		return Step{Action: RenewClaim}
	case t.isBefore(Prune) && t.canWorkOnChain() && t.hasFilesToPrune():
		return t.prune()
	case t.isBefore(SaveChanges) && t.canWorkOnChain() && t.savesChanges():
		return Step{Action: SaveChanges}
	}

	isPause := t.hasChanged() && t.savesChanges() && t.Chain.State != Saved
	hasFailed := t.hasChanged() && t.Chain.State == Failing
	switch need := t.dueSnapshot(); {
	case need != NoNeed:
		step := t.saveSnapshot(need)
		step.IsPause = isPause
		return step
	case t.isNewestUnreadable():
		// There is no manifest to renew.
		return Step{Action: Fail}
	}
	return Step{Action: Confirm, IsPause: isPause, HasFailed: hasFailed}
}

// tick holds the input of Decide.
type tick struct {
	Settings
	Observation
}

func (t tick) isBefore(a Action) bool { return t.Done < a }

func (t tick) isWriter() bool { return t.Index.Claim.Allows(t.Member, t.ClaimAge-t.Delay, t.Schedule) }

// mayReport is false while another member saves a snapshot, because any write of the index would cancel that.
func (t tick) mayReport() bool {
	isOtherBusy := !t.isWriter() && t.Index.Claim.Attempts > 0
	return t.HasReports && t.HasIndex && !isOtherBusy
}

func (t tick) mayPostpone() bool {
	backlog := Backlog{Saved: t.Newest.Saved, Current: t.Database.Revision, Age: t.Now.Sub(t.Newest.Confirmed)}
	isPressing := len(t.Index.Suspects) > 0 || t.Newest.HasOtherBasis || t.Newest.LacksAuth || !t.IsIndexIntact
	return !isPressing && t.Schedule.MayPostpone(t.Delay, backlog, t.Compaction)
}

func (t tick) canWorkOnChain() bool { return t.Chain.State == Unsaved }

func (t tick) savesChanges() bool { return t.Schedule.SavesChanges(t.Database.Size, t.Newest.Size) }

// hasChanged compares the database with the newest snapshot itself, without its changes.
func (t tick) hasChanged() bool {
	return t.Database.Revision != t.Newest.Revision || t.Newest.HasOtherUsers
}

// newestSlot returns the zero value if the ring has no snapshot.
func (t tick) newestSlot() Slot {
	for _, s := range slices.Backward(t.Index.Slots) {
		if s.IsComplete() {
			return s
		}
	}
	return Slot{}
}

// isNewestUnreadable reports whether this tick has failed to read the newest snapshot.
func (t tick) isNewestUnreadable() bool {
	return t.Newest.Revision == 0 && t.Chain.State == Failing && t.newestSlot().Unreadable
}

// hasGoneBack uses the index only in place of an unreadable manifest, because it is not signed.
func (t tick) hasGoneBack() bool {
	if t.isNewestUnreadable() {
		return t.Database.Revision < t.newestSlot().Last()
	}
	return t.Database.Revision < t.Newest.Seen
}

// needsClaim reports whether this tick may delete a file or choose the name of a segment. Reading a slow store can take
// so long that another member has taken over meanwhile, and only a write of the index shows that.
func (t tick) needsClaim() bool {
	beginsSegment := t.Database.Revision > t.Chain.Revision && !t.Chain.HasOpenSegment
	takesOver := t.Index.Claim.Member != t.Member
	return (t.savesChanges() && (beginsSegment || takesOver)) || t.hasFilesToPrune()
}

func (t tick) hasFilesToPrune() bool {
	step := t.prune()
	return len(step.Kept) < len(t.Index.Slots) || len(step.Surplus) > 0 || t.HasDamaged
}

// prune deletes snapshots only in a ring that saves changes. In any other, each new snapshot makes its own room.
func (t tick) prune() Step {
	kept, budget := t.Index.Slots, t.Index.limit(t.Budget)
	if t.savesChanges() {
		demand := Demand{Budget: budget, Now: t.Now}
		incomplete := filter.Drop(kept, Slot.IsComplete) // a former writer may still be at work on one
		kept = append(incomplete, Shrink(kept, t.Segments, demand, MaxDiscards)...)
	}

	hadDamage := t.Now.Sub(t.Index.Damaged) < Retention
	return Step{Action: Prune, Kept: kept, Surplus: SurplusSegments(t.Segments, kept, budget, hadDamage)}
}

func (t tick) saveSnapshot(need Need) Step {
	plan := Snapshot{Need: need, Share: t.Index.Share}
	demand := Demand{
		DatabaseSize: t.Database.Size,
		Budget:       t.Budget,
		Now:          t.Now,
		Age:          t.Now.Sub(cmp.Or(t.Newest.Confirmed, t.newestSlot().Until)),
	}
	if t.Disk.isLimited() {
		plan.Share = t.Index.Share.After(t.Index.Slots, t.Disk.Free, t.Now)
		demand.Budget, demand.Missing = min(t.Budget, plan.Share.Bytes), t.Disk.Needed-t.Disk.Free
	}

	// An error of the store must not shorten the window, but one that lasts must not let the ring grow without a limit.
	if need == Failed && t.Now.Sub(t.Index.Replaced) > 24*time.Hour {
		demand.Budget = math.MaxInt64
	}

	kept, freed := MakeRoom(t.Index.Slots, demand)
	plan.Freed, plan.DeletesFirst = freed, demand.Missing > 0

	// A snapshot that only keeps up with compaction is extra. The interval counts from the last one that was not.
	regular := cmp.Or(t.Index.Regular, t.Newest.Time)
	if !t.isDueEarly(need) && !t.hasWaited(regular) {
		plan.IsExtra, plan.Regular = true, regular
	}
	return Step{Action: SaveSnapshot, Kept: kept, Snapshot: plan}
}
