package joiner

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// verdict is the conclusion about whether a member is alive or dead. See verdictOn.
type verdict int

const (
	undecided  verdict = iota // not yet observed for the whole of --dead-after
	alive                     // answers this host, or is caught up with the leader
	starting                  // unreachable, but another host is about to start it
	dead                      // unreachable and without progress for the whole of --dead-after
	unknowable                // unreachable, and the leader's progress is unknown
)

// verdictOn decides whether a member is alive or dead.
//
// This host's own probes can only prove that a member is alive: if they fail, this host may be the one that is
// partitioned. A member is therefore dead only if the leader's replication progress shows the same. The leader that
// a quorum names is alive, and a member with unclear evidence is never dead.
func verdictOn(p Policy, c Cluster, m Member) verdict {
	h := m.Health.withRecord(p)
	isCaughtUp := c.ProgressUnknown == "" && h.Following
	tooEarlyToTell := h.Silent < p.DeadAfter && !m.neverStarts(p)
	switch {
	case h.Reached != "" || c.Leader == m.ID || isCaughtUp:
		return alive
	case c.isBeingStarted(m, p):
		return starting
	case h.mayHaveAnswered() || tooEarlyToTell:
		return undecided
	case c.ProgressUnknown != "":
		return unknowable
	case h.Stalled < p.DeadAfter:
		return undecided
	}
	return dead
}

// aliveOnlyAsLeader reports whether a member counts as alive only because other members name it as their leader. They
// keep doing so after the leader has died, until the election timeout.
func (c Cluster) aliveOnlyAsLeader(m Member) bool {
	noProgressSeen := c.ProgressUnknown != "" || !m.Health.Following
	return c.Leader == m.ID && m.Health.Reached == "" && noProgressSeen
}

// presumedAlive reports whether a member does not need to be watched.
func presumedAlive(v verdict) bool { return v == alive || v == starting }

func waitForEvidence(c Cluster, m Member) *Plan {
	return wait(NoEvidence,
		fmt.Sprintf("member %s does not answer this host, and only the leader knows whether it is dead: %s", describe(m), c.ProgressUnknown),
		leaderHint)
}

var (
	reachLeaderHint = advise("reach /debug/vars on the leader's client URL (or pass the leader's --listen-client-http-urls in %s)", flagEndpoints)
	leaderHint      = advise("check the network between this host and the leader: this host must %s", reachLeaderHint)
)

func describe(m Member) string {
	if m.Name == "" {
		return fmt.Sprintf("%s %q", m.ID, m.PeerURLs)
	}
	return fmt.Sprintf("%s (%q)", m.ID, m.Name)
}

// evidenceText returns the measurements behind a verdict.
func evidenceText(c Cluster, m Member) string {
	if c.ProgressUnknown != "" {
		return fmt.Sprintf("no answer to this host for %s, and the leader's log cannot be read: %s", m.Health.Silent.Round(), c.ProgressUnknown)
	}
	if m.Health.Unstarted > m.Health.Silent {
		return fmt.Sprintf("it has not started for %s", m.Health.Unstarted.Round())
	}
	if m.Health.Receiving {
		return fmt.Sprintf("no answer to this host for %s, and the leader is sending it a snapshot", m.Health.Silent.Round())
	}
	if m.Health.Recorded > m.Health.Stalled {
		return fmt.Sprintf("no answer to this host for %s, no progress in the leader's log for %s according to the cluster's down-since record (match %d)",
			m.Health.Silent.Round(), m.Health.Recorded.Round(), m.Health.Match)
	}
	return fmt.Sprintf("no answer to this host for %s, no progress in the leader's log for %s (match %d)",
		m.Health.Silent.Round(), m.Health.Stalled.Round(), m.Health.Match)
}

// untilVerdict returns the shortest time after which one of the watched members will count as dead if it stays
// unreachable. It returns zero if no member is being watched.
func (o Observation) untilVerdict(p Policy) Duration {
	var next Duration
	for _, c := range o.Clusters {
		for _, m := range c.Members {
			left := m.Health.untilDead(p)
			isSooner := next == 0 || left < next
			if verdictOn(p, c, m) == undecided && left > 0 && isSooner {
				next = left
			}
		}
	}
	return next
}

