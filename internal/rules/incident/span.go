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
	Peers []joiner.ID `json:"peers,omitempty"` // those that were connected at the beginning
	// Voters are those at the end. Spans of the first releases lack them, and are Leaderless only once in a row.
	Voters []joiner.ID `json:"voters,omitempty"`
	Counts
	Lost []Loss `json:"lost,omitempty"`

	// Hung reports that etcd ran, and did not answer its own host. Stopped: a signal had stopped it.
	Hung    bool `json:"hung,omitempty"`
	Stopped bool `json:"stopped,omitempty"`
	// Failure says why etcd did not answer, unless the request timed out.
	Failure string `json:"failure,omitempty"`
	// Closed reaches from the first to the last sample that found the client port refusing or silent.
	Closed Period `json:"closed,omitzero"`
	// Open reports that etcd was still hung at the end. A later span with the same beginning replaces this one.
	Open    bool      `json:"open,omitempty"`
	End     *End      `json:"end,omitempty"`
	Started time.Time `json:"started,omitzero"` // of an etcd that is new, or answers for the first time

	// Left and Joined list the changes of the voters. Only the hosts of a group record them.
	Left   []Member `json:"left,omitempty"`
	Joined []Member `json:"joined,omitempty"`

	// NoSpace lists the members for which that alarm is new.
	NoSpace []joiner.ID `json:"nospace,omitempty"`
	// Disarmed reports that the last of these alarms is gone.
	Disarmed bool `json:"disarmed,omitempty"`
	// DiskFull reports that the disk has become too full for another file of etcd's log, or was so when etcd ended.
	DiskFull bool  `json:"disk_full,omitempty"`
	Free     int64 `json:"free,omitempty"` // bytes, with DiskFull

	// Journal has the first line of each topic in etcd's log, and Events all lines that begin or end a downtime.
	Journal []Line `json:"journal,omitempty"`
	Events  []Line `json:"events,omitempty"`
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
	// Syncs are the slow writes or syncs of the write-ahead log, or commits of the database, whichever took longest.
	Syncs  Syncs           `json:"syncs,omitzero"`
	Defrag joiner.Duration `json:"defrag,omitempty"`
	// SlowApplies counts the requests that took over 100 ms, and Failed the writes that timed out or were dropped.
	SlowApplies int `json:"slow_applies,omitempty"`
	Failed      int `json:"failed,omitempty"`

	// The rest counts only what is far above the usual on that host.
	Requests   int             `json:"requests,omitempty"` // of clients
	Traffic    int64           `json:"traffic,omitempty"`  // bytes to and from clients
	Unanswered int             `json:"unanswered,omitempty"`
	IOWait     joiner.Duration `json:"io_wait,omitempty"`
	Starved    Starvation      `json:"starved,omitzero"`
	// NoPressure reports that the kernel lacks /proc/pressure, so that waits for I/O and memory may be missing.
	NoPressure bool `json:"no_pressure,omitempty"`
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
	// Within bounds the time of the exit, if the bounds are narrower than the span.
	Within Period `json:"within,omitzero"`
}

// Line is a line of etcd's log.
type Line struct {
	Topic Topic `json:"topic"`
	// Time is when its subject began, which is before it was logged.
	Time time.Time       `json:"time"`
	Took joiner.Duration `json:"took,omitempty"`
	Text string          `json:"text,omitempty"`
}

func (l Line) period() Period { return Period{l.Time, l.Time.Add(time.Duration(l.Took))} }

// Topic is the subject of a line in the journal.
type Topic string

// The topics.
const (
	LoggedSync      Topic = "sync"
	LoggedHeartbeat Topic = "heartbeat"
	LoggedApply     Topic = "apply" // of a write that took long
	LoggedNoLeader  Topic = "no-leader"
	LoggedLeader    Topic = "leader"
	LoggedPeer      Topic = "peer" // a connection came or went, so etcd ran
	LoggedAlarm     Topic = "alarm"
	LoggedDisarm    Topic = "disarm"
	LoggedElection  Topic = "election"
	LoggedQuota     Topic = "quota"
	LoggedDiskFull  Topic = "disk-full"
	LoggedOOM       Topic = "oom"
	LoggedSignal    Topic = "signal"  // systemd saw etcd die of one
	LoggedFailure   Topic = "failure" // or end with an error
	LoggedStop      Topic = "stop"
)

// IsExit reports whether a line with this topic says how etcd exited.
func (t Topic) IsExit() bool {
	return t == LoggedOOM || t == LoggedSignal || t == LoggedFailure || t == LoggedStop
}

// Shifted returns the span by a clock that is ahead of its host's by d.
func (s Span) Shifted(d time.Duration) Span {
	shift := func(t *time.Time) {
		if !t.IsZero() {
			*t = t.Add(d)
		}
	}
	s.Lost, s.Journal, s.Events = slices.Clone(s.Lost), slices.Clone(s.Journal), slices.Clone(s.Events)
	if s.End != nil {
		s.End = new(*s.End)
		shift(&s.End.Within.From)
		shift(&s.End.Within.To)
	}
	shift(&s.From)
	shift(&s.To)
	shift(&s.Started)
	shift(&s.Closed.From)
	shift(&s.Closed.To)
	for i := range s.Lost {
		shift(&s.Lost[i].Since)
	}
	for _, lines := range [][]Line{s.Journal, s.Events} {
		for i := range lines {
			shift(&lines[i].Time)
		}
	}
	return s
}
