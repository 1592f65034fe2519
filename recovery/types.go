// Package recovery decides how a cluster that lost its quorum for good is recovered from
// one surviving member. It is pure: what the hosts have on their disks comes in as plain
// data, and a plan or a refusal goes out.
//
// It is the lower layer, which only decides: internal/command/disaster carries its plans out.
package recovery

import (
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Format is the version of the files of survivors and plans.
const Format = 1

// Survivor is what one host has on its disk, read while its etcd is stopped.
type Survivor struct {
	Format int `json:"format"`
	// Taken is when the data was read. Written is when etcd last wrote to its log, which may be
	// long after its last entry. Both are by the clock of that host, and decide nothing.
	Taken   time.Time `json:"taken"`
	Written time.Time `json:"written,omitzero"`
	// Host, Unit and DataDir say where the data is, for people. Unit is the unit that runs
	// etcd, "" if the host has none.
	Host    string `json:"host"`
	Unit    string `json:"unit,omitempty"`
	DataDir string `json:"data_dir"`
	// Group reports that the host belongs to an auto-scaling group. It changes only the steps to print.
	Group bool `json:"group,omitempty"`
	// Etcd is the release of the etcd on that host, or zero if it is unknown.
	Etcd joiner.Release `json:"etcd,omitzero"`

	Cluster joiner.ID `json:"cluster_id"`
	Member  joiner.ID `json:"member_id"`
	Name    string    `json:"name,omitempty"`
	// Members is the list after the last change that this data knows to be committed.
	Members []Member `json:"members"`
	// Next is the list after all changes in the log, if that is another one. It applies
	// once the whole log counts.
	Next []Member `json:"next,omitempty"`
	// Left is set if the member left the cluster when its host powered off.
	Left *Left `json:"left,omitempty"`

	// LastTerm and LastIndex are those of the last entry of the log, or of its snapshot if
	// no entry follows that. Commit is the last entry that this data knows to be committed.
	LastTerm  uint64 `json:"last_term"`
	LastIndex uint64 `json:"last_index"`
	Commit    uint64 `json:"commit"`
	// Checksum is the chained checksum at the end of the log, in hex. It changes with
	// every record that etcd writes.
	Checksum string `json:"checksum"`

	// Hash covers all other fields, so that a damaged or edited file is found. See Sealed.
	Hash string `json:"hash"`
}

// Member is a member as the data of a survivor lists it.
type Member struct {
	ID       joiner.ID `json:"id"`
	Name     string    `json:"name,omitempty"`
	PeerURLs []string  `json:"peer_urls"`
	Learner  bool      `json:"learner,omitempty"`
}

// Plan says which survivor becomes the cluster, and who never comes back as the member
// that it was.
type Plan struct {
	Format int `json:"format"`
	// ID is derived from everything below. A human types it to confirm the plan.
	ID      string    `json:"id"`
	Cluster joiner.ID `json:"cluster_id"`
	// Chosen has the greatest (LastTerm, LastIndex): its log has every entry that any
	// survivor knows to be committed.
	Chosen Survivor `json:"chosen"`
	// Barred are all other members that any survivor lists.
	Barred []Member `json:"barred"`
	// Survivors are all survivors, with the chosen one, best first.
	Survivors []Survivor `json:"survivors"`
}

// Refusal is why there is no plan.
type Refusal struct {
	Reason Reason `json:"reason"`
	Text   string `json:"text"`
	Hint   string `json:"hint"`
}

func (r *Refusal) Error() string { return r.Text }

// Reason is the stable code of a refusal.
type Reason string
