package simulator

import (
	"math"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Trace is a record of what hosts did to the members of a real cluster. Check compares it
// with the simulator. trace_test.go has an example.
//
// Times count from the start of the record. Members are numbered in the order in which
// they were added. Founder n is on host n.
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
	N    int // the member. found: the number of founders
	Host int // add, update: the host whose URL the member gets
}

// Span is a period of time. Without an end, To is Forever.
type Span struct{ From, To time.Duration }

// Forever is later than all other times.
const Forever time.Duration = math.MaxInt64

// Server is what the test knows about the etcd process of a host for some time.
type Server struct {
	Host int
	Span
	State string // up, down, or unsure: it is frozen, or its network has faults
}

// Call is a change that a host asked for.
type Call struct {
	Host int
	Span
	Change
	Seen   []int  // the members on which the decision was based
	Intent int64  // the revision of the intent that covers the change, 0 = none
	Answer string // the verdict of etcd. unknown: it may have made the change. unasked: the host did not ask
}

// MemberList is what a host got with the word of a quorum, at some time of the
// span. Learners end with l. Members that have not published their URLs yet end with *.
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
