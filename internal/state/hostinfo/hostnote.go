// Package hostinfo keeps one key in the cluster for each member, in which its host tells the others
// about itself. Notes are not signed, so they are for display only, and their text is untrusted.
package hostinfo

import (
	"encoding/json"
	"strings"
	"time"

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
	Host
}

// Host has the facts for doctor that only a member's own host knows. A zero value means unknown. They are
// coarse, because each change of a note costs an entry in the log.
type Host struct {
	HeartbeatMillis uint32 `json:"heartbeat_ms,omitempty"`
	ElectionMillis  uint32 `json:"election_ms,omitempty"`
	DeclinesAuth    bool   `json:"declines_auth,omitempty"`
	// SharesDisk reports that a running PostgreSQL has its data on a file system of etcd.
	SharesDisk     bool      `json:"shares_disk,omitempty"`
	DiskNearlyFull bool      `json:"disk_nearly_full,omitempty"`
	Snapshots      Snapshots `json:"snapshots,omitempty"`
	// LastSnapshot is zero while that is recent, so that a daily one does not change the note.
	LastSnapshot time.Time `json:"last_snapshot,omitzero"`
	// Dependents are the running units that systemd stops with etcd, separated by commas.
	Dependents string `json:"dependents,omitempty"`
	// DroppedSecret is the ID of a secret that the cluster has dropped, and that the secret file still has.
	DroppedSecret string `json:"dropped_secret,omitempty"`
	// LeftArchives counts the archives from power-offs. ArchivesFillDisk reports that they take more space than is free.
	LeftArchives     int  `json:"left_archives,omitempty"`
	ArchivesFillDisk bool `json:"archives_fill_disk,omitempty"`
}

// Snapshots says whether a host has a recent snapshot of its cluster, or why not.
type Snapshots string

// The states of the snapshots.
const (
	SnapshotRecent  Snapshots = "recent"
	SnapshotAwaited Snapshots = "awaited" // the timer or the member is new
	SnapshotOverdue Snapshots = "overdue" // although the timer is enabled
	SnapshotsOff    Snapshots = "off"     // the timer is not enabled
)

// Heartbeat returns etcd's heartbeat interval.
func (h Host) Heartbeat() time.Duration { return time.Duration(h.HeartbeatMillis) * time.Millisecond }

// ElectionTimeout returns that of etcd.
func (h Host) ElectionTimeout() time.Duration {
	return time.Duration(h.ElectionMillis) * time.Millisecond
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
	value, _ := json.Marshal(n.bounded()) // cannot fail: it has only strings, numbers and a time that was parsed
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
	n.Version, n.Dependents, n.DroppedSecret = shortened(n.Version), shortened(n.Dependents), shortened(n.DroppedSecret)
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
