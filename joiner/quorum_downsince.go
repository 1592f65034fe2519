package joiner

import (
	"context"
	"time"
)

// A down-since record stores in the cluster how long a member has been down, so that each command does not have to
// wait the whole of --dead-after again.
//
// A host that finds a member unreachable and behind records the member's match index (the last log entry that the
// leader knows it to have) in a key with a new lease. The age of the lease then tells the age of the record. A match
// index never decreases under the same leader. So if the leader and the match index still equal those in the record,
// the member has acknowledged nothing since the lease was granted, not even the entry that granted it.
// DownRecord is the stored format.

// recheckTime is how long a host watches a member itself, however old the member's record is. It is longer than the
// timeout of one probe.
const recheckTime = Duration(3 * time.Second)

func (p Policy) recheckDuration() Duration { return min(recheckTime, p.DeadAfter/4) }

// withRecord returns the member's health, with its time as unreachable and its time without progress extended to the
// age of its down-since record. The record only counts once this host has briefly seen both for itself: the member did
// not answer, and its log did not advance while the logs of a quorum grew.
func (h Health) withRecord(p Policy) Health {
	if min(h.Unreachable, h.Stalled) >= p.recheckDuration() {
		h.Unreachable = max(h.Unreachable, h.Recorded)
		h.Stalled = max(h.Stalled, h.Recorded)
	}
	return h
}

// downFor returns how long a member is known to have been both unreachable and without progress.
func (h Health) downFor(p Policy) Duration {
	h = h.withRecord(p)
	return min(h.Unreachable, h.Stalled)
}

// untilDead returns how much longer the member must stay down to count as dead.
func (h Health) untilDead(p Policy) Duration {
	own := min(h.Unreachable, h.Stalled)
	return max(p.recheckDuration()-own, p.DeadAfter-max(own, h.Recorded))
}

// showsLife reports whether this observation has any sign of the member.
func (h Health) showsLife() bool {
	return h.Reached != "" || h.mayHaveAnswered() || h.Following || h.Receiving
}

// mayHaveDownRecord reports whether a down-since record can apply to a member. An unstarted entry has a timer of its
// own (neverStarts), and a member that holds the restart lock is exempt for the TTL of that lock.
func (c Cluster) mayHaveDownRecord(m Member) bool {
	letGo := c.Lock.isInForce() && c.Lock.Purpose == ToStop && sameURLs(c.Lock.PeerURLs, m.PeerURLs)
	return c.mayHavePublished(m) && !m.Health.showsLife() && !letGo
}

// contradictsRecord reports whether this observation contradicts a record, which is then invalid for good.
func (c Cluster) contradictsRecord(f FoundDownRecord) bool {
	m, listed := c.member(f.Member)
	if !f.Intact || f.Cluster != c.ID || !listed || !c.mayHaveDownRecord(m) {
		return true
	}
	sameLeader := f.Leader == c.Leader && f.Term == c.Term && f.LeaderStarted == c.LeaderStarted
	hasChanged := !sameLeader || f.Match != m.Health.Match
	return c.ProgressUnknown == "" && hasChanged
}

// downRecordOf returns the valid down-since record of a member.
func (c Cluster) downRecordOf(id ID) (FoundDownRecord, bool) {
	if c.ProgressUnknown != "" {
		return FoundDownRecord{}, false
	}
	return find(c.DownRecords, func(f FoundDownRecord) bool { return f.Member == id && f.Trusted && !c.contradictsRecord(f) })
}

// DownRecordUpkeep holds the changes that bring the down-since records of a cluster up to date. None of them is a step
// of a plan: if one fails, a later host merely waits as long as it would without records.
type DownRecordUpkeep struct {
	Cluster ID
	Delete  []FoundDownRecord
	Write   []NewDownRecord
}

// NewDownRecord is a down-since record to write. The writer adds the lease, the leader's start time and the
// signatures.
type NewDownRecord struct {
	DownRecord
	// Replaces is the revision of a record that this host does not trust, or zero.
	Replaces int64
}

// DownRecordUpkeep returns the changes to the down-since records of this host's cluster that follow from this
// observation.
func (o Observation) DownRecordUpkeep() DownRecordUpkeep {
	c, found := o.targetCluster()
	if !found || c.API != "v3" || c.Denied != nil || c.NoLock != "" {
		return DownRecordUpkeep{}
	}

	u := DownRecordUpkeep{Cluster: c.ID}
	kept := map[ID]int64{}
	for _, f := range c.DownRecords {
		if c.contradictsRecord(f) {
			u.Delete = append(u.Delete, f)
		} else {
			kept[f.Member] = f.Revision
		}
	}

	for _, m := range c.Members {
		if _, recorded := c.downRecordOf(m.ID); !recorded && c.ProgressUnknown == "" && c.mayHaveDownRecord(m) {
			u.Write = append(u.Write, NewDownRecord{DownRecord{Cluster: c.ID, Member: m.ID, Leader: c.Leader, Term: c.Term, Match: m.Health.Match}, kept[m.ID]})
		}
	}

	return u
}

// DownRecordKeeper is a World that can write and delete down-since records.
type DownRecordKeeper interface {
	KeepDownRecords(ctx context.Context, u DownRecordUpkeep)
}

// updateDownRecords updates the down-since records. It does nothing if the plan is a change, because a change must
// follow its observation without delay. Only a run that is watching a member writes records, because other runs may not
// have waited for the answer of every member.
func updateDownRecords(ctx context.Context, w World, d Decision) {
	keeper, keeps := w.(DownRecordKeeper)
	if !keeps || d.Rules == RulesRestore || d.Plan.Step.Changes() {
		return
	}
	u := d.Observation.DownRecordUpkeep()
	if d.Plan.Step != StepWatch {
		u.Write = nil
	}
	if len(u.Delete)+len(u.Write) > 0 {
		keeper.KeepDownRecords(ctx, u)
	}
}

// readOnlyWorld wraps a World so that it implements neither DownRecordKeeper nor preparer.
type readOnlyWorld struct{ World }
