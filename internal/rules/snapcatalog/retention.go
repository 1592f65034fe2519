package snapcatalog

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// Kind says why a snapshot outside of the ring was saved. A stored manifest may lack it.
//
// It is a stored format.
type Kind string

// The kinds of snapshots.
const (
	Daily            Kind = "daily"  // by the timer's service
	Manual           Kind = "manual" // by any other call of snapshot save
	BeforeRemoval    Kind = "removal"
	BeforeUpgrade    Kind = "upgrade"
	BeforeCompaction Kind = "compaction"
	AtPowerOff       Kind = "power-off"
)

// isOfEvent reports whether elastic-etcd saves such a snapshot by itself, and only now and then.
func (k Kind) isOfEvent() bool {
	return slices.Contains([]Kind{BeforeRemoval, BeforeUpgrade, BeforeCompaction, AtPowerOff}, k)
}

// Retention says which snapshots stay after one has been saved. Each kind is counted apart, so that a series of one
// kind displaces no other.
type Retention struct {
	Saved Entry
	Keep  int // how many of its timeline and its kind, including Saved
	// IsRegular means that Saved is of the kind that the directory gets on a schedule. Snapshots without a kind are then
	// counted with it, and those of events expire, which may never get a successor of their own kind.
	IsRegular bool
	// MemberSince is when this host got the data that it has now, or zero. A later snapshot with the same cluster ID is
	// of this cluster, even if it names no timeline.
	MemberSince time.Time
	// Members are those of the cluster. If their hosts share a directory, each deletes its own snapshots.
	Members []joiner.Member
}

// Expired returns the snapshots to delete, the oldest first. It never returns one of another timeline, or the newest one
// from a sound member. Snapshots without a timeline expire too, except those that may be the last of another history.
func (r Retention) Expired(entries []Entry) []Entry {
	own := Position{Timeline: r.Saved.Timeline.ID, Cluster: r.Saved.Timeline.Cluster}
	older := newestFirst(filter.Keep(entries, func(e Entry) bool {
		return e.isOn(own) && e.Revision <= r.Saved.Revision && e.Location != r.Saved.Location
	}))
	all := append([]Entry{r.Saved}, older...)
	lastOnes := heads(filter.Keep(all, Entry.isSound))

	ofKind := filter.Keep(all, r.counts)
	kept := r.newest(ofKind)
	keptOwn := r.newest(filter.Keep(ofKind, func(e Entry) bool { return e.SavedBy == r.Saved.SavedBy }))
	expired := filter.Keep(older, func(e Entry) bool {
		isKept := contains(kept, e) || contains(keptOwn, e) // those of a former member displace none of this one
		isSurplus := r.counts(e) && !isKept && !r.isBeforeFirstAttempt(e, ofKind)
		isNeeded := contains(lastOnes, e) && !r.supersedes(e)
		return (isSurplus || r.outdates(e, kept)) && !isNeeded
	})

	slices.Reverse(expired)
	return expired
}

// counts reports whether a snapshot counts towards Keep.
func (r Retention) counts(e Entry) bool {
	isOfKind := e.Kind == r.Saved.Kind || (e.Kind == "" && r.IsRegular)
	isOtherMember := func(m joiner.Member) bool { return m.ID == e.SavedBy && m.ID != r.Saved.SavedBy }
	return isOfKind && !slices.ContainsFunc(r.Members, isOtherMember)
}

func (r Retention) newest(entries []Entry) []Entry {
	return entries[:min(len(entries), max(r.Keep, 1))]
}

// isRecent reports whether a snapshot is within the week that the frequent snapshots cover, where it may close a gap.
func (r Retention) isRecent(e Entry) bool { return r.Saved.Time.Sub(e.Time) <= snapring.Retention }

// outdates reports whether the snapshot of an event is older than a week, and than all the regular ones that are kept.
func (r Retention) outdates(e Entry, kept []Entry) bool {
	isFull := r.IsRegular && len(kept) >= r.Keep
	return isFull && e.Kind.isOfEvent() && !r.isRecent(e) && e.Time.Before(kept[len(kept)-1].Time)
}

// isBeforeFirstAttempt reports whether a snapshot is the week's first one before an upgrade from its version of etcd.
// Repeated attempts must not displace it, because it has the data that no attempt has touched.
func (r Retention) isBeforeFirstAttempt(e Entry, ofKind []Entry) bool {
	attempts := filter.Keep(ofKind, func(other Entry) bool { return other.Etcd == e.Etcd && r.isRecent(other) })
	return e.Kind == BeforeUpgrade && len(attempts) > 0 && attempts[len(attempts)-1].Location == e.Location
}

func (r Retention) supersedes(e Entry) bool {
	return r.Saved.isSound() && !r.MemberSince.IsZero() && !e.Time.Before(r.MemberSince)
}

// WentBack reports whether a snapshot from a member with a quorum has a lower revision than one that was saved before it on
// the same timeline. The cluster was then set back behind our back, as by etcdutl or by reverting its machines.
func WentBack(saved Entry, before []Entry) bool {
	isAhead := func(e Entry) bool { return e.hasSameTimeline(saved) && e.isSound() && e.Revision > saved.Revision }
	isReliable := saved.Timeline.ID != "" && !saved.NoQuorum && saved.isSound()
	return isReliable && slices.ContainsFunc(before, isAhead)
}

