// Package divergence decides from a few keys whether two copies of etcd's data have the same history.
//
// etcd derives its IDs from the peer URLs and a token, so two bootstraps from one list have the same IDs. Raft takes
// two entries with the same index and term for equal, and so accepts a disk of the first cluster as a member of the
// second. That member then serves other values than the rest, and etcd reports nothing.
//
// All members of a cluster have the same keys at the same revision, however far they lag and whenever they compact. So
// one key that differs proves another history. Keys that are equal prove less, because they are only a sample.
//
// Package keysample reads the keys. A Verdict keeps what the samples and the members' hashes have shown.
package divergence

import (
	"crypto/sha256"

	"github.com/sttts/elastic-etcd/joiner"
)

// Key is one version of a key.
type Key struct {
	Name              string
	Created, Modified int64             // revisions
	Value             [sha256.Size]byte // a digest
}

// Request asks for one key by its name, or else for the first keys up to a limit.
type Request struct {
	Name  string
	Limit int64
}

// Response is a member's response to a Request.
type Response struct {
	Keys  []Key
	Count int64 // includes the keys beyond the limit
}

// Sample is what one member had at one revision.
type Sample struct {
	Member   joiner.ID
	Revision int64
	// IsBehind means that the member had not reached that revision, although its read was linearizable.
	IsBehind bool
	// Responses lacks the requests that were denied, or whose response was too large.
	Responses map[Request]Response
}
