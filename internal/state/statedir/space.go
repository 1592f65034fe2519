package statedir

import (
	"time"

	"github.com/sttts/elastic-etcd/internal/state/healing"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// SpaceRecord is what maintain keeps between its runs while the database is nearly full. It is a stored format.
type SpaceRecord struct {
	// LiveKeys is set if nothing could be freed, so that the next run need not read the database again.
	LiveKeys
	// Due is since when this host knows that space can be freed, and Ready since when it could defragment its member.
	Due   time.Time `json:"due,omitzero"`
	Ready time.Time `json:"ready,omitzero"`

	FailedCompaction      Failure `json:"failed_compaction,omitzero"`
	FailedDefragmentation Failure `json:"failed_defragmentation,omitzero"`

	// Unreported is what this host has done during the alarm NOSPACE, when the cluster could not store that.
	Unreported healing.Event `json:"unreported,omitzero"`
}

// LiveKeys says how much of a database its current keys take.
type LiveKeys struct {
	Revision int64     `json:"revision"`
	InUse    int64     `json:"in_use"` // bytes of the database at that revision
	Size     int64     `json:"size"`   // bytes
	Time     time.Time `json:"time"`
}

// Failure is an attempt that has failed.
type Failure struct {
	Time  time.Time `json:"time"`
	Cause string    `json:"cause"`
}

// SpaceFile keeps the SpaceRecord. The zero value stores nothing.
type SpaceFile string

// SpaceFileOf returns the file for a value of --history-dir.
func SpaceFileOf(setting string) SpaceFile { return SpaceFile(inHistory(setting, "live-keys.json")) }

// Read returns the zero value if the file is missing or damaged.
func (f SpaceFile) Read() SpaceRecord {
	last, _ := atomicfile.ReadJSON[SpaceRecord](string(f))
	return last
}

// Save replaces the file, or deletes it if the record is the zero value.
func (f SpaceFile) Save(r SpaceRecord) error {
	switch {
	case f == "":
		return nil
	case r == SpaceRecord{}:
		return atomicfile.Remove(string(f))
	}
	return atomicfile.WriteJSON(string(f), r, publicMode)
}
