package maintain

import (
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// The timers free a database that old revisions fill. A host knows only its own disk, so it writes only there: it saves a
// snapshot before it compacts, and it defragments only its own member. No lock can be stored during the alarm, so the hosts
// take turns in an order that each can work out by itself.

// These are percentages of the quota.
const (
	// earlyPercent leaves the rest for the writes until the next run has saved its snapshot.
	earlyPercent = 70
	// gainPercent is what a compaction before the alarm has to free to be worth a snapshot.
	gainPercent = 20
	// notablePercent is the change after which the database is read again, and the least that a compaction during the alarm
	// has to free, unless that is just what is missing.
	notablePercent = 5
	// nearlyFullPercent is where a large write can raise the alarm.
	nearlyFullPercent = 80
)

const (
	// followerDelay lets the leader's host compact first, so that usually only one host saves a snapshot.
	followerDelay = time.Minute
	// turnTime is how long a host waits for each full member before its own, whose host may lack a timer, or room.
	turnTime = 2 * time.Minute
	// overtakingPause separates two hosts that have both waited out their time, and then see a defragmentation end. The later
	// one has more full members before it, so it waits longer, and sees the other begin.
	overtakingPause = 5 * time.Second
	// retryPause follows a failed snapshot or defragmentation, each of which may have filled a disk for a moment.
	retryPause = 10 * time.Minute
)

// spaceStep is what a host does next about a database that is full, or nearly so.
type spaceStep int

const (
	leaveAsItIs spaceStep = iota
	compactHistory
	awaitCompaction // by another host
	awaitDeletion   // of the compacted rows, by this host's etcd
	awaitTurn
	defragmentOwn
	clearTheAlarm
)

// spaceFacts is the input of that decision.
type spaceFacts struct {
	fill
	status joiner.Status // with all quotas
	record statedir.SpaceRecord
	now    time.Time

	// usage is only valid if mayBeFreed is set.
	usage      usage
	mayBeFreed bool
	isDeleting bool

	keepsHistory bool // the operator wants no compaction
	mayCompact   bool // this host has a place for its snapshot, and its member's data is not in doubt
	hasRoom      bool // for a defragmentation

	// calmSince is since when all other running voters have answered a linearizable read, or zero if one does not.
	calmSince time.Time
}

func (f spaceFacts) next() spaceStep {
	needsCompaction := f.mayBeFreed && f.needsCompaction(f.usage)
	compacts := needsCompaction && f.mayCompact && !f.keepsHistory && !isRecent(f.record.FailedCompaction, f.now)
	isLeader := f.status.Self == f.status.Cluster.Leader
	defragmentationHelps := f.mayBeFreed && f.canBeFreedWithHistory(f.usage) && needsDefragmentation(f.status.Own())
	defragments := defragmentationHelps && f.hasRoom && !isRecent(f.record.FailedDefragmentation, f.now)

	switch {
	case compacts && (isLeader || f.since(f.record.Due) >= followerDelay):
		return compactHistory
	case !f.hasAlarm:
		return leaveAsItIs
	case compacts:
		return awaitCompaction
	case defragmentationHelps && f.isDeleting:
		return awaitDeletion
	case defragments && f.isOwnTurn():
		return defragmentOwn
	case defragments:
		return awaitTurn
	case mayClearAlarm(f.status):
		return clearTheAlarm
	case needsCompaction && !f.keepsHistory:
		return awaitCompaction
	}
	return leaveAsItIs
}

// since returns 0 for the zero time. A clock that was set back must not stop the wait from ending.
func (f spaceFacts) since(t time.Time) time.Duration { return f.now.Sub(cmp.Or(t, f.now)).Abs() }

func isRecent(failure statedir.Failure, now time.Time) bool {
	return now.Sub(failure.Time).Abs() < retryPause
}

// isOwnTurn reports whether this host may begin its defragmentation.
func (f spaceFacts) isOwnTurn() bool {
	overtaken := time.Duration(len(membersBefore(f.status)))
	return !f.calmSince.IsZero() && f.since(f.record.Ready) >= overtaken*turnTime && f.since(f.calmSince) >= overtaken*overtakingPause
}

// fill is the state of this host's database.
type fill struct {
	hasAlarm           bool
	size, inUse, quota int64 // bytes
}

// fillOf returns whether this host may have to free the database. quota is for an etcd that reports none.
func fillOf(s joiner.Status, quota int64, retention confload.Retention) (f fill, isDue bool) {
	own, alarms := s.Own(), s.Alarms()
	f = fill{slices.Equal(alarms, []string{joiner.AlarmNoSpace}), own.Details.DBSize, own.Details.DBInUse, cmp.Or(own.Details.DBQuota, quota)}
	switch {
	case own.Learner || f.inUse == 0 || f.quota <= 0:
		return f, false
	case len(alarms) > 0:
		return f, f.hasAlarm
	}
	return f, retention == confload.DefaultRetention && f.inUse >= f.share(earlyPercent)
}

func (f fill) share(percent int64) int64 { return f.quota / 100 * percent }

// isDescribedBy reports whether an earlier measurement still holds. During the alarm, only a deletion raises the revision.
func (f fill) isDescribedBy(m statedir.LiveKeys, revision int64) bool {
	if f.hasAlarm {
		return m.Revision == revision
	}
	return m.Revision != 0 && max(f.inUse-m.InUse, m.InUse-f.inUse) < f.share(notablePercent)
}

// sizeWith predicts the size of the database once only these bytes of its rows are left.
func (f fill) sizeWith(u usage, rows int64) int64 {
	size := u.inPages(rows, f.inUse)
	if !f.hasAlarm {
		return size
	}
	// A compaction can leave most pages half empty. A defragmentation fills them again, at best to 90 %.
	return min(size, rows*fullPercent/nearlyFullPercent)
}

// canBeFreed is false if the current keys fill the database. What to do then is the operator's choice.
func (f fill) canBeFreed(sizeAfterwards int64) bool {
	if f.hasAlarm {
		return sizeAfterwards < f.share(fullPercent)
	}
	return f.inUse-sizeAfterwards >= f.share(gainPercent)
}

// needsCompaction is for a database that canBeFreed. It is false if a defragmentation alone does about as well.
func (f fill) needsCompaction(u usage) bool {
	return u.inPages(u.old, f.inUse) >= f.share(notablePercent) || !f.canBeFreedWithHistory(u)
}

func (f fill) canBeFreedWithHistory(u usage) bool {
	return f.hasAlarm && f.canBeFreed(f.sizeWith(u, u.current+u.old))
}

// needsDefragmentation reports whether a voter's file keeps the alarm on, or would soon raise it again. etcd compares the
// quota with the size of the file, however little of that is in use.
func needsDefragmentation(m joiner.Member) bool {
	d := m.Details
	percent, _ := d.QuotaPercent()
	isMostlyUnused := d.DBSize-d.DBInUse >= d.DBQuota/100*gainPercent
	return !m.Learner && (percent >= fullPercent || (percent >= nearlyFullPercent && isMostlyUnused))
}

// membersBefore returns the members that are defragmented before this host's. That is in the order of their IDs, and the
// leader last, so that the leadership moves only once.
func membersBefore(s joiner.Status) []joiner.Member {
	return filter.Keep(s.Cluster.Members, func(m joiner.Member) bool {
		isBefore := m.ID != s.Self && m.ID != s.Cluster.Leader && (m.ID < s.Self || s.Self == s.Cluster.Leader)
		return isBefore && needsDefragmentation(m)
	})
}

// otherRunningVoters includes a member that answers no client, because one that is being defragmented keeps replicating.
func otherRunningVoters(s joiner.Status, except joiner.ID) []joiner.Member {
	return filter.Keep(s.Cluster.Members, func(m joiner.Member) bool {
		return m.ID != except && !m.Learner && (s.IsHealthy(m) || m.Health.Reached != "")
	})
}

// mayClearAlarm reports whether all running members are known to be below fullPercent.
func mayClearAlarm(s joiner.Status) bool {
	isUnknown := func(m joiner.Member) bool { return !hasAnswered(m) }
	return len(fullMembers(s.Cluster)) == 0 && !slices.ContainsFunc(otherRunningVoters(s, 0), isUnknown)
}
