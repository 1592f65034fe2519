package rollout

import (
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// nonceTTL is how long a host's nonce stays valid if the host does not read the Order. After a longer gap, a
	// permit with that nonce could come from a coordinator that has exited, or from recovered data.
	nonceTTL = 10 * time.Second
	// maxRunTime is how long one run of maintain takes part in an operation. The run then exits. The next run does the
	// other maintenance tasks, and then rejoins the operation. The value leaves enough time to finish a step before the
	// time limit of the systemd unit.
	maxRunTime = 20 * time.Minute
)

// Record is what a host stores on its disk about the last task that it began to execute.
type Record struct {
	Cluster joiner.ID `json:"cluster"`
	Serial  string    `json:"serial"`
	Series  string    `json:"series"`
	State   State     `json:"state"` // Acting, Done or Failed
	Why     string    `json:"why,omitempty"`
}

// Host is the state of one run of maintain that takes part in a rolling operation.
type Host struct {
	Cluster, Member joiner.ID
	Record          Record
	// Report is the last report that this run has made.
	Report Report
	// SinceLastRead is the time from the previous read of the Order, or from the last Check if that is later, to the
	// current read. UnchangedFor is how long the Order has not changed. RunningFor is how long this run has taken
	// part.
	SinceLastRead, UnchangedFor, RunningFor time.Duration
}

// Action is what a host does next.
type Action string

// The actions.
const (
	Wait       Action = "wait"
	Leave      Action = "leave"  // the operation is over, or this run must exit
	Check      Action = "check"  // find out whether Decision.Task can be done, and send Host.ReportOfCheck
	SendReport Action = "report" // write Decision.Report
	// Act means: save Host.StartRecord, do Decision.Task, save Record.WithResult, and send Host.RecordedReport. A
	// host that abandons its permit (see PermitCheck) restores its previous record instead, and sends
	// Host.ReportOfCheck.
	Act Action = "act"
	// Reject means: write Decision.Report if there is one, and exit with Decision.Why as the error.
	Reject Action = "reject"
)

// Decision is an Action with its arguments.
type Decision struct {
	Action Action
	Order  Order
	Task   Task
	Report Report
	Why    string
}

// Next decides what the host does, given the value of CurrentKey. That value is nil if the key does not exist.
func (h Host) Next(keys signed.Keys, stored []byte) Decision {
	if stored == nil {
		return Decision{Action: Leave}
	}

	o, err := VerifyOrder(keys, stored)
	decision := Decision{Action: Wait, Order: o, Task: h.taskOf(o)}
	_, badSignature := errors.AsType[*signed.SignatureError](err)
	claimsThisCluster := badSignature && o.Cluster == h.Cluster
	justBegun := h.UnchangedFor <= OrderTTL && h.RunningFor <= OrderTTL
	switch {
	case claimsThisCluster && o.Serial == "" && justBegun:
		// The coordinator has different secrets, or the value is forged. This host should report that, but a report
		// must refer to a task, and the Order has none yet. So wait for the first task.
	case err != nil:
		decision.Action = Reject
		decision.Why = fmt.Sprintf("the rolling operation in the key %s is ignored, because %v", CurrentKey, err)
		if claimsThisCluster && o.Serial != "" && len(o.Serial) <= maxSerial {
			decision.Report = Report{
				Member: h.Member,
				Serial: o.Serial,
				State:  Unable,
				Why:    fmt.Sprintf("that host ignores the request, because %v: %s", err, sameSecrets),
			}
		}
	case o.Cluster != h.Cluster:
		decision.Action = Reject
		decision.Why = fmt.Sprintf("the rolling operation in the key %s is ignored, "+
			"because it is for cluster %s, which happens after a restore from a snapshot", CurrentKey, o.Cluster)
	case h.UnchangedFor > OrderTTL || h.RunningFor > maxRunTime:
		// The Order of a dead coordinator can outlast its TTL, because each leader election extends the lease.
		decision.Action = Leave
	case o.Serial == "": // the session has begun, and has no task yet
	case h.Report.Serial != o.Serial:
		return h.firstAnswer(decision)
	case h.Report.State == Ready && h.SinceLastRead > nonceTTL:
		// This host was suspended, or could not reach a quorum. A new nonce voids any permit from that time.
		decision.Action = Check
	case h.Report.State == Ready && o.Permit == Permit{h.Member, h.Report.Nonce}:
		decision.Action = Act
	}

	return decision
}

const maxSerial = 64 // bytes

