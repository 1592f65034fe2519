package snapcatalog

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"

	"github.com/sttts/elastic-etcd/joiner"
)

// The age of a cluster's backup is that of the newest snapshot of its current timeline that is at today's destination.
// The rules in this file derive it from what the hosts find there.

const (
	// MaxBackupAge is the age above which a backup is too old. It allows the daily timer to miss one run.
	MaxBackupAge = 52 * time.Hour
	// MaxClockSkew is how far in the future a snapshot may be. A later one would hide the end of the backups until its date.
	MaxClockSkew = time.Hour
)

// DestinationKind is a kind of destination. It is empty if the destination is unknown.
type DestinationKind string

// The kinds. If there are several destinations, the last one in this list counts.
const (
	ToDirectory DestinationKind = "directory"
	ToProgram   DestinationKind = "program" // the hook of --run
	ToBucket    DestinationKind = "bucket"
)

func (k DestinationKind) rank() int {
	return slices.Index([]DestinationKind{ToDirectory, ToProgram, ToBucket}, k)
}

// IsUpload reports whether snapshots leave the directory in which they are saved.
func (k DestinationKind) IsUpload() bool { return k == ToProgram || k == ToBucket }

// BackupReport is what a host finds at its destination. It is stored in the host info, for those who cannot read that destination.
type BackupReport struct {
	Kind DestinationKind `json:"kind"`
	// Place is a path, or the name of a bucket. PlaceID is a digest of the bucket's URL, which may contain the token.
	Place   string `json:"place"`
	PlaceID string `json:"place_id,omitempty"`
	// Newest and Timeline are zero if the host has found no snapshot.
	Newest   time.Time  `json:"newest,omitzero"`
	Timeline TimelineID `json:"timeline,omitempty"`
	// LacksSignature means that one of the host's secrets has not signed that snapshot, as during a rotation.
	LacksSignature bool   `json:"-"`
	Error          string `json:"error,omitempty"` // why the destination cannot be read

	// Confirmed is the last time at which the newest frequent snapshot had the cluster's data. Newest ignores those snapshots.
	Confirmed time.Time     `json:"-"`
	Frequent  FrequentState `json:"frequent,omitzero"`
	// DailyUsers and RingUsers describe the newest snapshot of each kind.
	DailyUsers SavedUsers `json:"-"`
	RingUsers  SavedUsers `json:"-"`
	// IsRingUnknown means that the frequent snapshots could not be read, or not in time. There may still be some.
	IsRingUnknown bool `json:"-"`
	// CurrentFrom is where the window begins for today's secrets and recipients, if its start needs former ones.
	CurrentFrom time.Time `json:"-"`
	// PlainDir is the host's directory if unencrypted snapshots remain there although the host encrypts. PlainUntil is the time
	// of the newest of them.
	PlainDir   string    `json:"plain_dir,omitempty"`
	PlainUntil time.Time `json:"plain_until,omitzero"`

	Scheduled      bool `json:"scheduled,omitempty"` // the timer is enabled
	Encrypts       bool `json:"encrypts,omitempty"`
	DeclinesBucket bool `json:"declines_bucket,omitempty"` // --snapshot-bucket=no
}

// BackupHistory says how the data has been backed up before, so that a host without those settings is noticed. It survives a
// restore, because the hosts of a restored cluster are the most likely to lack them.
//
// It is a stored format. It is not signed, so it names no destination and no key.
type BackupHistory struct {
	Upload    DestinationKind `json:"upload,omitempty"`
	Encrypted bool            `json:"encrypted,omitempty"`
	// ProgramRan is when a Program last succeeded, with a snapshot of this Timeline. Its destination cannot be read.
	ProgramRan time.Time  `json:"program_ran,omitzero"`
	Timeline   TimelineID `json:"timeline,omitempty"`
}

// BackupFacts is the input of the rules. The zero value means that nothing is known.
type BackupFacts struct {
	Now      time.Time
	Timeline Timeline
	History  BackupHistory
	// Direct is what this machine has just found by reading the destination itself. It is zero if the machine knows no
	// destination.
	Direct BackupReport
	// Hosts are the last reports of the members' hosts.
	Hosts map[joiner.ID]BackupReport
	// OthersSave means that the host of another healthy member reports that its frequent snapshots work.
	OthersSave  bool
	Auth        Auth            // of this host's member
	Earlier     []EarlierWindow // see Backup
	FrequentOff bool            // see Backup
	LacksTimers bool            // likewise
	LacksSecret bool            // likewise
	TimersOwner string          // likewise
}

// Backup is the newest snapshot at the destination of a cluster. Its Kind is empty if that cannot be determined.
type Backup struct {
	Kind   DestinationKind
	Place  string    // empty if no host has that destination any more
	Newest time.Time // zero if none was found
	Direct bool      // this machine has read the destination itself
	Error  string    // why the destination cannot be read
	// Reported means that all of this is from the last report of a host.
	Reported bool

	Users RestoredUsers
	// Earlier are the recent windows of the timelines that a recovery or a restore has ended, the latest first.
	Earlier []EarlierWindow
	// FormerFrom is where the window begins with a former secret or private key, or zero.
	FormerFrom time.Time

	Window      snapring.Window // see BackupFacts.Window
	Pause       string          // why the window of this host does not grow, or ""
	OthersSave  bool            // the pause is only that of this host
	FrequentOff bool            // this machine is a member's host, and saves no frequent snapshots
	LacksTimers bool            // because its hook has not started the timers
	LacksSecret bool            // which it needs for them
	TimersOwner string          // or because they work for this other unit
}

