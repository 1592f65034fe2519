package snapring

import "time"

// Need says why a ring needs a snapshot.
type Need int

// The needs, by rising urgency.
const (
	NoNeed Need = iota
	// Routine is that of changed data in a ring that saves no changes, and of a chain that has become too long.
	Routine
	// Bridged means that the keys are saved, but that the newest snapshot has other users, members or alarms.
	Bridged
	// Interrupted means that no changes can be saved without a snapshot, as after a compaction.
	Interrupted
	// Failed means that the store keeps failing on a file that the latest revision needs.
	Failed
	// Urgent means that the chain is missing or damaged, or that an operator has changed its basis or enabled auth.
	Urgent
)

// dueSnapshot returns the reason for which this tick saves a snapshot, or NoNeed.
func (t tick) dueSnapshot() Need {
	switch {
	case t.needsSnapshotAtOnce():
		return Urgent
	case t.hasFailedTwice() && t.hasWaited(t.Index.Replaced):
		return Failed
	case t.Chain.State == Failing:
		// A store that is only busy answers again in a minute, and a snapshot would add to its load.
		return NoNeed
	}

	if need := t.usualNeed(); need != NoNeed && (t.isOnSchedule() || t.isDueEarly(need)) {
		return need
	}
	return NoNeed
}

func (t tick) needsSnapshotAtOnce() bool {
	hasNoSnapshot := t.Newest.Revision == 0 && !t.isNewestUnreadable()
	wouldTurnAuthOff := t.Chain.State == Saved && t.Newest.LacksAuth
	return hasNoSnapshot || wouldTurnAuthOff || t.Index.NeedsNewChain || t.Chain.State == OtherBasis
}

// hasFailedTwice also counts a command's failure on a file that the writer then finds intact, because a file can match
// its manifest and still be useless.
func (t tick) hasFailedTwice() bool {
	if t.Chain.State == Failing {
		return t.HasFailedBefore || t.Chain.HasSuspect
	}
	return t.Chain.HasSuspect || t.newestSlot().Unreadable
}

func (t tick) usualNeed() Need {
	isSaved := t.Chain.State == Saved
	switch {
	case isSaved && t.Chain.IsBridged:
		return Bridged
	case !t.hasChanged():
		return NoNeed
	case !isSaved && t.savesChanges():
		return Interrupted
	case !isSaved:
		return Routine // a small database, or a set interval
	case IsTooLong(t.Chain.Segments, t.Newest.Size, t.Now.Sub(t.Newest.Time), t.Index.limit(t.Budget)):
		return Routine
	}
	return NoNeed
}

// IsTooLong reports whether an unbroken chain needs a new snapshot, given the size and the age of its own. Changes that
// outweigh their snapshot slow a restore down, and three snapshots that are half a week apart reach back a whole week.
func IsTooLong(chain []Segment, snapshotSize int64, age time.Duration, budget int64) bool {
	isHeavy := SizeOfSegments(chain) > min(snapshotSize, budget/4) || len(chain) > MaxSegments/3
	clockWentBack := age < 0
	return isHeavy || age >= halfAWeek || clockWentBack
}

// isOnSchedule reports whether the newest snapshot is an interval old, or compaction is about to pass it.
func (t tick) isOnSchedule() bool {
	backlog := Backlog{Saved: t.Newest.Revision, Current: t.Database.Revision, Age: t.Now.Sub(t.Newest.Time)}
	return t.hasWaited(t.Newest.Time) || t.Schedule.IsOvertaken(t.Database.Size, backlog, t.Compaction)
}

// isDueEarly reports whether a snapshot is taken whatever the age of the newest one is. Clients can cause the needs
// Bridged and Interrupted at any rate, so a second snapshot for those waits for the interval.
func (t tick) isDueEarly(n Need) bool {
	last := t.Index.Early
	switch n {
	case Bridged:
		return t.hasWaited(last.Time)
	case Interrupted: // writes are at risk, so a snapshot for the need Bridged does not delay it
		return t.hasWaited(last.Time) || !last.WasInterrupted
	}
	return n == Failed || n == Urgent
}

// hasWaited reports whether the interval between snapshots has passed since a time.
func (t tick) hasWaited(since time.Time) bool {
	return t.Schedule.IsDue(t.Database.Size, t.Now.Sub(since))
}

// Early describes the last snapshot for the need Bridged or Interrupted.
//
// It is a stored format.
type Early struct {
	Time           time.Time `json:"time"`
	WasInterrupted bool      `json:"interrupted,omitempty"`
}

// AfterSnapshot returns the index after a snapshot that began at a time has succeeded. The caller updates its slots.
func (i Index) AfterSnapshot(s Snapshot, began time.Time) Index {
	i.Claim.Attempts, i.NeedsNewChain, i.Regular = 0, false, s.Regular
	switch s.Need {
	case Bridged, Interrupted:
		i.Early = Early{began.UTC(), s.Need == Interrupted}
	case Failed:
		i.Replaced = began.UTC()
	}
	return i
}