// firstAnswer decides what to do about a task that this run has not answered yet.
func (h Host) firstAnswer(decision Decision) Decision {
	invalid := decision.Order.Task.Validate()
	switch {
	case h.Record.Cluster == h.Cluster && h.Record.Serial == decision.Order.Serial:
		// An earlier run of maintain has begun this task, perhaps before a reboot. A task is never executed twice.
		decision.Action, decision.Report = SendReport, h.RecordedReport()
	case invalid != nil:
		decision.Action, decision.Report = SendReport, h.ReportOfCheck(decision.Order, "", false, invalid)
	default:
		decision.Action = Check
	}
	return decision
}

// taskOf returns the task for this host. If the Order resumes an unfinished operation in which this host was already
// done, the host acts again only if something has changed on it since.
func (h Host) taskOf(o Order) Task {
	if h.Record.Cluster == o.Cluster && h.Record.Series == o.Series && h.Record.State == Done {
		o.Task.IfChanged = true
	}
	return o.Task
}

// ReportOfCheck returns the report to send after a Check. The nonce must be random.
func (h Host) ReportOfCheck(o Order, nonce string, due bool, err error) Report {
	r := Report{Member: h.Member, Serial: o.Serial}
	switch {
	case err != nil:
		r.State, r.Why = Unable, err.Error()
	case due:
		r.State = Ready
		r.Nonce = nonce
	case h.taskOf(o) != o.Task:
		r.State = Unchanged
		r.Why = "it was already done in the earlier, unfinished run"
	default:
		r.State = Unchanged
	}

	return r
}

// StartRecord returns the record to save before the host acts.
func (h Host) StartRecord(o Order) Record {
	return Record{Cluster: o.Cluster, Serial: o.Serial, Series: o.Series, State: Acting}
}

// WithResult returns the record to save after the host has acted. err is the result of the task.
func (r Record) WithResult(err error) Record {
	r.State = Done
	if err != nil {
		r.State, r.Why = Failed, err.Error()
	}
	return r
}

// RecordedReport returns the report that follows from the host's record. It must not be called while this run is
// acting, because it takes an unfinished record to mean that an earlier run was interrupted.
func (h Host) RecordedReport() Report {
	r := Report{Member: h.Member, Serial: h.Record.Serial, State: h.Record.State, Why: h.Record.Why}
	if r.State != Done && r.State != Failed {
		r.State = Failed
		r.Why = "it was interrupted during its step, for example by a power failure"
	}
	return r
}

// ConfirmTimeout is how long a host that is ready to stop etcd waits for the coordinator's next heartbeat. The
// coordinator normally answers immediately (see Coordinator.OwesHeartbeat), and at the latest with its regular heartbeat.
const ConfirmTimeout = HeartbeatInterval + time.Second

// PermitCheck decides whether a host's permit is still valid, from the time it is granted until the host stops etcd.
// Once etcd has stopped, the host finishes its step, whatever happens to the coordinator.
//
// If the coordinator is killed, its Order stays in the cluster until the lease expires, so the presence of the Order
// proves nothing. A host that is ready to stop etcd therefore reads the Order, renews its own report, and stops etcd
// only if the coordinator rewrites the Order after that.
type PermitCheck struct {
	// Order is the Order that granted the permit.
	Order Order
	// UnchangedFor is how long the Order has had no new heartbeat while a quorum was answering.
	UnchangedFor time.Duration
}

// IsRevoked reports whether the host must abandon its permit, given the current value of CurrentKey.
func (c PermitCheck) IsRevoked(keys signed.Keys, stored []byte) bool {
	now, err := VerifyOrder(keys, stored)
	samePermit := err == nil && now.Serial == c.Order.Serial && now.Permit == c.Order.Permit
	return !samePermit || c.UnchangedFor > OrderTTL
}

// IsConfirmed reports whether the host is allowed to stop etcd. It compares two values of CurrentKey. The host read the
// first when it was ready to stop, and the second at most ConfirmTimeout later.
func (c PermitCheck) IsConfirmed(keys signed.Keys, first, second []byte) bool {
	if c.IsRevoked(keys, first) || c.IsRevoked(keys, second) {
		return false
	}
	before, _ := VerifyOrder(keys, first) // IsRevoked has verified both
	after, _ := VerifyOrder(keys, second)
	return after.Heartbeat > before.Heartbeat
}

// OwesHeartbeat reports whether the acting host has renewed its report, and so may be waiting for a heartbeat. The
// argument is that host's report at the previous poll.
func (c Coordinator) OwesHeartbeat(before Report) bool {
	now := c.Report(c.Order.Permit.Member)
	return now.State == Acting && now != before
}