// A cloud gives the address of a terminated host to the next one, which may belong to another cluster or run no etcd
// at all. Such a server must not keep the former member alive. Health.Stranger is what this host has found at the
// address. It never makes a member dead by itself, because verdictOn still requires that the leader sees no progress.

// IsDisplaced reports whether an unrelated server has the member's address, and the leader has no sign of the member
// either.
func (h Health) IsDisplaced() bool { return h.Stranger != "" && !h.Following && !h.Receiving }

// mayHaveAnswered reports whether an answer that was not understood may have come from the member.
func (h Health) mayHaveAnswered() bool { return h.Unclear != "" && !h.IsDisplaced() }

// hasReusedAddressesOf reports whether the configured addresses lead to c only because its hosts have received
// addresses of members of another cluster, which still answers at more of the configured addresses than c does.
func (c Cluster) hasReusedAddressesOf(other Cluster) bool {
	reusing := except(c.Members, func(m Member) bool { return !overlap(m.PeerURLs, other.Reused) })
	return other.isCertain() && other.NamedAt > c.NamedAt && len(reusing) >= max(c.NamedAt, 1)
}

func (c Cluster) withReusedURLs(urls []string) []string {
	for _, m := range c.Members {
		if m.Health.IsDisplaced() && !overlap(m.PeerURLs, urls) {
			urls = slices.Concat(urls, m.PeerURLs)
		}
	}
	return urls
}

// maxObservationGap is the longest gap between two observations over which durations keep accumulating. During a longer
// gap, a member may have answered unnoticed.
const maxObservationGap = 15 * time.Second

// Ledger turns a series of observations into durations: how long each member has been unreachable, and how long it
// has made no progress. The zero value is ready for use. A Ledger serves one Run and one cluster at a time.
type Ledger struct {
	last       time.Time
	reportedBy progressSource
	timers     map[ID]memberTimers
	reused     []string // see Cluster.Reused
}

// progressSource identifies who reports the replication progress. A new leader or term restarts the measurement.
type progressSource struct {
	cluster, leader ID
	term            uint64
}

type memberTimers struct {
	unreachableSince time.Time // zero if the member is not unreachable
	stalledSince     time.Time // zero if its progress is unknown
	unstartedSince   time.Time // for an entry that has not started
	lastSignOfLife   time.Time // the last sign of life
	match            uint64
	wasCaughtUp      bool // it was caught up at the last observation, and may have been until the next one
}

// Times says when the facts of an observation were learned. A missing time means Now.
type Times struct {
	Now     time.Time        // the end of the observation
	Asked   map[ID]time.Time // when the addresses of a member were probed
	Matched map[ID]time.Time // when the leader first reported the current Match of a member
	Read    time.Time        // when the leader last reported the progress
	Aged    time.Time        // when the ages of the down-since records were read
}

func (at Times) progressReadAt() time.Time {
	if at.Read.IsZero() {
		return at.Now
	}
	return at.Read
}

// timeOf returns the time for one member. If there is none, it returns the parameter missing.
func timeOf(times map[ID]time.Time, id ID, missing time.Time) time.Time {
	if t, known := times[id]; known {
		return t
	}
	return missing
}

// Note adds an observation to the ledger, and sets how long each member has been unreachable (Silent), without progress
// (Stalled) and not started (Unstarted). The caller sets what it has just observed: Reached, Unclear, Stranger, Match,
// Following and Receiving. A member counts as stalled only while the logs of a quorum grow.
func (l *Ledger) Note(at Times, c *Cluster) {
	now := at.Now
	src := progressSource{c.ID, c.Leader, c.Term}
	if src.cluster != l.reportedBy.cluster || now.Sub(l.last) > maxObservationGap {
		l.timers = nil
	}
	if src.cluster != l.reportedBy.cluster {
		l.reused = nil
	}
	l.reused = c.withReusedURLs(l.reused)
	c.Reused = l.reused
	counts := c.ProgressUnknown == "" && src == l.reportedBy && l.quorumAdvanced(*c)
	next := make(map[ID]memberTimers, len(c.Members))
	for i := range c.Members {
		m := &c.Members[i]
		t, known := l.timers[m.ID]
		// For a member that is being started, the time as unreachable begins when its host releases the membership
		// lock.
		t = t.advance(at, *m, known && counts, !m.Started() && c.Intent.isInForce() && sameURLs(c.Intent.PeerURLs, m.PeerURLs))
		next[m.ID] = t
		m.Health.Silent, m.Health.Stalled, m.Health.Unstarted = since(now, t.unreachableSince), 0, since(now, t.unstartedSince)
		if t.stalledSince.Equal(l.timers[m.ID].stalledSince) { // it takes at least two observations to show that a log does not advance
			m.Health.Stalled = since(at.progressReadAt(), t.stalledSince)
		}
		m.Health.Recorded = t.downRecordAge(at, c, m.ID)
	}
	l.last, l.reportedBy, l.timers = now, src, next
}

