// Package hostnote keeps one key in the cluster for each member, in which its host tells the others
// about itself. Notes are not signed, so they are for display only, and their text is untrusted.
package hostnote

import (
	"encoding/json"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// Prefix begins the key of each note. The ID of the member follows.
const Prefix = "_elastic-etcd/hosts/"

// Protocol is the version of the orders that this elastic-etcd follows.
const Protocol = 1

// Note is what a host tells. A member without one has an older elastic-etcd, or its timer has never run.
type Note struct {
	Version string `json:"version"` // of elastic-etcd
	Orders  int    `json:"orders"`  // Protocol
	// Restart says why its etcd waits for a restart. It is empty if it does not, and nil if the host
	// cannot tell.
	Restart []string `json:"restart"`
	Size    int      `json:"size,omitempty"` // the size of the cluster in its own configuration
}

// Any client of etcd may have written a note.
const (
	maxNote    = 4 << 10 // bytes
	maxText    = 200     // bytes
	maxReasons = 8
)

// Key returns the key of a member's note.
func Key(member joiner.ID) string { return Prefix + member.String() }

// Value returns the stored form of the note.
func (n Note) Value() []byte {
	value, _ := json.Marshal(n.bounded()) // cannot fail: it has only strings and numbers
	return value
}

// Parse returns the note in a value, and whether it is one.
func Parse(value []byte) (n Note, valid bool) {
	if len(value) > maxNote || json.Unmarshal(value, &n) != nil {
		return Note{}, false
	}
	return n.bounded(), true
}

func (n Note) bounded() Note {
	n.Version = shortened(n.Version)
	if n.Restart != nil {
		reasons := []string{}
		for _, reason := range n.Restart[:min(len(n.Restart), maxReasons)] {
			reasons = append(reasons, shortened(reason))
		}
		n.Restart = reasons
	}
	return n
}

func shortened(text string) string {
	if len(text) <= maxText {
		return text
	}
	return strings.ToValidUTF8(text[:maxText-3], "") + "..."
}