// Thinning says which daily snapshots of each timeline snapshot prune keeps. All of it counts back from the timeline's newest
// snapshot, and periods without a snapshot do not count, so the last snapshots stay if backups have stopped.
type Thinning struct {
	Within time.Duration // all snapshots of this time
	// The last snapshot of each of so many periods, in UTC.
	Days, Weeks, Months int
}

// abandonedAfter is how long a timeline that nothing has replaced must have saved no snapshot to count as dead.
const abandonedAfter = 7 * 24 * time.Hour

// Prunable returns the snapshots to delete: the surplus daily ones, and the frequent ones of dead timelines. It never returns
// one that is unverified, that is the last of a history, or that a restore may choose.
func (t Thinning) Prunable(l Listing, now time.Time) (prunable []Entry) {
	all := newestFirst(filter.Keep(l.Entries, Entry.isVerified))
	sound := filter.Keep(all, Entry.isSound)
	needed := slices.Concat(heads(all), heads(sound), heads(filter.Keep(sound, func(e Entry) bool { return !e.NoQuorum })))
	for _, fork := range l.Forks {
		hasSnapshot := slices.ContainsFunc(all, func(e Entry) bool { return e.Timeline.ID == fork.ID })
		if base, found := baseOf(fork, all); found && !hasSnapshot {
			needed = append(needed, base)
		}
	}

	for rest := all; len(rest) > 0; {
		head := rest[0]
		own := filter.Keep(rest, head.hasSameTimeline)
		prunable = append(prunable, t.surplus(filter.Keep(own, func(e Entry) bool { return !e.IsFrequent() }), now)...)
		if t.isDead(head, l.Entries, now) {
			prunable = append(prunable, filter.Keep(own, Entry.IsFrequent)...)
		}
		rest = filter.Keep(rest, func(e Entry) bool { return !head.hasSameTimeline(e) })
	}

	slices.Reverse(prunable)
	return filter.Keep(prunable, func(e Entry) bool { return !contains(needed, e) })
}

// surplus thins the daily snapshots of one timeline, which must be newest first.
func (t Thinning) surplus(daily []Entry, now time.Time) (surplus []Entry) {
	const day = 24 * time.Hour
	days := periods{limit: t.Days}
	weeks := periods{limit: t.Weeks}
	months := periods{limit: t.Months}
	daily = filter.Keep(daily, func(e Entry) bool { return !e.Time.After(now) }) // one from a wrong clock must not displace others
	for _, e := range daily {
		isKept := daily[0].Time.Sub(e.Time).Abs() < t.Within
		if e.isSound() {
			date := e.Time.UTC().Truncate(day)
			forDay := days.fill(date)
			forWeek := weeks.fill(date.Truncate(7 * day))
			forMonth := months.fill(date.AddDate(0, 0, 1-date.Day()))
			isKept = isKept || forDay || forWeek || forMonth
		}
		if !isKept {
			surplus = append(surplus, e)
		}
	}

	return surplus
}

// periods are the days, the weeks or the months that have their snapshot.
type periods struct {
	limit  int
	filled []time.Time
}

// fill records that the period with this start has a snapshot, and reports whether it needed one.
func (p *periods) fill(start time.Time) bool {
	isNeeded := len(p.filled) < p.limit && !slices.ContainsFunc(p.filled, start.Equal)
	if isNeeded {
		p.filled = append(p.filled, start)
	}
	return isNeeded
}

// isDead reports whether a timeline has ended, and its last moment is older than Within. Unverified snapshots count as signs
// of life, because a newer secret may have signed them.
func (t Thinning) isDead(head Entry, all []Entry, now time.Time) bool {
	var lastSeen time.Time
	for _, e := range filter.Keep(all, head.hasSameTimeline) {
		lastSeen = slices.MaxFunc([]time.Time{lastSeen, e.Time, e.Checkpoints.Last().Time}, time.Time.Compare)
	}
	hasSuccessor := slices.ContainsFunc(filter.Keep(all, Entry.isVerified), func(e Entry) bool {
		hasOutlivedIt := e.Timeline.IsRelated(head.Timeline) && e.Time.Sub(lastSeen) > abandonedAfter
		return e.Timeline.ID != "" && (hasOutlivedIt || Query{}.hasReplaced(e.Timeline, head))
	})
	return hasSuccessor && now.Sub(lastSeen) > t.Within
}

// IsSucceededBy reports whether a sound snapshot continues the history of e, or is of a timeline that has replaced it.
func (e Entry) IsSucceededBy(next Entry) bool {
	continuesIt := next.Revision >= e.Revision && (next.hasSameTimeline(e) || next.Timeline.IsBackedUpBy(e))
	areReliable := e.isVerified() && next.isVerified() && next.isSound()
	return areReliable && (continuesIt || Query{}.hasReplaced(next.Timeline, e))
}
