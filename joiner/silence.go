package joiner

import (
	"context"
	"slices"
	"time"
)

// The cluster keeps the clock of -dead-after, so that not each command starts it anew. A host that
// finds a member silent and behind records its match index under a fresh lease. A match index never
// falls while one leader leads. So if leader and match are still those of the record, the member has
// acknowledged nothing since the lease was granted, not even that grant. silencerecord.go has the
// stored form.

// recheckTime is how long a host watches a member itself, however old its record is. It is longer
// than one probe takes to give up.
const recheckTime = Duration(3 * time.Second)

func (p Policy) recheck() Duration { return min(recheckTime, p.DeadAfter/4) }

// withRecord returns the evidence that a verdict rests on. A record only extends what this host has
// seen itself: no answer, and a log that stood still while those of a quorum grew.
func (h Health) withRecord(p Policy) Health {
	if min(h.Silent, h.Stalled) >= p.recheck() {
		h.Silent, h.Stalled = max(h.Silent, h.Recorded), max(h.Stalled, h.Recorded)
	}
	return h
}

// quietFor returns for how long a member is known to be both silent and stalled.
func (h Health) quietFor(p Policy) Duration {
	h = h.withRecord(p)
	return min(h.Silent, h.Stalled)
}

// untilDead returns how long the evidence must still last.
func (h Health) untilDead(p Policy) Duration {
	own := min(h.Silent, h.Stalled)
	return max(p.recheck()-own, p.DeadAfter-max(own, h.Recorded))
}

// showsLife reports whether this observation has any sign of the member.
func (h Health) showsLife() bool {
	return h.Reached != "" || h.Unclear != "" || h.Following || h.Receiving
}

// isQuiet reports whether a record may speak of a member. An unstarted entry has its own clock
// (neverStarts), and a member that was let go has the time of its intent.
func (c Cluster) isQuiet(m Member) bool {
	letGo := c.Intent.live() && c.Intent.Purpose == ToStop && sameURLs(c.Intent.PeerURLs, m.PeerURLs)
	return m.Started() && !m.Health.showsLife() && !letGo
}

// outdates reports whether this observation contradicts a record, which then never counts again.
func (c Cluster) outdates(f FoundSilence) bool {
	m, listed := c.member(f.Member)
	if !f.Intact || f.Cluster != c.ID || !listed || !c.isQuiet(m) {
		return true
	}
	sameLeader := f.Leader == c.Leader && f.Term == c.Term && f.LeaderStarted == c.LeaderStarted
	return c.ProgressUnknown == "" && (!sameLeader || f.Match != m.Health.Match)
}

// silenceOf returns the record that counts for a member.
func (c Cluster) silenceOf(id ID) (FoundSilence, bool) {
	i := slices.IndexFunc(c.Silences, func(f FoundSilence) bool { return f.Member == id && f.Trusted && !c.outdates(f) })
	if i < 0 || c.ProgressUnknown != "" {
		return FoundSilence{}, false
	}
	return c.Silences[i], true
}

// SilenceUpkeep has the changes that bring the records of a cluster up to date. None of them is a
// step of a plan: if one fails, a later host waits as long as it would without records.
type SilenceUpkeep struct {
	Cluster ID
	Delete  []FoundSilence
	Write   []NewSilence
}

// NewSilence is a record without its lease, the start of the leader and its signatures.
type NewSilence struct {
	Silence
	// Replaces is the revision of a record that this host does not trust, or zero.
	Replaces int64
}

// SilenceUpkeep returns what this observation means for the records of this host's cluster.
func (o Observation) SilenceUpkeep() SilenceUpkeep {
	c, found := o.leaving()
	if !found || c.API != "v3" || c.Denied != nil || c.NoIntent != "" {
		return SilenceUpkeep{}
	}
	u := SilenceUpkeep{Cluster: c.ID}
	kept := map[ID]int64{}
	for _, f := range c.Silences {
		if c.outdates(f) {
			u.Delete = append(u.Delete, f)
		} else {
			kept[f.Member] = f.Revision
		}
	}
	for _, m := range c.Members {
		if _, recorded := c.silenceOf(m.ID); !recorded && c.ProgressUnknown == "" && c.isQuiet(m) {
			u.Write = append(u.Write, NewSilence{Silence{Cluster: c.ID, Member: m.ID, Leader: c.Leader, Term: c.Term, Match: m.Health.Match}, kept[m.ID]})
		}
	}
	return u
}

// SilenceKeeper is a World that can change the records of silence.
type SilenceKeeper interface {
	KeepSilences(ctx context.Context, u SilenceUpkeep)
}

// keepSilences does not come between an observation and the change that rests on it. Only a run that
// watches writes records: the others may not have waited for every answer.
func keepSilences(ctx context.Context, w World, d Decision) {
	keeper, keeps := w.(SilenceKeeper)
	if !keeps || d.Rules == RulesRestore || d.Plan.Step.Changes() {
		return
	}
	u := d.Observation.SilenceUpkeep()
	if d.Plan.Step != StepWatch {
		u.Write = nil
	}
	if len(u.Delete)+len(u.Write) > 0 {
		keeper.KeepSilences(ctx, u)
	}
}

// onlyReading hides that a World is a SilenceKeeper.
type onlyReading struct{ World }
