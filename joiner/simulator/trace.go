package simulator

import (
	"math"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Trace is a record of what hosts did to the members of a real cluster. Check compares it with the simulator.
// trace_test.go has an example.
//
// Times are relative to the start of the record. Members are numbered in the order in which they were added. Initial
// member n is on host n.
type Trace struct {
	Version Version
	Log     []Change // the committed changes, in the order of the raft log
	Servers []Server
	Calls   []Call
	Lists   []MemberList
}

// Change is a change of the members. As text: "found 3", "publish 1", "add voter at 4",
// "add learner at 4", "promote 5", "remove 2" or "update 2 at 7".
type Change struct {
	Verb string
	N    int // the member. found: the number of initial members
	Host int // add, update: the host whose URL the member gets
}

// Span is a time interval. If it is open-ended, To is Forever.
type Span struct{ From, To time.Duration }

// Forever is later than all other times.
const Forever time.Duration = math.MaxInt64

// Server is what the test knows about a host's etcd process during an interval.
type Server struct {
	Host int
	Span
	State string // up, down, or unsure: it is frozen, or its network has faults
}

// Call is a change that a host requested.
type Call struct {
	Host int
	Span
	Change
	Seen   []int  // the members on which the decision was based
	Intent int64  // the revision of the membership lock that covers the change, 0 = none
	Answer string // the verdict of etcd. unknown: etcd may have made the change. unasked: the host sent no request
}

// MemberList is a member list that a host received, and that a quorum confirmed, at some time during the span. Learners
// have the suffix l. Members that have not published their URLs yet have the suffix *.
type MemberList struct {
	Host int
	Span
	Members []string
}

// change returns the change for a simulated cluster.
func (c Change) change() change {
	p := change{what: c.Verb[0], id: joiner.ID(c.N), learner: c.Verb == "add learner"}
	if c.Host != 0 {
		p.peerURLs = []string{URL(c.Host)}
	}
	return p
}
