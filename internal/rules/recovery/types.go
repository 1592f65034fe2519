// Package recovery decides how to rebuild a cluster from one surviving member after it has permanently lost its
// quorum. A Survivor describes what one host still has on its disk. Choose picks the survivor with the newest data and
// returns a Plan, Plan.Next returns the next step of that plan on a host, and Plan.Verify checks the result.
//
// The package does no I/O: it takes plain data, and returns a plan or a refusal. Package internal/command/recover
// reads the disks and executes the steps.
//
// The operator runs "recover collect" on each host whose disk can be read, which writes a survivor file. "recover plan"
// turns those files into a plan, and "recover apply" executes it. On the chosen host, apply first records the plan in
// the data directory. The next start of etcd through elastic-etcd finds that record, and makes the member the only one.
// Finally, apply writes the recovery marker, a key in etcd that names the plan and the members that it has left behind.
// A host that has the old data of such a member refuses to start once it can read that key.
package recovery

import (
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// Format is the version of the file format for survivors and plans.
const Format = 1

// Survivor describes the etcd data on one host's disk, read while etcd was stopped.
type Survivor struct {
	Format int `json:"format"`
	// Taken is when the data was read. Written is when etcd last wrote to its log, which may be long after the last
	// entry was appended. Both come from that host's clock, so no decision is based on them.
	Taken   time.Time `json:"taken"`
	Written time.Time `json:"written,omitzero"`
	// Host, Unit and DataDir tell the operator where the data is. Unit is the systemd unit that runs etcd, or "" if
	// the host has none.
	Host    string `json:"host"`
	Unit    string `json:"unit,omitempty"`
	DataDir string `json:"data_dir"`
	// Group reports that the host belongs to an auto-scaling group. It only affects the printed instructions.
	Group bool `json:"group,omitempty"`
	// Unadopted reports that elastic-etcd had no part in the start of Unit. It only affects the printed instructions.
	Unadopted bool `json:"unadopted,omitempty"`
	// Etcd is the release of the etcd on that host, or zero if it is unknown.
	Etcd joiner.Release `json:"etcd,omitzero"`

	Cluster joiner.ID `json:"cluster_id"`
	Member  joiner.ID `json:"member_id"`
	Name    string    `json:"name,omitempty"`
	// Members is the member list after the last membership change that this data knows to be committed.
	Members []Member `json:"members"`
	// Next is the member list after all membership changes in the log, if that differs from Members. It takes effect
	// once the whole log is committed.
	Next []Member `json:"next,omitempty"`
	// Left is set if the member left the cluster when its host powered off.
	Left *Left `json:"left,omitempty"`

	// LastTerm and LastIndex identify the last entry of the log, or the raft snapshot if no entry follows it. Commit
	// is the index of the last entry that this data knows to be committed.
	LastTerm  uint64 `json:"last_term"`
	LastIndex uint64 `json:"last_index"`
	Commit    uint64 `json:"commit"`
	// Checksum is the chained checksum at the end of the log, in hex. It changes with
	// every record that etcd writes.
	Checksum string `json:"checksum"`

	// Hash covers all other fields, so that a damaged or edited file is detected. See Sealed.
	Hash string `json:"hash"`
}

// Member is a member as the data of a survivor lists it.
type Member struct {
	ID       joiner.ID `json:"id"`
	Name     string    `json:"name,omitempty"`
	PeerURLs []string  `json:"peer_urls"`
	Learner  bool      `json:"learner,omitempty"`
}

// Plan says which survivor the cluster is rebuilt from, and which members must never return with their old identity.
type Plan struct {
	Format int `json:"format"`
	// ID is derived from all other fields. The operator enters it to confirm the plan.
	ID      string    `json:"id"`
	Cluster joiner.ID `json:"cluster_id"`
	// Chosen has the greatest (LastTerm, LastIndex): its log has every entry that any
	// survivor knows to be committed.
	Chosen Survivor `json:"chosen"`
	// Barred are the members that are excluded from the recovered cluster: all other members that any survivor lists.
	Barred []Member `json:"barred"`
	// Survivors are all survivors including the chosen one, sorted with the newest data first.
	Survivors []Survivor `json:"survivors"`
}

// Refusal explains why a plan cannot be made, applied or verified.
type Refusal struct {
	Reason Reason `json:"reason"`
	Text   string `json:"text"`
	Hint   string `json:"hint"`

	hint advice.Packed
}

// WithHint returns the refusal with another hint.
func (r Refusal) WithHint(hint advice.Advice) *Refusal {
	r.Hint, r.hint = hint.Pack()
	return &r
}

// Advice is Hint with its commands.
func (r Refusal) Advice() advice.Advice { return r.hint.For(r.Hint) }

func (r *Refusal) Error() string { return r.Text }

// Reason is the stable code of a refusal.
type Reason string