func (t memberTimers) advance(at Times, m Member, counts, starting bool) memberTimers {
	now := at.Now
	switch {
	case starting:
		t.unreachableSince = now
	case m.Health.Reached != "" || m.Health.mayHaveAnswered():
		t.unreachableSince = time.Time{}
	case t.unreachableSince.IsZero():
		t.unreachableSince = timeOf(at.Asked, m.ID, now)
	}
	switch {
	case m.Health.Following || m.Health.Receiving:
		t.stalledSince = at.progressReadAt()
	case !counts || t.wasCaughtUp || t.match != m.Health.Match:
		t.stalledSince = timeOf(at.Matched, m.ID, at.progressReadAt())
	}
	h := m.Health
	if m.Started() || h.Reached != "" || h.mayHaveAnswered() || h.Receiving || t.match != h.Match || t.unstartedSince.IsZero() {
		t.unstartedSince = now
	}
	if h.showsLife() {
		t.lastSignOfLife = now
	}
	t.match, t.wasCaughtUp = h.Match, h.Following || h.Receiving
	return t
}

// downRecordAge returns the age of a member's down-since record at the time when the leader last reported the match
// index. It returns zero if this run has seen a sign of life since the record was written. Such a record is obsolete,
// but may still exist, because this host may lack the permission to delete it.
func (t memberTimers) downRecordAge(at Times, c *Cluster, id ID) Duration {
	f, found := c.downRecordOf(id)
	start := cmp.Or(at.Aged, at.Now).Add(-time.Duration(f.Age))
	if !found || start.Before(t.lastSignOfLife) {
		return 0
	}
	return max(since(at.progressReadAt(), start), 0)
}

// quorumAdvanced reports whether the logs of a quorum of voters have grown since the last
// observation.
func (l *Ledger) quorumAdvanced(c Cluster) bool {
	moved := count(c.Members, func(m Member) bool {
		t, known := l.timers[m.ID]
		return known && !m.Learner && m.Health.Match > t.match
	})
	return moved >= quorum(c.voterCount())
}

func since(now, start time.Time) Duration {
	if start.IsZero() {
		return 0
	}
	return Duration(now.Sub(start))
}

// A down-since record stores in the cluster how long a member has been down, so that each command does not have to
// wait the whole of --dead-after again.
//
// A host that finds a member unreachable and behind records the member's match index (the last log entry that the
// leader knows it to have) in a key with a new lease. The age of the lease then tells the age of the record. A match
// index never decreases under the same leader. So if the leader and the match index still equal those in the record,
// the member has acknowledged nothing since the lease was granted, not even the entry that granted it.
// Silence is the stored format.

// recheckTime is how long a host watches a member itself, however old the member's record is. It is longer than the
// timeout of one probe.
const recheckTime = Duration(3 * time.Second)

func (p Policy) recheckDuration() Duration { return min(recheckTime, p.DeadAfter/4) }

// withRecord returns the member's health, with its time as unreachable and its time without progress extended to the
// age of its down-since record. The record only counts once this host has briefly seen both for itself: the member did
// not answer, and its log did not advance while the logs of a quorum grew.
func (h Health) withRecord(p Policy) Health {
	if min(h.Silent, h.Stalled) >= p.recheckDuration() {
		h.Silent, h.Stalled = max(h.Silent, h.Recorded), max(h.Stalled, h.Recorded)
	}
	return h
}

