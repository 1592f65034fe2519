package snapcatalog

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// FrequentState is the state of a host's frequent snapshots, or zero if they are off. It does not have their time, because
// publishing that would change the cluster's data, and so cause the next snapshot.
type FrequentState struct {
	// Since is when the host first expected snapshots of this Timeline.
	Since    time.Time       `json:"since"`
	Timeline TimelineID      `json:"timeline,omitempty"`
	Stopped  bool            `json:"stopped,omitempty"`
	Window   snapring.Window `json:"window,omitzero"`
	// Began is the start of the first window that the host has found.
	Began time.Time `json:"began,omitzero"`
	// Cause says why the last tick has failed. Saved is then the time of the last saved data, or zero if the changes go on.
	Cause string    `json:"cause,omitempty"`
	Saved time.Time `json:"saved,omitzero"`
}

// Pause describes a tick that has left writes unsaved.
//
// It is a stored format.
type Pause struct {
	Time  time.Time `json:"time"`
	Since time.Time `json:"since,omitzero"` // the first of the ticks that have done so
	// Cause is empty while the tick runs, and stays so if it is killed.
	Cause string `json:"cause"`
	// IsOfSnapshot means that a due snapshot has failed. That matters even if the changes were saved.
	IsOfSnapshot bool `json:"of_snapshot,omitempty"`
	// IsOfChain means that the tick has read the index, but could not read or extend the newest chain.
	IsOfChain bool `json:"of_unreadable_file,omitempty"`
	// MayPass means that only one tick has failed, and that the next may succeed, as after an election.
	MayPass bool `json:"may_pass,omitempty"`
}

// maxTickTime is a little longer than a tick goes without recording its progress.
const maxTickTime = 75 * time.Second

// IsCovered reports whether another member keeps a shared ring as current as its schedule asks, although this host's
// ticks fail. That member's last tick is usually a little older than this host's. delay is the result of
// snapring.Schedule.Delay.
func (p Pause) IsCovered(confirmed time.Time, delay time.Duration) bool {
	age := p.Time.Sub(confirmed)
	wasSavedMeanwhile := confirmed.After(p.Since) && age <= delay+maxTickTime
	return !p.IsOfSnapshot && !confirmed.IsZero() && (wasSavedMeanwhile || age < delay)
}

// WithPause returns the state after the host has read the result of its last tick. Another member may have saved the data
// since. confirmed is zero if the host cannot read the ring.
func (f FrequentState) WithPause(p Pause, confirmed, now time.Time) FrequentState {
	isTooEarly := (p.Cause == "" || p.MayPass) && now.Sub(p.Since) < maxTickTime
	if isTooEarly || !confirmed.Before(p.Time) {
		f.Cause, f.Saved = "", time.Time{}
		if p.IsOfSnapshot && !isTooEarly {
			f.Cause = p.Cause
		}
		return f
	}

	f.Stopped = true
	f.Cause = cmp.Or(p.Cause, "the last run of elastic-etcd-frequent.service is slow, hangs, or was killed")
	f.Saved = cmp.Or(confirmed, cmp.Or(p.Since, p.Time).Add(-time.Minute)).UTC().Truncate(time.Second)
	return f
}

// After returns the state after the host has found a snapshot that was confirmed at a time, which is zero for none.
func (f FrequentState) After(timeline TimelineID, confirmed, now time.Time, maxAge time.Duration) FrequentState {
	if f.Since.IsZero() || f.Timeline != timeline {
		f = FrequentState{Since: now.UTC().Truncate(time.Second), Timeline: timeline}
	}
	isRecent := func(t time.Time) bool { return now.Sub(t) <= maxAge && t.Sub(now) <= MaxClockSkew }
	f.Stopped = !isRecent(f.Since) && !isRecent(confirmed)
	return f
}

// WithWindow returns the state after the host has found a window. A ring that begins later than it did has shrunk even if it
// has no record of that, as when someone has deleted all its files.
func (f FrequentState) WithWindow(w snapring.Window, now time.Time) FrequentState {
	f.Began = cmp.Or(f.Began, w.From)
	hadMore := w.From.Sub(f.Began) > snapring.MaxCheckpointAge
	isShort := now.Sub(w.From) < snapring.Retention-24*time.Hour // a gap may have followed the snapshot that expired last
	w.Shrunk = w.Shrunk || (isShort && hadMore)
	f.Window = w
	return f
}

