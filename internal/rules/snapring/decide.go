package snapring

import (
	"cmp"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Action is what a step does. A tick takes its steps in the order of these constants, and each at most once.
type Action int

// The actions. docs/internals/backups.md describes them.
const (
	ReportSuspects Action = iota + 1
	StandBy               // ends the tick
	ReadNewest
	Postpone // ends the tick
	ReadRing
	StartTimeline // ends the tick
	Repair
	RenewClaim
	Prune
	SaveChanges
	SaveSnapshot // ends the tick
	Confirm      // ends the tick
)

// Step is the next thing that a tick does.
type Step struct {
	Action Action

	// Prune and SaveSnapshot delete the snapshots that are not Kept. Prune also deletes the Surplus segments.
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
	case t.isBefore(StartTimeline) && t.Database.Revision < t.Newest.Seen:
		// The machines were reverted, so the next revisions will differ from those that the ring has under their numbers.
		return Step{Action: StartTimeline}
	case t.isBefore(Repair):
		return Step{Action: Repair}
	case t.isBefore(RenewClaim) && t.canWorkOnChain() && t.Index.Claim.Member != t.Member:
		return Step{Action: RenewClaim}
	case t.isBefore(Prune) && t.canWorkOnChain():
		return t.prune()
	case t.isBefore(SaveChanges) && t.canWorkOnChain() && t.savesChanges():
		return Step{Action: SaveChanges}
	}

	isPause := t.hasChanged() && t.savesChanges() && t.Chain.State != Saved
	if need := t.need(); t.isDue(need) {
		step := t.saveSnapshot(need)
		step.IsPause = isPause
		return step
	}
	return Step{Action: Confirm, IsPause: isPause, HasFailed: t.hasChanged() && t.Chain.State == Failing}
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
	isPressing := len(t.Index.Suspects) > 0 || t.Newest.HasOtherBasis
	return !isPressing && t.Schedule.MayPostpone(t.Delay, backlog, t.Compaction)
}

func (t tick) canWorkOnChain() bool { return t.HasChain && t.Chain.State == Unsaved }

func (t tick) savesChanges() bool { return t.Schedule.SavesChanges(t.Database.Size, t.Newest.Size) }

// hasChanged compares the database with the newest snapshot itself, without its changes.
func (t tick) hasChanged() bool {
	return t.Database.Revision != t.Newest.Revision || t.Newest.HasOtherUsers
}

func (t tick) need() Need {
	switch {
	case t.Index.NeedsNewChain || t.Newest.Revision == 0 || t.Chain.State == OtherBasis:
		return Replaced
	case t.Chain.State == Saved && t.Chain.IsBridged:
		return Bridged
	case !t.hasChanged():
		return NoNeed
	case t.savesChanges() && t.Chain.State != Saved && t.Chain.State != Failing:
		return Interrupted
	case t.Chain.State != Saved || !t.AllReadChanges:
		return Routine
	case isTooLong(t.Chain.Segments, t.Newest.Size, t.Now.Sub(t.Newest.Time), t.Index.limit(t.Budget)):
		return Routine
	}
	return NoNeed
}

func (t tick) isDue(need Need) bool {
	s, size := t.Schedule, t.Database.Size
	backlog := Backlog{Saved: t.Newest.Revision, Current: t.Database.Revision, Age: t.Now.Sub(t.Newest.Time)}
	isOnSchedule := s.IsDue(size, backlog.Age) || s.IsOvertaken(size, backlog, t.Compaction)
	return (need != NoNeed && isOnSchedule) || s.IsDueEarly(size, need, t.Index.Early, t.Now)
}

// prune gives up snapshots only in a ring that saves changes. In any other, each new snapshot makes its own room.
func (t tick) prune() Step {
	kept, budget := t.Index.Slots, t.Index.limit(t.Budget)
	if t.savesChanges() {
		slots := WithChanges(t.Index.Slots, t.Segments)
		demand := Demand{Budget: budget, Now: t.Now, AllReadBridges: t.AllReadBridges}
		incomplete := filter.Drop(slots, Slot.IsComplete) // a former writer may still be at work on one
		kept = append(incomplete, Shrink(slots, t.Segments, demand, MaxDiscards)...)
	}

	hadDamage := t.Now.Sub(t.Index.Damaged) < Retention
	return Step{Action: Prune, Kept: kept, Surplus: SurplusSegments(t.Segments, kept, budget, hadDamage)}
}

func (t tick) saveSnapshot(need Need) Step {
	plan := Snapshot{Need: need, Share: t.Index.Share}
	demand := Demand{
		DatabaseSize:   t.Database.Size,
		Budget:         t.Budget,
		Now:            t.Now,
		Age:            t.Now.Sub(t.Newest.Confirmed),
		AllReadBridges: t.AllReadBridges,
	}
	if t.Disk.isLimited() {
		plan.Share = t.Index.Share.After(t.Index.Slots, t.Disk.Free, t.Now)
		demand.Budget, demand.Missing = min(t.Budget, plan.Share.Bytes), t.Disk.Needed-t.Disk.Free
	}

	kept, freed := MakeRoom(t.Index.Slots, demand)
	plan.Freed, plan.DeletesFirst = freed, demand.Missing > 0

	// The interval counts from the last snapshot that was not extra.
	regular := cmp.Or(t.Index.Regular, t.Newest.Time)
	isEarly := t.Schedule.IsDueEarly(t.Database.Size, need, t.Index.Early, t.Now)
	if !isEarly && !t.Schedule.IsDue(t.Database.Size, t.Now.Sub(regular)) {
		plan.IsExtra, plan.Regular = true, regular
	}
	return Step{Action: SaveSnapshot, Kept: kept, Snapshot: plan}
}