// downFor returns how long a member is known to have been both unreachable and without progress.
func (h Health) downFor(p Policy) Duration {
	h = h.withRecord(p)
	return min(h.Silent, h.Stalled)
}

// untilDead returns how much longer the member must stay down to count as dead.
func (h Health) untilDead(p Policy) Duration {
	own := min(h.Silent, h.Stalled)
	return max(p.recheckDuration()-own, p.DeadAfter-max(own, h.Recorded))
}

// showsLife reports whether this observation has any sign of the member.
func (h Health) showsLife() bool {
	return h.Reached != "" || h.mayHaveAnswered() || h.Following || h.Receiving
}

// mayHaveDownRecord reports whether a down-since record can apply to a member. An unstarted entry has a timer of its
// own (neverStarts), and a member that holds the restart lock is exempt for the TTL of that lock.
func (c Cluster) mayHaveDownRecord(m Member) bool {
	letGo := c.Intent.isInForce() && c.Intent.Purpose == ToStop && sameURLs(c.Intent.PeerURLs, m.PeerURLs)
	return m.Started() && !m.Health.showsLife() && !letGo
}

// contradictsRecord reports whether this observation contradicts a record, which is then invalid for good.
func (c Cluster) contradictsRecord(f FoundSilence) bool {
	m, listed := c.member(f.Member)
	if !f.Intact || f.Cluster != c.ID || !listed || !c.mayHaveDownRecord(m) {
		return true
	}
	sameLeader := f.Leader == c.Leader && f.Term == c.Term && f.LeaderStarted == c.LeaderStarted
	hasChanged := !sameLeader || f.Match != m.Health.Match
	return c.ProgressUnknown == "" && hasChanged
}

// downRecordOf returns the valid down-since record of a member.
func (c Cluster) downRecordOf(id ID) (FoundSilence, bool) {
	if c.ProgressUnknown != "" {
		return FoundSilence{}, false
	}
	return find(c.Silences, func(f FoundSilence) bool { return f.Member == id && f.Trusted && !c.contradictsRecord(f) })
}

// SilenceUpkeep holds the changes that bring the down-since records of a cluster up to date. None of them is a step
// of a plan: if one fails, a later host merely waits as long as it would without records.
type SilenceUpkeep struct {
	Cluster ID
	Delete  []FoundSilence
	Write   []NewSilence
}

// NewSilence is a down-since record to write. The writer adds the lease, the leader's start time and the
// signatures.
type NewSilence struct {
	Silence
	// Replaces is the revision of a record that this host does not trust, or zero.
	Replaces int64
}

// SilenceUpkeep returns the changes to the down-since records of this host's cluster that follow from this
// observation.
func (o Observation) SilenceUpkeep() SilenceUpkeep {
	c, found := o.targetCluster()
	if !found || c.API != "v3" || c.Denied != nil || c.NoIntent != "" {
		return SilenceUpkeep{}
	}
	u := SilenceUpkeep{Cluster: c.ID}
	kept := map[ID]int64{}
	for _, f := range c.Silences {
		if c.contradictsRecord(f) {
			u.Delete = append(u.Delete, f)
		} else {
			kept[f.Member] = f.Revision
		}
	}
	for _, m := range c.Members {
		if _, recorded := c.downRecordOf(m.ID); !recorded && c.ProgressUnknown == "" && c.mayHaveDownRecord(m) {
			u.Write = append(u.Write, NewSilence{Silence{Cluster: c.ID, Member: m.ID, Leader: c.Leader, Term: c.Term, Match: m.Health.Match}, kept[m.ID]})
		}
	}
	return u
}

// SilenceKeeper is a World that can write and delete down-since records.
type SilenceKeeper interface {
	KeepSilences(ctx context.Context, u SilenceUpkeep)
}

