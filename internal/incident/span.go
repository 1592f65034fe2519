package incident

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Span is what a host has seen of its member between two readings. Hosts store spans and share them
// in the cluster, so this is a stored format, and its text is untrusted.
type Span struct {
	Cluster joiner.ID `json:"cluster"`
	Member  joiner.ID `json:"member"`
	Name    string    `json:"name,omitempty"`
	Period
	// Did marks the moment of a Restart or a Handover by elastic-etcd. Such a span has nothing else.
	Did Cause `json:"did,omitempty"`

	Timeout joiner.Duration `json:"election_timeout,omitempty"`
	// Leader and NextLeader are the last known leaders at both ends of the span.
	Leader     joiner.ID `json:"leader,omitempty"`
	NextLeader joiner.ID `json:"next_leader,omitempty"`
	// Held is the member whose host had the hold at the end.
	Held  joiner.ID   `json:"held,omitempty"`
	Peers []joiner.ID `json:"peers,omitempty"`
	Counts
	Lost []Loss `json:"lost,omitempty"`

	// Hung reports that etcd ran, and did not answer its own host. Stopped: a signal had stopped it.
	Hung    bool `json:"hung,omitempty"`
	Stopped bool `json:"stopped,omitempty"`
	// Open reports that etcd was still hung at the end. A later span with the same beginning replaces this one.
	Open    bool      `json:"open,omitempty"`
	End     *End      `json:"end,omitempty"`
	Started time.Time `json:"started,omitzero"` // if another etcd has begun to answer

	// Left and Joined list the changes of the voters. Only the hosts of a group record them.
	Left   []Member `json:"left,omitempty"`
	Joined []Member `json:"joined,omitempty"`

	// NoSpace lists the members for which that alarm is new.
	NoSpace []joiner.ID `json:"nospace,omitempty"`
	// DiskFull reports that the disk has become too full for another file of etcd's log, or was so when etcd ended.
	DiskFull bool  `json:"disk_full,omitempty"`
	Free     int64 `json:"free,omitempty"` // bytes, with DiskFull

	Journal []Line `json:"journal,omitempty"`
}

// Counts are the differences of counters.
type Counts struct {
	// LeaderChanges counts how often the member found a leader, also the same one again.
	LeaderChanges  int  `json:"leader_changes,omitempty"`
	Leaderless     bool `json:"leaderless,omitempty"` // at the end
	LateHeartbeats int  `json:"late_heartbeats,omitempty"`
	// Unheard is for how long the keepalives of peers did not arrive, summed over the peers. It is exact to
	// about two seconds for each.
	Unheard joiner.Duration `json:"unheard,omitempty"`
	// RoundTrips has the peers to which the round trip was long.
	RoundTrips map[joiner.ID]joiner.Duration `json:"round_trips,omitempty"`
	// Syncs are the slow syncs of the log or of the database, whichever took longer.
	Syncs  Syncs           `json:"syncs,omitzero"`
	Defrag joiner.Duration `json:"defrag,omitempty"`

	// The rest is from the kernel, and counts only what is far above the usual.
	Unanswered int             `json:"unanswered,omitempty"`
	IOWait     joiner.Duration `json:"io_wait,omitempty"`
	Starved    Starvation      `json:"starved,omitzero"`
}

// Syncs are the writes to the disk that took a quarter of a second or more.
type Syncs struct {
	Count   int             `json:"count"`
	Total   joiner.Duration `json:"total"`
	Longest joiner.Duration `json:"longest"`
}

// Starvation is the time for which etcd could have run and did not, by its reasons.
type Starvation struct {
	Queued    joiner.Duration `json:"queued,omitempty"`    // other processes had the processors
	Throttled joiner.Duration `json:"throttled,omitempty"` // by the limit of its cgroup
	Stolen    joiner.Duration `json:"stolen,omitempty"`    // by the hypervisor
	Memory    joiner.Duration `json:"memory,omitempty"`    // the whole host waited for memory
}

func (s Starvation) longest() time.Duration {
	return time.Duration(max(s.Queued, s.Throttled, s.Stolen, s.Memory))
}

// Loss is a connection to a peer that broke.
type Loss struct {
	Peer joiner.ID `json:"peer"`
	Name string    `json:"name,omitempty"`
	// Since is set if an earlier span has reported the loss, and is the beginning of that span.
	Since   time.Time `json:"since,omitzero"`
	Still   bool      `json:"still,omitempty"`   // at the end of the span
	Refused bool      `json:"refused,omitempty"` // then its host refused connections
}