// EarlierWindow is the window of a timeline that the cluster has had before.
type EarlierWindow struct {
	Timeline TimelineID
	snapring.Window
}

// IsOverdue reports whether the backup is known to be missing or too old.
func (b Backup) IsOverdue(now time.Time) bool {
	return b.Kind != "" && now.Sub(b.Newest) > MaxBackupAge
}

// Backup returns the backup of the cluster. A report that is no longer updated does little harm, because its snapshot ages.
func (f BackupFacts) Backup() Backup {
	b := f.newest()
	b.Window = f.Window()
	if from := f.Direct.CurrentFrom; from.After(b.Window.From) {
		b.FormerFrom, b.Window = b.Window.From, WindowSince(b.Window, from)
	}

	if f.Direct.Frequent.Stopped {
		b.Pause = f.Direct.Frequent.Cause
		// A ring that all hosts share shows best whether any of them saves.
		seesSharedRing := f.Direct.Kind == ToBucket && !f.Direct.Confirmed.IsZero()
		b.OthersSave = f.OthersSave && !seesSharedRing
	}

	b.Users, b.Earlier = f.RestoredUsers(), f.Earlier
	b.FrequentOff = f.FrequentOff
	b.TimersOwner = f.TimersOwner
	b.LacksTimers, b.LacksSecret = f.LacksTimers, f.LacksSecret
	return b
}

func (f BackupFacts) newest() Backup {
	best := f.backupIn(f.Direct)
	best.Direct = f.Direct.Error == "" && f.Direct.Kind != ToProgram
	if best.Direct && best.Kind == ToBucket {
		return best
	}

	for _, member := range slices.Sorted(maps.Keys(f.Hosts)) {
		b := f.backupIn(f.Hosts[member])
		if cmp.Or(b.Kind.rank()-best.Kind.rank(), b.Newest.Compare(best.Newest)) > 0 {
			best = b
			best.Reported = true
		}
	}

	if f.UploadsHaveEnded() {
		return f.backupIn(BackupReport{Kind: f.History.Upload})
	}

	return best
}

func (f BackupFacts) backupIn(r BackupReport) Backup {
	b := Backup{Kind: r.Kind, Place: r.Place, Newest: f.NewestIn(r), Error: r.Error}
	isFrequentNewer := r.Confirmed.After(b.Newest) && r.Confirmed.Sub(f.Now) <= MaxClockSkew
	if isFrequentNewer && r.Kind != ToProgram { // the program gets only the daily ones
		b.Newest = r.Confirmed
	}
	return b
}

// NewestIn returns the time of the newest daily snapshot at the destination of a report, or zero if there is none that counts.
func (f BackupFacts) NewestIn(r BackupReport) time.Time {
	if r.Kind == ToProgram {
		r.Newest = f.History.ProgramRan
		r.Timeline = f.History.Timeline
	}
	if r.Timeline != f.Timeline.ID || r.Newest.Sub(f.Now) > MaxClockSkew {
		return time.Time{}
	}
	return r.Newest
}

// LacksUpload reports whether a host has lost the destination that the cluster has had. A program does not replace a
// bucket, because it may only compress the file.
func (h BackupHistory) LacksUpload(r BackupReport) bool {
	isDeclined := h.Upload == ToBucket && r.DeclinesBucket
	return r.Kind != "" && r.Kind.rank() < h.Upload.rank() && !isDeclined
}

// After returns the history after a host has saved a snapshot, and has delivered it to its destination.
func (h BackupHistory) After(r BackupReport, timeline TimelineID, now time.Time) BackupHistory {
	h.Encrypted = h.Encrypted || r.Encrypts
	if r.Kind.IsUpload() && !h.LacksUpload(r) {
		h.Upload = r.Kind
	}
	if r.Kind == ToProgram {
		h.ProgramRan = now
		h.Timeline = timeline
	}
	return h
}

// UploadsHaveEnded reports whether all hosts have lost the destination that the cluster has had.
func (f BackupFacts) UploadsHaveEnded() bool {
	for _, r := range f.Hosts {
		if !f.History.LacksUpload(r) {
			return false
		}
	}
	return len(f.Hosts) > 0
}

// Saver returns the member whose host saves a missing snapshot, or 0. Of the healthy members that have the timer, it is one
// with the best kind of destination, and preferably the leader. All hosts get the same result, so they need no lock.
func (f BackupFacts) Saver(leader joiner.ID, healthy []joiner.ID) (saver joiner.ID) {
	if _, hasReported := f.Hosts[leader]; !hasReported { // it is new
		return leader
	}
	for _, member := range slices.Concat([]joiner.ID{leader}, slices.Sorted(slices.Values(healthy))) {
		if r := f.Hosts[member]; r.Scheduled && r.Kind.rank() > f.Hosts[saver].Kind.rank() {
			saver = member
		}
	}
	return saver
}
