// Package incident joins what the hosts of a cluster have seen into one story for each incident. Its
// rules are pure functions. Package vitals takes the readings, and stores them.
//
// A wrong cause is worse than none. So each cause needs evidence that no other cause leaves behind.
package incident

import (
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Cause is the kind of an incident. Its values are in JSON and in metrics.
type Cause string

// The causes that nobody has ordered.
const (
	SlowDisk     Cause = "slow-disk"
	Paused       Cause = "paused" // or starved: the process, or the whole machine
	LostLink     Cause = "lost-link"
	Killed       Cause = "killed" // or crashed
	OutOfMemory  Cause = "out-of-memory"
	FullDatabase Cause = "full-database"
	FullDisk     Cause = "full-disk"
	Overload     Cause = "overload"    // by the requests of clients
	Unreachable  Cause = "unreachable" // at the client port, although etcd worked with its peers
	Unknown      Cause = "unknown"     // the evidence does not decide
)

// The causes that somebody has ordered.
const (
	Restart         Cause = "restart"  // by elastic-etcd
	Handover        Cause = "handover" // of the leadership, by elastic-etcd
	Defragmentation Cause = "defragmentation"
	Stop            Cause = "stop"    // by systemctl, or for a reboot
	Removal         Cause = "removal" // of a member that has left a group, or has told nothing
	Join            Cause = "join"    // of a voter in a group
)

// Ordered reports whether somebody wanted this, so that there is nothing to do.
func (c Cause) Ordered() bool {
	return c == Restart || c == Handover || c == Defragmentation || c == Stop || c == Removal || c == Join
}

// Member names a member. Its name comes from the cluster, and is untrusted.
type Member struct {
	ID   joiner.ID `json:"id"`
	Name string    `json:"name"`
}

// String returns the name, or else the ID.
func (m Member) String() string {
	if m.Name == "" {
		return m.ID.String()
	}
	return m.Name
}

// Incident is one story. Its texts contain names and lines of a journal, so they are untrusted.
type Incident struct {
	// Time is when it began: to the second if Exact, and else the middle of what Window allows.
	Time  time.Time
	Exact bool
	// Window is the period of the readings that show it.
	Window Period
	// Lasted is roughly for how long the member did not work, and 0 if that is unknown.
	Lasted time.Duration
	// Longest is the longest time without a break. It is less than Lasted if that is the sum of many short stalls.
	Longest time.Duration
	Ongoing bool // at the last reading
	// InOutage reports that it is among the causes of an outage.
	InOutage bool
	// Member is where it happened. It is the zero value if the evidence does not tell.
	Member Member
	// Peers are the other ends of a lost link, or all that may be to blame if Member is unknown.
	Peers []Member
	Cause Cause
	// Election reports that the cluster changed or lost its leader for it.
	Election bool

	Summary  string // such as "the disk of n2 stalled"
	Evidence []string
	Remedy   string // empty if there is nothing to do
}

// Harmless reports whether the event was planned and cost no writes.
func (i Incident) Harmless() bool { return i.Cause.Ordered() && !i.InOutage }
