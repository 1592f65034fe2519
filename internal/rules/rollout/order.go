package rollout

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// The keys of a rolling operation. CurrentKey and the reports are attached to the coordinator's lease.
var (
	Prefix        = records.OrderReport.Name
	CurrentKey    = records.Order.Name
	UnfinishedKey = records.Unfinished.Name
)

// ReportKey returns the key of a member's report.
func ReportKey(member joiner.ID) string { return Prefix + member.String() }

const (
	// HeartbeatInterval is how often the coordinator rewrites the Order, and an acting host its report.
	HeartbeatInterval = 2 * time.Second
	// OrderTTL is how long an Order stays valid after its last heartbeat.
	OrderTTL = 20 * time.Second
	// ReportTimeout is how long the coordinator waits for a host that sends no report. It is longer than the period
	// of the maintenance timer, which is one minute.
	ReportTimeout = 90 * time.Second
)

// Order is the coordinator's request to all hosts, and the value of CurrentKey. An Order requests one rolling
// operation. The key in etcd and the JSON output also call it "order".
type Order struct {
	Cluster joiner.ID `json:"cluster"`
	// Session is a random ID of one run of a command. By is the name of the coordinating host, and Title is the command
	// line. By and Title are only displayed.
	Session   string `json:"session"`
	By        string `json:"by"`
	Title     string `json:"title"`
	Heartbeat int    `json:"beat"`
	// Serial is a random ID of one task of the session. It is "" before the first task.
	Serial string `json:"serial,omitempty"`
	// Series is the Serial of the unfinished operation that this one resumes. If there is none, it equals Serial.
	Series string `json:"series,omitempty"`
	Task   Task   `json:"task,omitzero"`
	Permit Permit `json:"turn,omitzero"`
}

// Permit allows one host to proceed with the task.
type Permit struct {
	Member joiner.ID `json:"member"`
	Nonce  string    `json:"nonce"` // copied from that host's report
}

// Sign returns the signed form that is stored in etcd.
func (o Order) Sign(keys signed.Keys) []byte { return signed.SignJSON(keys, records.Order.Kind, o) }

// VerifyOrder verifies and decodes the stored form. Along with an error, it returns the unverified content, which the
// caller must use only for messages.
func VerifyOrder(keys signed.Keys, stored []byte) (Order, error) {
	return records.Verify[Order](keys, records.Order, stored)
}

// State is a host's progress with a task.
type State string

// The states.
const (
	NoReport  State = "silent"    // only in the output: the host has sent no report
	Ready     State = "ready"     // the host can do the task, and waits for a permit
	Unable    State = "unable"    // the host cannot do the task
	Unchanged State = "unchanged" // the host has nothing to do
	Acting    State = "acting"
	Done      State = "done"
	Failed    State = "failed"
)

// Finished reports whether the host is done or has nothing to do, and so needs no permit.
func (s State) Finished() bool { return s == Done || s == Unchanged }

// Report is a host's answer to an Order.
type Report struct {
	Member joiner.ID `json:"member"`
	Serial string    `json:"serial"`
	State  State     `json:"state"`
	Nonce  string    `json:"nonce,omitempty"`
	// Why is untrusted text. In the state Acting, it says what the host waits for before it can stop etcd.
	Why       string `json:"why,omitempty"`
	Heartbeat int    `json:"beat,omitempty"`
	// Warning is untrusted text too. It is what the host's check has found, or could not test, without refusing the task.
	Warning string `json:"warning,omitempty"`
}

// IsBlocked reports whether the host is acting, but cannot stop its etcd yet.
func (r Report) IsBlocked() bool { return r.State == Acting && r.Why != "" }

// These limits keep a report below the size that package signed accepts, even if every character is escaped twice.
const (
	maxWhy     = 1500 // bytes
	maxWarning = 600  // bytes
)

// Sign returns the signed form that is stored in etcd.
func (r Report) Sign(keys signed.Keys) []byte {
	if len(r.Why) > maxWhy {
		r.Why = r.Why[:maxWhy] + "..."
	}
	r.Warning = format.Truncate(r.Warning, maxWarning)
	return signed.SignJSON(keys, records.OrderReport.Kind, r)
}

// VerifyReports returns the reports that answer o. The last argument maps etcd keys to their values. If a report is not
// signed with all of the signing keys, its host is treated as unable.
func VerifyReports(keys signed.Keys, o Order, values map[string][]byte) map[joiner.ID]Report {
	reports := map[joiner.ID]Report{}
	for key, stored := range values {
		r, err := records.Verify[Report](keys, records.OrderReport, stored)
		if key != ReportKey(r.Member) || r.Serial == "" || r.Serial != o.Serial {
			continue
		}
		if err != nil {
			r = Report{Member: r.Member, Serial: r.Serial, State: Unable, Why: "its report is invalid, because " + err.Error() + ": " + sameSecrets}
		}
		reports[r.Member] = r
	}
	return reports
}

const sameSecrets = "the secret files of all hosts must contain the same secrets"

// Unfinished is the value of UnfinishedKey. The coordinator writes it before the first permit, and deletes it when
// all hosts are done. If the coordinator exits in between, the key lets the next command resume the operation.
type Unfinished struct {
	Cluster joiner.ID   `json:"cluster"`
	Members []joiner.ID `json:"members"`
	Series  string      `json:"series"`
	Task    Task        `json:"task"`
	Since   time.Time   `json:"since"`
}

// Sign returns the signed form that is stored in etcd.
func (u Unfinished) Sign(keys signed.Keys) []byte {
	return signed.SignJSON(keys, records.Unfinished.Kind, u)
}

// VerifyUnfinished verifies and decodes the stored form. It returns the zero value if that is invalid.
func VerifyUnfinished(keys signed.Keys, stored []byte) Unfinished {
	u, err := records.Verify[Unfinished](keys, records.Unfinished, stored)
	if err != nil {
		return Unfinished{}
	}
	return u
}

// IsResumedBy reports whether an operation with the task t resumes the unfinished one. It never does after a restore
// or a recovery, because both remove members.
func (u Unfinished) IsResumedBy(t Task, c joiner.Cluster, now time.Time) bool {
	t.Outage = u.Task.Outage
	age := now.Sub(u.Since).Abs()
	gone := slices.ContainsFunc(u.Members, func(id joiner.ID) bool { return !hasMember(c, id) })
	return u.Cluster == c.ID && u.Task == t && age < 24*time.Hour && !gone
}

func hasMember(c joiner.Cluster, id joiner.ID) bool {
	return slices.ContainsFunc(c.Members, func(m joiner.Member) bool { return m.ID == id })
}

// Progress is the state of a running operation, which any host with the secret can read.
type Progress struct {
	Order   Order
	Reports map[joiner.ID]Report
}

// ProgressIn decodes the values of the keys below Prefix. It returns nil if this cluster has no running operation,
// and an error if the Order is invalid.
func ProgressIn(keys signed.Keys, cluster joiner.ID, values map[string][]byte) (*Progress, error) {
	stored, there := values[CurrentKey]
	if !there {
		return nil, nil
	}
	o, err := VerifyOrder(keys, stored)
	if err != nil || o.Cluster != cluster {
		return nil, err
	}
	return &Progress{o, VerifyReports(keys, o, values)}, nil
}
