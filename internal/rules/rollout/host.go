package rollout

import (
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// nonceTime is how long a host may go without reading the order, and still take a turn for its nonce.
	// After a longer gap, the turn may be from a command that has ended, or from recovered data.
	nonceTime = 10 * time.Second
	// stayTime is how long a run of maintain stays. The next run goes on, after the other chores. It leaves
	// room for a turn below the time limit of the unit.
	stayTime = 20 * time.Minute
)

// Record is the last order that a host has begun to obey, as it keeps it on disk.
type Record struct {
	Cluster joiner.ID `json:"cluster"`
	Serial  string    `json:"serial"`
	Series  string    `json:"series"`
	State   State     `json:"state"` // Acting, Done or Failed
	Why     string    `json:"why,omitempty"`
}

// Host is what one run of maintain knows about itself.
type Host struct {
	Cluster, Member joiner.ID
	Record          Record
	// Report is the last one that this run has made.
	Report Report
	// Gap is the time between this reading of the order and the one before, or the last Check if that is
	// later. Still is for how long the order has not changed, and Stayed how long this run has followed.
	Gap, Still, Stayed time.Duration
}

// Action is what a host does next.
type Action string

// The actions.
const (
	Wait  Action = "wait"
	Leave Action = "leave"  // the order is over, or this run is
	Check Action = "check"  // find out whether Move.Task could be done, and report by Host.Checked
	Say   Action = "report" // write Move.Report
	// Act saves Host.Begun, does Move.Task, saves Record.Ended, and reports by Host.Recall. A host that
	// gives the turn up (Underway) restores its record instead, and reports by Host.Checked.
	Act Action = "act"
	// Reject writes Move.Report if there is one, and leaves with Move.Why as an error.
	Reject Action = "reject"
)

// Move is an action with its values.
type Move struct {
	Action Action
	Order  Order
	Task   Task
	Report Report
	Why    string
}

// Next decides on the value of CurrentKey, which is nil if there is none.
func (h Host) Next(keys Keys, sealed []byte) Move {
	if sealed == nil {
		return Move{Action: Leave}
	}
	o, err := OpenOrder(keys, sealed)
	m := Move{Action: Wait, Order: o, Task: h.taskOf(o)}
	_, unsigned := err.(*SignatureError)
	claimsThisCluster, justBegun := unsigned && o.Cluster == h.Cluster, h.Still <= LapseTime && h.Stayed <= LapseTime
	switch {
	case claimsThisCluster && o.Serial == "" && justBegun:
		// The command has other secrets, or is none. It can be told so once it has given a task.
	case err != nil:
		m.Action, m.Why = Reject, fmt.Sprintf("the rolling operation in the key %s is ignored, because %v", CurrentKey, err)
		if claimsThisCluster && o.Serial != "" && len(o.Serial) <= maxSerial {
			m.Report = Report{Member: h.Member, Serial: o.Serial, State: Unable, Why: fmt.Sprintf("that host ignores the request, because %v: %s", err, sameSecrets)}
		}
	case o.Cluster != h.Cluster:
		m.Action, m.Why = Reject, fmt.Sprintf("the rolling operation in the key %s is ignored, because it is for cluster %s, which happens after a restore from a snapshot", CurrentKey, o.Cluster)
	case h.Still > LapseTime || h.Stayed > stayTime:
		m.Action = Leave
	case o.Serial == "":
	case h.Report.Serial != o.Serial:
		return h.first(m)
	case h.Report.State == Ready && h.Gap > nonceTime:
		m.Action = Check
	case h.Report.State == Ready && o.Turn == Turn{h.Member, h.Report.Nonce}:
		m.Action = Act
	}
	return m
}

const maxSerial = 64 // bytes

// first decides on an order that this run has not answered yet.
func (h Host) first(m Move) Move {
	invalid := m.Order.Task.Validate()
	switch {
	case h.Record.Cluster == h.Cluster && h.Record.Serial == m.Order.Serial: // each order is obeyed once
		m.Action, m.Report = Say, h.Recall()
	case invalid != nil:
		m.Action, m.Report = Say, h.Checked(m.Order, "", false, invalid)
	default:
		m.Action = Check
	}
	return m
}

// taskOf lets a host that has had its turn in the unfinished order act again only if it has changed since.
func (h Host) taskOf(o Order) Task {
	if h.Record.Cluster == o.Cluster && h.Record.Series == o.Series && h.Record.State == Done {
		o.Task.IfChanged = true
	}
	return o.Task
}

// Checked returns the report after a Check. The nonce must be random.
func (h Host) Checked(o Order, nonce string, due bool, err error) Report {
	r := Report{Member: h.Member, Serial: o.Serial}
	switch {
	case err != nil:
		r.State, r.Why = Unable, err.Error()
	case due:
		r.State, r.Nonce = Ready, nonce
	case h.taskOf(o) != o.Task:
		r.State, r.Why = Unchanged, "it was already done in the earlier, unfinished run"
	default:
		r.State = Unchanged
	}
	return r
}

// Begun returns the record to save before the host acts.
func (h Host) Begun(o Order) Record {
	return Record{Cluster: o.Cluster, Serial: o.Serial, Series: o.Series, State: Acting}
}

// Ended returns the record to save after that.
func (r Record) Ended(err error) Record {
	r.State = Done
	if err != nil {
		r.State, r.Why = Failed, err.Error()
	}
	return r
}

// Recall returns the report on the order of the record, while this run does not act.
func (h Host) Recall() Report {
	r := Report{Member: h.Member, Serial: h.Record.Serial, State: h.Record.State, Why: h.Record.Why}
	if r.State != Done && r.State != Failed {
		r.State, r.Why = Failed, "it was interrupted during its step, for example by a power failure"
	}
	return r
}