// Window returns the window that this machine has found. If it knows none, it returns the longest one that a host has
// reported, which has no end.
func (f BackupFacts) Window() (w snapring.Window) {
	if direct := f.Direct.Frequent.Window; !direct.Until.IsZero() {
		return direct
	}

	stillGrows := f.OthersSave && f.Direct.Kind == ToBucket
	if own := f.Direct.Frequent; !own.Saved.IsZero() && !own.Window.From.IsZero() && !stillGrows {
		// Its ring cannot be read, so Saved is only an estimate.
		own.Window.Until = slices.MaxFunc([]time.Time{own.Saved, own.Window.From}, time.Time.Compare)
		return own.Window
	}

	for _, r := range f.Hosts {
		reported := f.WindowIn(r)
		isLonger := w.From.IsZero() || reported.From.Before(w.From)
		if !reported.From.IsZero() && !r.Frequent.Stopped && isLonger {
			w = reported
		}
	}
	return w
}

// WindowSince returns the part of a window that begins at a time.
func WindowSince(w snapring.Window, from time.Time) snapring.Window {
	w.From = from
	return w.WithGaps(filter.Keep(w.Gaps, func(g snapring.Gap) bool { return g.Until.After(from) }))
}

// WindowWith extends the window of a ring, which ends at a revision, to a later snapshot outside of it.
func WindowWith(w snapring.Window, revision int64, later Entry) snapring.Window {
	until := later.Time.Add(time.Second) // it was rounded down
	if later.Revision <= revision || !until.After(w.Until) {
		return w
	}

	isCompacted := later.Oldest > revision+1
	if isCompacted || until.Sub(w.Until) > snapring.MaxCheckpointAge {
		gap := snapring.Gap{From: w.Until, Until: until}
		if isCompacted {
			gap.First, gap.Last = revision+1, later.Oldest-1
		}
		w = w.WithGaps(append(slices.Clip(w.Gaps), gap))
	}
	w.Until = until
	return w
}

// RecentlyEnded returns the IDs of the parent of t and of the timelines that t has replaced, in the order of t.Earlier.
// It omits those that t is known to have succeeded more than snapring.Retention ago. A restore on a new host replaces
// nothing, so the records of these timelines may name further ancestors.
func (t Timeline) RecentlyEnded(now time.Time) (ids []TimelineID) {
	for _, p := range t.Earlier {
		isAncestor := p.Timeline != "" && (p.Replaced || p.Timeline == t.Parent)
		isRecent := p.Time.IsZero() || now.Sub(p.Time) < snapring.Retention
		if isAncestor && isRecent {
			ids = append(ids, p.Timeline)
		}
	}
	return ids
}

// WindowIn returns the window in a host's report, unless that report came with restored data.
func (f BackupFacts) WindowIn(r BackupReport) snapring.Window {
	if r.Frequent.Timeline != f.Timeline.ID {
		return snapring.Window{}
	}
	return r.Frequent.Window
}

// Pauses returns the gaps between the checkpoints.
func (cs Checkpoints) Pauses() (pauses []snapring.Gap) {
	for i := 1; i < len(cs); i++ {
		if end := cs[i-1 : i+1].EndOfLastPause(); !end.IsZero() {
			pauses = append(pauses, snapring.Pause(cs[i-1].Time, end))
		}
	}
	return pauses
}

// WindowBesideOthers returns the window in a member's report, with only the gaps that no other host covers.
func (f BackupFacts) WindowBesideOthers(member joiner.ID) snapring.Window {
	own := f.Hosts[member]
	var others []snapring.Window
	for _, id := range slices.Sorted(maps.Keys(f.Hosts)) {
		r := f.Hosts[id]
		isSameRing := id == member || (r.Kind == ToBucket && own.Kind == ToBucket && r.PlaceID == own.PlaceID)
		if w := f.WindowIn(r); !isSameRing && !r.Frequent.Stopped && !w.From.IsZero() {
			others = append(others, w)
		}
	}
	return f.WindowIn(own).Beside(others)
}
