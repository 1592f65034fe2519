// Package rollout has the orders by which a command on one host makes all hosts act, one at a time: their
// formats, their signatures, and the rules of the command (Command) and of a host (Host). It knows no
// clock, file or network. Package rolloutexec carries the rules out.
//
// The command writes an Order. Each host answers with a Report that has a random nonce. Once all could
// act, the command gives one of them the Turn, which repeats that nonce. So only a living command makes
// a host act: an order that is replayed, restored from a snapshot or kept by a prolonged lease has no
// nonce of a present report. Right before it stops etcd, the host makes sure once more that the command
// is alive (Underway).
package rollout

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// The keys of an order. Those of the order and the reports have the command's lease.
const (
	Prefix        = "_elastic-etcd/order/"
	CurrentKey    = Prefix + "current"
	UnfinishedKey = Prefix + "unfinished"
)

// ReportKey returns the key of a member's report.
func ReportKey(member joiner.ID) string { return Prefix + member.String() }

const (
	// BeatTime is how often the command writes its order anew, and a host that acts its report.
	BeatTime = 2 * time.Second
	// LapseTime is how long an order outlives its last beat.
	LapseTime = 20 * time.Second
	// ReportTime is how long the command waits for a host that says nothing. The timer of maintain has a
	// period of one minute.
	ReportTime = 90 * time.Second
)

// Order is the value of CurrentKey.
type Order struct {
	Cluster joiner.ID `json:"cluster"`
	// Session is random for each run of a command. By names its host, and Title the command, for people.
	Session string `json:"session"`
	By      string `json:"by"`
	Title   string `json:"title"`
	Beat    int    `json:"beat"`
	// Serial is random for each task of a session. It is "" before the first one.
	Serial string `json:"serial,omitempty"`
	// Series is the Serial of the unfinished order that this one continues, or else its own.
	Series string `json:"series,omitempty"`
	Task   Task   `json:"task,omitzero"`
	Turn   Turn   `json:"turn,omitzero"`
}

// Turn lets one host act.
type Turn struct {
	Member joiner.ID `json:"member"`
	Nonce  string    `json:"nonce"` // of that host's report
}

// Seal returns the stored form.
func (o Order) Seal(keys Keys) []byte { return sealJSON(keys, KindOrder, o) }

// OpenOrder reads the stored form. With an error, it returns what the value claims, which is good for
// a message and nothing else.
func OpenOrder(keys Keys, sealed []byte) (Order, error) {
	return openJSON[Order](keys, KindOrder, sealed)
}

// State is how far a host is with an order.
type State string

// The states.
const (
	Silent    State = "silent"    // stands for a missing report in the output
	Ready     State = "ready"     // it could act, and waits for its turn
	Unable    State = "unable"    // it could not
	Unchanged State = "unchanged" // it has nothing to do
	Acting    State = "acting"
	Done      State = "done"
	Failed    State = "failed"
)

// Finished reports whether the host needs no turn any more.
func (s State) Finished() bool { return s == Done || s == Unchanged }

// Report is a host's answer to an order.
type Report struct {
	Member joiner.ID `json:"member"`
	Serial string    `json:"serial"`
	State  State     `json:"state"`
	Nonce  string    `json:"nonce,omitempty"`
	// Why is untrusted text. In the state Acting, it says what the host waits for before it can stop etcd.
	Why  string `json:"why,omitempty"`
	Beat int    `json:"beat,omitempty"`
}

// Waits reports whether the host has its turn, and cannot stop its etcd yet.
func (r Report) Waits() bool { return r.State == Acting && r.Why != "" }

// maxWhy keeps a report below maxSealed, even if each character needs two escapes.
const maxWhy = 1500 // bytes

// Seal returns the stored form.
func (r Report) Seal(keys Keys) []byte {
	if len(r.Why) > maxWhy {
		r.Why = r.Why[:maxWhy] + "..."
	}
	return sealJSON(keys, KindReport, r)
}

// OpenReports returns the reports on an order among the values of keys. A report that is not signed
// with all of the keys counts as that of a host that is unable.
func OpenReports(keys Keys, o Order, values map[string][]byte) map[joiner.ID]Report {
	reports := map[joiner.ID]Report{}
	for key, sealed := range values {
		r, err := openJSON[Report](keys, KindReport, sealed)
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

// Unfinished is the value of UnfinishedKey. It outlives a command that has given a turn, and has not
// come to its end.
type Unfinished struct {
	Cluster joiner.ID   `json:"cluster"`
	Members []joiner.ID `json:"members"`
	Series  string      `json:"series"`
	Task    Task        `json:"task"`
	Since   time.Time   `json:"since"`
}

// Seal returns the stored form.
func (u Unfinished) Seal(keys Keys) []byte { return sealJSON(keys, KindUnfinished, u) }

// OpenUnfinished reads the stored form. It returns the zero value for one that does not count.
func OpenUnfinished(keys Keys, sealed []byte) Unfinished {
	u, err := openJSON[Unfinished](keys, KindUnfinished, sealed)
	if err != nil {
		return Unfinished{}
	}
	return u
}

// ContinuedBy reports whether an order with this task goes on where the unfinished one ended. After a
// restore or a recovery it does not, because they leave members behind.
func (u Unfinished) ContinuedBy(t Task, c joiner.Cluster, now time.Time) bool {
	t.Outage = u.Task.Outage
	age := now.Sub(u.Since).Abs()
	gone := slices.ContainsFunc(u.Members, func(id joiner.ID) bool { return !lists(c, id) })
	return u.Cluster == c.ID && u.Task == t && age < 24*time.Hour && !gone
}

func lists(c joiner.Cluster, id joiner.ID) bool {
	return slices.ContainsFunc(c.Members, func(m joiner.Member) bool { return m.ID == id })
}
