package snapring

import (
	"cmp"
	"math"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Settings are the input of Decide that stays the same during a tick.
type Settings struct {
	Member     joiner.ID
	Schedule   Schedule
	Delay      time.Duration // see Schedule.Delay
	Budget     int64
	Compaction Compaction
}

// Observation is what a tick knows so far. Most ticks end early, so each part is read only by the step that needs it.
type Observation struct {
	Now  time.Time
	Done Action // the last step of this tick, or zero
	// HasReports means that a command on this host has failed on a file, and that the index does not say so yet.
	HasReports bool
	// HasFailedBefore means that the chain was Failing in this host's last tick.
	HasFailedBefore bool

	// The index is read before the first step.
	Index         Index
	HasIndex      bool          // false if it is missing or is no JSON
	IsIndexIntact bool          // it has the right checksum
	ClaimAge      time.Duration // by the store's clock, so that the hosts' clocks need not agree

	// ReadNewest adds these, and ReadRing updates them.
	Database Database
	Newest   Newest

	// ReadRing adds these.
	Segments   []Segment // ordered for Follow
	Chain      Chain
	HasDamaged bool // some files are known to be damaged, and still take space
	Disk       Disk
}

// Index is the part of a ring's index that decisions depend on.
//
// It is a stored format.
type Index struct {
	Claim Claim  `json:"claim"`
	Slots []Slot `json:"slots"` // the newest last

	Share   DiskShare `json:"share,omitzero"`
	Dropped time.Time `json:"dropped,omitzero"` // see DroppedUntil
	// Regular is the time of the last snapshot that is not extra, if extra ones have followed.
	Regular time.Time `json:"regular,omitzero"`
	Early   Early     `json:"early,omitzero"`
	// Replaced is the time of the last snapshot for the need Failed.
	Replaced time.Time `json:"replaced,omitzero"`

	// Suspects are the files on which a command has failed. They stay here until they are found intact, or are deleted.
	// NeedsNewChain means that the latest revision needed one that was damaged. Damaged is the last moment of any snapshot
	// that was lost.
	Suspects      []string  `json:"suspects,omitempty"`
	NeedsNewChain bool      `json:"needs_new_chain,omitempty"`
	Damaged       time.Time `json:"damaged,omitzero"`
}

// limit returns the budget, or the ring's share of its disk if that is smaller.
func (i Index) limit(budget int64) int64 { return min(budget, cmp.Or(i.Share.Bytes, budget)) }

// Database is the state of this member's etcd.
type Database struct {
	Revision int64
	Size     int64
}

// Newest describes the newest snapshot. It is zero if the ring has none that this member can continue.
type Newest struct {
	Revision int64
	Size     int64
	Time     time.Time
	// Saved is the last revision of its changes, or its own. Confirmed is the last time at which etcd had no more than
	// that.
	Saved     int64
	Confirmed time.Time
	// Seen is the highest revision that any tick has recorded, whether it was saved or not.
	Seen int64
	// These compare it with the database. The first also covers the public keys.
	HasOtherUsers, HasOtherBasis bool
	LacksAuth                    bool // the database has auth enabled, and the snapshot has not
}

// Chain describes the changes after the newest snapshot.
type Chain struct {
	State    ChainState
	Segments []Segment
	Revision int64 // the last one of the snapshot and its segments
	// IsBridged means that the users, the members or the alarm NOSPACE have changed since the snapshot.
	IsBridged bool
	// HasOpenSegment means that this member can append the next changes to a segment that it has begun.
	HasOpenSegment bool
	// HasSuspect means that a command has failed on the snapshot or one of the segments.
	HasSuspect bool
}

// ChainState says whether a chain has the database's revision, or why not.
type ChainState int

// The states of a chain.
const (
	Unsaved    ChainState = iota // SaveChanges has not run
	Saved                        // it has the database's revision
	Broken                       // etcd cannot supply the next revision, or the snapshot was not prepared for changes
	OtherBasis                   // etcd's version, the secrets or the public keys have changed
	Failing                      // the store or etcd has returned an error
)

// Disk is the free space in a store, and how much of it a snapshot needs.
type Disk struct{ Free, Needed int64 }

// isLimited is false for a bucket.
func (d Disk) isLimited() bool { return d.Free != math.MaxInt64 }