// End is the end of an etcd process.
type End struct {
	// Orderly and Abrupt report whether etcd closed its log. Without either, that is unknown.
	Orderly bool `json:"orderly,omitempty"`
	Abrupt  bool `json:"abrupt,omitempty"`
	// OOMKills counts the victims of the OOM killer in etcd's cgroup, or on the host if that has none.
	OOMKills int  `json:"oom_kills,omitempty"`
	Rebooted bool `json:"rebooted,omitempty"`
}

// Line is the first line of its topic in the journal.
type Line struct {
	Topic Topic `json:"topic"`
	// Time is when its subject began, which is before it was logged.
	Time time.Time       `json:"time"`
	Took joiner.Duration `json:"took,omitempty"`
	Text string          `json:"text"`
}

// Topic is the subject of a line in the journal.
type Topic string

// The topics.
const (
	LoggedSync      Topic = "sync"
	LoggedHeartbeat Topic = "heartbeat"
	LoggedLoss      Topic = "loss"
	LoggedElection  Topic = "election"
	LoggedQuota     Topic = "quota"
	LoggedDiskFull  Topic = "disk-full"
	LoggedOOM       Topic = "oom"
	LoggedSignal    Topic = "signal"  // systemd saw etcd die of one
	LoggedFailure   Topic = "failure" // or end with an error
	LoggedStop      Topic = "stop"
)

// DefaultTimeout is etcd's default of the election timeout.
const DefaultTimeout = time.Second

func (s Span) timeout() time.Duration {
	if s.Timeout <= 0 {
		return DefaultTimeout
	}
	return time.Duration(s.Timeout)
}

// Eventful reports whether the span is worth keeping and sharing.
func (s Span) Eventful() bool {
	network := s.missedLeader() || s.Unheard > 0 || len(s.RoundTrips) > 0 && s.unanswered()
	return s.Grave() || network || len(s.Left)+len(s.Joined) > 0 || s.Defrag > 0 || s.stalls() || s.starves()
}

// Grave reports whether the span should outlast those of a host that is merely slow all day.
func (s Span) Grave() bool {
	process := s.End != nil || !s.Started.IsZero() || s.Hung || s.Did != ""
	full := len(s.NoSpace) > 0 || s.DiskFull
	silence := len(s.Lost) > 0 || 0 < s.Unheard && time.Duration(s.Unheard) < 50*time.Second // not each minute of a long one
	return process || full || silence || s.sawElection() || time.Duration(s.Syncs.Longest) >= longStall
}

// BearsOn reports whether a quiet span is evidence about what another host has reported.
func (s Span) BearsOn(other Span) bool {
	if other.Member == s.Member || other.Did != "" || !s.Touches(other.Period) {
		return false
	}
	feltIt := s.unanswered() || len(s.RoundTrips) > 0
	return other.Grave() || other.sawCut() || other.Eventful() && feltIt
}

// longStall is one that the peers of a member notice: they miss its keepalives, and etcd 3.4 hangs up.
const longStall = 5 * time.Second

// stalls reports whether the disk was slow against the election timeout. A long timeout does not
// make clients more patient, so it counts as two seconds at most.
func (s Span) stalls() bool {
	limit := min(s.timeout(), 2*time.Second)
	return time.Duration(s.Syncs.Longest) >= limit || time.Duration(s.Syncs.Total) >= 5*limit
}

// starves reports whether etcd's own limits or its neighbours kept it from running for long. A busy
// hypervisor steals as much in a minute without harm.
func (s Span) starves() bool {
	return time.Duration(max(s.Starved.Queued, s.Starved.Throttled)) >= longStall
}

// sawElection is false for a follower that has only found its leader again.
func (s Span) sawElection() bool {
	if s.Leader == s.Member {
		return s.LeaderChanges > 0 || s.Leaderless
	}
	return s.LeaderChanges > 0 && s.Leader != 0 && s.NextLeader != s.Leader
}

func (s Span) logged(topic Topic) (Line, bool) {
	i := slices.IndexFunc(s.Journal, func(l Line) bool { return l.Topic == topic })
	if i < 0 {
		return Line{}, false
	}
	return s.Journal[i], true
}

// Shifted returns the span by a clock that is ahead of its host's by d.
func (s Span) Shifted(d time.Duration) Span {
	shift := func(t *time.Time) {
		if !t.IsZero() {
			*t = t.Add(d)
		}
	}
	s.Lost, s.Journal = slices.Clone(s.Lost), slices.Clone(s.Journal)
	shift(&s.From)
	shift(&s.To)
	shift(&s.Started)
	for i := range s.Lost {
		shift(&s.Lost[i].Since)
	}
	for i := range s.Journal {
		shift(&s.Journal[i].Time)
	}
	return s
}
