package incident

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Span is what a host observed about its member during one sampling interval, which is the time between two samples.
// Hosts store spans on disk and upload them to etcd. So the JSON keys must not change, and the strings are untrusted.
type Span struct {
	Cluster joiner.ID `json:"cluster"`
	Member  joiner.ID `json:"member"`
	Name    string    `json:"name,omitempty"`
	Period
	// Action is set if the span is an annotation, which records the moment of a Restart or a Handover by elastic-etcd.
	// An annotation has none of the fields below.
	Action Cause `json:"did,omitempty"`

	Timeout joiner.Duration `json:"election_timeout,omitempty"`
	// Leader and NextLeader are the last known leaders at the start and at the end of the span.
	Leader     joiner.ID `json:"leader,omitempty"`
	NextLeader joiner.ID `json:"next_leader,omitempty"`
	// LockHolder is the member whose host held the restart lock at the end of the span.
	LockHolder joiner.ID   `json:"held,omitempty"`
	Peers      []joiner.ID `json:"peers,omitempty"` // the peers that were connected at the start
	// Voters are the voters at the end of the span. A stored span may lack them, and then has
	// Leaderless only in the first of several consecutive spans.
	Voters []joiner.ID `json:"voters,omitempty"`
	Counts
	Lost []Disconnect `json:"lost,omitempty"`

	// Hung reports that etcd was running, but did not answer its own host. Stopped reports that a signal had stopped
	// the process.
	Hung    bool `json:"hung,omitempty"`
	Stopped bool `json:"stopped,omitempty"`
	// Failure says why etcd did not answer, unless the request timed out.
	Failure string `json:"failure,omitempty"`
	// Closed extends from the first to the last sample at which the client port refused the connection or timed out.
	Closed Period `json:"closed,omitzero"`
	// StillHung reports that etcd was still hung at the end. A later span with the same start time replaces this one.
	StillHung bool      `json:"open,omitempty"`
	Exit      *Exit     `json:"end,omitempty"`
	Started   time.Time `json:"started,omitzero"` // etcd's start time, if it has restarted or answers for the first time
	// NewVersion is the version with which etcd has started, if it ran another one at the previous sample.
	NewVersion string `json:"new_version,omitempty"`

	// Left and Joined list the changes of the voters. Only the hosts of a group (setup --group) record them.
	Left   []Member `json:"left,omitempty"`
	Joined []Member `json:"joined,omitempty"`

	// NoSpace lists the members for which a NOSPACE alarm was raised during the span.
	NoSpace []joiner.ID `json:"nospace,omitempty"`
	// Disarmed reports that the last NOSPACE alarm was cleared.
	Disarmed bool `json:"disarmed,omitempty"`
	// DiskFull reports that the disk became too full for another WAL file, or was that full when etcd exited.
	DiskFull bool  `json:"disk_full,omitempty"`
	Free     int64 `json:"free,omitempty"` // in bytes; set only with DiskFull

	// Journal has the first line on each topic in etcd's log. Events has all lines that mark the start or the end of a
	// downtime.
	Journal []Line `json:"journal,omitempty"`
	Events  []Line `json:"events,omitempty"`
}

// Counts says how much the counters of etcd and of the kernel increased during a span.
type Counts struct {
	// LeaderChanges counts how often the member found a leader, even if it was the same one as before.
	LeaderChanges  int  `json:"leader_changes,omitempty"`
	Leaderless     bool `json:"leaderless,omitempty"` // at the end of the span
	LateHeartbeats int  `json:"late_heartbeats,omitempty"`
	// MissedKeepalives is for how long no keepalives arrived, summed over all peers. It is accurate to about two
	// seconds per peer.
	MissedKeepalives joiner.Duration `json:"unheard,omitempty"`
	// RoundTrips has the peers whose round-trip time was unusually long.
	RoundTrips map[joiner.ID]joiner.Duration `json:"round_trips,omitempty"`
	// Syncs describes the slow WAL writes, WAL fsyncs or database commits, whichever kind took the most time.
	Syncs  Syncs           `json:"syncs,omitzero"`
	Defrag joiner.Duration `json:"defrag,omitempty"`
	// SlowApplies counts the requests that took over 100 ms, and Failed counts the writes that timed out or were
	// dropped.
	SlowApplies int `json:"slow_applies,omitempty"`
	Failed      int `json:"failed,omitempty"`

	// Most of the following fields count only the part that is far above this host's baseline.
	Requests   int             `json:"requests,omitempty"`   // client requests
	Traffic    int64           `json:"traffic,omitempty"`    // bytes to and from clients
	Unanswered int             `json:"unanswered,omitempty"` // packets that were not acknowledged in time
	IOWait     joiner.Duration `json:"io_wait,omitempty"`
	Starved    Starvation      `json:"starved,omitzero"`
	// NoPressure reports that the kernel has no /proc/pressure, so that waits for I/O and memory may be missing.
	NoPressure bool `json:"no_pressure,omitempty"`
}