// updateDownRecords updates the down-since records. It does nothing if the plan is a change, because a change must
// follow its observation without delay. Only a run that is watching a member writes records, because other runs may not
// have waited for the answer of every member.
func updateDownRecords(ctx context.Context, w World, d Decision) {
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

// readOnlyWorld wraps a World so that it does not implement SilenceKeeper.
type readOnlyWorld struct{ World }

// The down-since records are in the key range from SilenceKeys to SilenceKeysEnd. Older releases of elastic-etcd do
// not read that range.
const (
	SilenceKeys    = "_elastic-etcd/silent/"
	SilenceKeysEnd = "_elastic-etcd/silent0"
)

// SilenceTime is the TTL of a down-since record, so that a record which no host deletes expires.
const SilenceTime = 24 * time.Hour

// Silence is a down-since record: it states that a member was unreachable and behind the leader's log. It is a
// stored format, which docs/trust.md specifies.
type Silence struct {
	Cluster ID     `json:"cluster"`
	Member  ID     `json:"member"`
	Leader  ID     `json:"leader"`
	Term    uint64 `json:"term"`
	// LeaderStarted is when the leader's process started, in milliseconds since 1970, or zero if the leader does
	// not report that. It is needed because a cluster that etcdutl has restored may repeat all IDs, the term and
	// the match index.
	LeaderStarted int64  `json:"leader_started"`
	Match         uint64 `json:"match"`
	// Lease ties the record to its age. Otherwise it could be attached to an older lease, and would look older.
	Lease      int64    `json:"lease,string"`
	Signatures []string `json:"signatures,omitempty"`
}

// Key returns the key of the record. There is one for each member.
func (s Silence) Key() string { return SilenceKeys + s.Member.String() }

func (s Silence) signature(key []byte) string {
	mac := hmac.New(sha256.New, key)
	mac.Write(fmt.Appendf(nil, "%s %s %s %d %d %d %d", s.Cluster, s.Member, s.Leader, s.Term, s.LeaderStarted, s.Match, s.Lease))
	return hex.EncodeToString(mac.Sum(nil))
}

// SilenceTrust says which down-since records are trusted. A forged record could cause the removal of a member that
// is only rebooting.
type SilenceTrust struct {
	// Keys has one key for each secret of this host. A record is signed with all of them, and one valid signature
	// is enough, so hosts agree at every stage of a secret rotation.
	Keys [][]byte
	// Unsigned accepts every record, even without a signature.
	Unsigned bool
}

// Value returns the signed record as it is stored.
func (t SilenceTrust) Value(s Silence) []byte {
	s.Signatures = nil
	for _, key := range t.Keys {
		s.Signatures = append(s.Signatures, s.signature(key))
	}
	value, _ := json.Marshal(s) // cannot fail: it has only strings and numbers
	return value
}

func (t SilenceTrust) trusts(s Silence) bool {
	return t.Unsigned || slices.ContainsFunc(t.Keys, func(key []byte) bool { return hasSignature(s.Signatures, s.signature(key)) })
}

func hasSignature(signatures []string, want string) bool {
	return slices.ContainsFunc(signatures, func(got string) bool { return hmac.Equal([]byte(got), []byte(want)) })
}

// StoredSilence is a key below SilenceKeys, as etcd reports it. Any client may have written it.
type StoredSilence struct {
	Key             string
	Value           []byte
	Revision, Lease int64
	// Granted and Left are the TTL and the remaining time of the lease, in seconds. etcd rounds Left down.
	Granted, Left int64
}

// FoundSilence is a StoredSilence after it has been parsed and checked.
type FoundSilence struct {
	Silence  `json:"record"`
	StoredAt string `json:"key"`
	Revision int64  `json:"revision"`
	// Intact reports that the record is stored under the key of the member that it names, and is attached to the lease
	// that it names.
	Intact  bool `json:"intact,omitempty"`
	Trusted bool `json:"trusted,omitempty"`
	// Age is a lower bound, because a new leader resets all leases to their full TTL.
	Age Duration `json:"age,omitempty"`
}

// Read checks a stored record.
func (t SilenceTrust) Read(stored StoredSilence) FoundSilence {
	const seconds = int64(SilenceTime / time.Second)
	f := FoundSilence{StoredAt: stored.Key, Revision: stored.Revision}
	var s Silence
	if json.Unmarshal(stored.Value, &s) != nil || s.Key() != stored.Key || s.Lease != stored.Lease || stored.Granted != seconds || stored.Left < 0 {
		return f
	}
	f.Intact, f.Trusted = true, t.trusts(s)
	f.Age = Duration(time.Duration(max(seconds-stored.Left-1, 0)) * time.Second)
	f.Silence = s
	f.Signatures = nil // observations go into bug reports
	return f
}
