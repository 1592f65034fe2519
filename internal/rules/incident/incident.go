package incident

import (
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// Cause is the kind of an incident. Its values appear in JSON and in metrics.
type Cause string

// The causes of faults.
const (
	SlowDisk     Cause = "slow-disk"
	Paused       Cause = "paused"    // the process or the whole machine was paused, or starved of resources
	LostLink     Cause = "lost-link" // a network partition
	Killed       Cause = "killed"    // or crashed
	OutOfMemory  Cause = "out-of-memory"
	FullDatabase Cause = "full-database"
	FullDisk     Cause = "full-disk"
	Overload     Cause = "overload"    // by client requests
	Unreachable  Cause = "unreachable" // the client port was unusable, although etcd worked with its peers
	Unknown      Cause = "unknown"     // the evidence is inconclusive
)

// The causes of planned events.
const (
	Restart         Cause = "restart"  // by elastic-etcd
	Handover        Cause = "handover" // a leadership transfer by elastic-etcd
	Defragmentation Cause = "defragmentation"
	Stop            Cause = "stop"    // by systemctl, or for a reboot
	Removal         Cause = "removal" // of a member that was still working
	Join            Cause = "join"    // of a voter in a group of hosts (setup --group)
)

// IsPlanned reports whether c is the cause of a planned event rather than of a fault.
func (c Cause) IsPlanned() bool {
	return c == Restart || c == Handover || c == Defragmentation || c == Stop || c == Removal || c == Join
}

// Member names a member. Its name comes from the cluster, and is untrusted.
type Member struct {
	ID   joiner.ID `json:"id"`
	Name string    `json:"name"`
}

// String returns the name, or the ID if the member has no name.
func (m Member) String() string {
	if m.Name == "" {
		return m.ID.String()
	}
	return m.Name
}

// Incident is a fault or a planned event. Its texts contain member names and log lines, so they are untrusted.
type Incident struct {
	// Time is when the incident began. If Exact is set, it is accurate to a second. Otherwise it is the middle of the
	// possible start times within Window.
	Time  time.Time
	Exact bool
	// Window is the period covered by the spans that show the incident.
	Window Period
	// Lasted is roughly how long the member was not working, or 0 if that is unknown.
	Lasted time.Duration
	// Longest is the longest uninterrupted part of Lasted. It is shorter if Lasted is the sum of many short stalls.
	Longest time.Duration
	Ongoing bool // it was not over at the last sample
	// InOutage reports that the incident is one of the causes of an outage.
	InOutage bool
	// Member is the affected member. It is the zero value if the evidence does not identify one.
	Member Member
	// Peers are the members at the other end of a partition. If Member is unknown, they are all members that may have
	// been at fault.
	Peers []Member
	Cause Cause
	// Election reports that the incident made etcd change or lose its leader.
	Election bool

	Summary  string // such as "the disk of n2 was slow"
	Evidence []string
	Remedy   advice.Advice // nil if there is nothing to do
}

// IsHarmless reports whether the event was planned and caused no outage.
func (i Incident) IsHarmless() bool { return i.Cause.IsPlanned() && !i.InOutage }

// Outage is an interval in which the cluster accepted no writes.
type Outage struct {
	// Period extends from the earliest possible start to the latest possible end.
	Period
	// AtLeast and AtMost are the bounds of the duration. For an ongoing outage, they cover only the time so far.
	AtLeast, AtMost time.Duration
	Ongoing         bool
	// Causes is never empty. An unexplained outage has one entry with the cause Unknown.
	Causes []Incident
	// Summary is a clause such as "db1 and db3 were stopped at the same time, so there was no quorum".
	Summary string
	// Remedies has one line for each recommended action.
	Remedies []advice.Advice

	certainFrom time.Time // by this time, the quorum had certainly been lost
}

// Length returns the midpoint of AtLeast and AtMost. The second result reports whether the two are close enough to be
// shown as one number.
func (o Outage) Length() (_ time.Duration, known bool) {
	return (o.AtLeast + o.AtMost) / 2, o.AtMost-o.AtLeast <= max(o.AtLeast/3, 3*time.Second)
}

// Exact reports whether the start and the end are known to within a few seconds.
func (o Outage) Exact() bool { return o.Period.Length()-o.AtLeast <= 5*time.Second }