// Syncs summarizes the disk operations that took a quarter of a second or more.
type Syncs struct {
	Count   int             `json:"count"`
	Total   joiner.Duration `json:"total"`
	Longest joiner.Duration `json:"longest"`
}

// Starvation is the time for which etcd was ready to run but could not, broken down by reason.
type Starvation struct {
	Queued    joiner.Duration `json:"queued,omitempty"`    // other processes were using the processors
	Throttled joiner.Duration `json:"throttled,omitempty"` // the CPU limit of its cgroup was reached
	Stolen    joiner.Duration `json:"stolen,omitempty"`    // the hypervisor took the processors away
	Memory    joiner.Duration `json:"memory,omitempty"`    // the whole host waited for memory
}

func (s Starvation) longest() time.Duration {
	return time.Duration(max(s.Queued, s.Throttled, s.Stolen, s.Memory))
}

// Disconnect is a lost connection to a peer.
type Disconnect struct {
	Peer joiner.ID `json:"peer"`
	Name string    `json:"name,omitempty"`
	// Since is set if an earlier span has already reported the disconnect. It is the start time of that span.
	Since             time.Time `json:"since,omitzero"`
	StillDisconnected bool      `json:"still,omitempty"`   // still disconnected at the end of the span
	Refused           bool      `json:"refused,omitempty"` // the peer's host refused connections at the end of the span
}

// Exit describes how an etcd process exited.
type Exit struct {
	// Orderly reports that etcd closed its WAL, and Abrupt reports that it did not. If neither is set, it is unknown
	// how etcd exited.
	Orderly bool `json:"orderly,omitempty"`
	Abrupt  bool `json:"abrupt,omitempty"`
	// OOMKills counts the processes that the OOM killer killed in etcd's cgroup. If that count is not available, it is
	// the count for the whole host.
	OOMKills int  `json:"oom_kills,omitempty"`
	Rebooted bool `json:"rebooted,omitempty"`
	// Within is the period in which etcd exited, if that is known more precisely than the span.
	Within Period `json:"within,omitzero"`
}

// Line is a line of etcd's log.
type Line struct {
	Topic Topic `json:"topic"`
	// Time is when the logged event began: the time of the line, minus the duration in Took.
	Time time.Time       `json:"time"`
	Took joiner.Duration `json:"took,omitempty"`
	Text string          `json:"text,omitempty"`
}

func (l Line) period() Period { return Period{l.Time, l.Time.Add(time.Duration(l.Took))} }

// Topic is the kind of event that a log line reports.
type Topic string

// The topics.
const (
	LoggedSync      Topic = "sync"
	LoggedHeartbeat Topic = "heartbeat"
	LoggedApply     Topic = "apply" // a write took long to apply
	LoggedNoLeader  Topic = "no-leader"
	LoggedLeader    Topic = "leader"
	LoggedPeer      Topic = "peer" // a peer connected or disconnected, which proves that etcd was running
	LoggedAlarm     Topic = "alarm"
	LoggedDisarm    Topic = "disarm"
	LoggedElection  Topic = "election"
	LoggedQuota     Topic = "quota"
	LoggedDiskFull  Topic = "disk-full"
	LoggedOOM       Topic = "oom"
	LoggedSignal    Topic = "signal"  // systemd reports that a signal killed etcd
	LoggedFailure   Topic = "failure" // systemd reports that etcd exited with an error
	LoggedStop      Topic = "stop"
	LoggedExpired   Topic = "expired" // etcd rejected an expired certificate; the line's text is the client's IP address
)

// IsExit reports whether a line with this topic says how etcd exited.
func (t Topic) IsExit() bool {
	return t == LoggedOOM || t == LoggedSignal || t == LoggedFailure || t == LoggedStop
}

// Shifted returns a copy of the span with d added to all its times.
func (s Span) Shifted(d time.Duration) Span {
	shift := func(t *time.Time) {
		if !t.IsZero() {
			*t = t.Add(d)
		}
	}

	s.Lost = slices.Clone(s.Lost)
	s.Journal = slices.Clone(s.Journal)
	s.Events = slices.Clone(s.Events)
	if s.Exit != nil {
		s.Exit = new(*s.Exit)
		shift(&s.Exit.Within.From)
		shift(&s.Exit.Within.To)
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
