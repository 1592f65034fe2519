package incident

import (
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Cause is the kind of an incident. Its values are in JSON and in metrics.
type Cause string

// The causes of faults.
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

// The causes of planned events.
const (
	Restart         Cause = "restart"  // by elastic-etcd
	Handover        Cause = "handover" // a transfer of the leadership by elastic-etcd
	Defragmentation Cause = "defragmentation"
	Stop            Cause = "stop"    // by systemctl, or for a reboot
	Removal         Cause = "removal" // of a member that has left a group, or has reported nothing
	Join            Cause = "join"    // of a voter in a group
)

// Ordered reports whether this is the cause of a planned event.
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

// Incident is a fault or a planned event. Its texts contain names and lines of a log, so they are untrusted.
type Incident struct {
	// Time is when it began: to the second if Exact, and else the middle of what Window allows.
	Time  time.Time
	Exact bool
	// Window is the period of the samples that show it.
	Window Period
	// Lasted is roughly for how long the member did not work, and 0 if that is unknown.
	Lasted time.Duration
	// Longest is the longest time without a break. It is less than Lasted if that is the sum of many short stalls.
	Longest time.Duration
	Ongoing bool // at the last sample
	// InOutage reports that it is among the causes of an outage.
	InOutage bool
	// Member is where it happened. It is the zero value if the evidence does not show that.
	Member Member
	// Peers are the other ends of a lost link, or all that may be to blame if Member is unknown.
	Peers []Member
	Cause Cause
	// Election reports that etcd changed or lost its leader because of it.
	Election bool

	Summary  string // such as "the disk of n2 was slow"
	Evidence []string
	Remedy   string // empty if there is nothing to do
}

// Harmless reports whether the event was planned and cost no writes.
func (i Incident) Harmless() bool { return i.Cause.Ordered() && !i.InOutage }

// Outage is an interval in which the cluster accepted no writes.
type Outage struct {
	// Period reaches from the earliest possible beginning to the latest possible end.
	Period
	// AtLeast and AtMost bound its length. If it is ongoing, they count up to the last sample.
	AtLeast, AtMost time.Duration
	Ongoing         bool
	// Causes is never empty: an outage that nothing explains has one with the cause Unknown.
	Causes []Incident
	// Summary is a clause such as "db1 and db3 were stopped at the same time, so there was no quorum".
	Summary string
	// Remedies has a line for each thing to do.
	Remedies []string
}

// Length returns the middle of the bounds, and whether they are so close that one number can stand for both.
func (o Outage) Length() (_ time.Duration, known bool) {
	return (o.AtLeast + o.AtMost) / 2, o.AtMost-o.AtLeast <= max(o.AtLeast/3, 3*time.Second)
}

// Exact reports whether the beginning and the end are known to a few seconds.
func (o Outage) Exact() bool { return o.Period.Length()-o.AtLeast <= 5*time.Second }
