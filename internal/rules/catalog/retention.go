package catalog

import (
	"slices"
	"time"
)

// Retention says which snapshots stay after one has been saved.
type Retention struct {
	Saved Entry
	Keep  int // how many of its timeline, including Saved
	// MemberSince is when this host got the data that it has now, or zero. A later snapshot with the same cluster ID is
	// of this cluster, even if it names no timeline.
	MemberSince time.Time
}

// Expired returns the snapshots to delete, the oldest first. It never returns one of another timeline, or the newest one
// from a sound member. Snapshots without a timeline expire too, except those that may be the last of another history.
func (r Retention) Expired(entries []Entry) []Entry {
	own := Position{Timeline: r.Saved.Timeline.ID, Cluster: r.Saved.Timeline.Cluster}
	older := newestFirst(filter(entries, func(e Entry) bool {
		return e.isOn(own) && e.Revision <= r.Saved.Revision && e.Location != r.Saved.Location
	}))
	lastOnes := heads(filter(append([]Entry{r.Saved}, older...), Entry.isSound))
	expired := slices.DeleteFunc(older[min(len(older), r.Keep-1):], func(e Entry) bool {
		return contains(lastOnes, e) && !r.supersedes(e)
	})
	slices.Reverse(expired)
	return expired
}

func (r Retention) supersedes(e Entry) bool {
	return r.Saved.isSound() && !r.MemberSince.IsZero() && !e.Time.Before(r.MemberSince)
}

// WentBack reports whether a snapshot from a member with a quorum has a lower revision than one that was saved before it on
// the same timeline. The cluster was then set back behind our back, as by etcdutl or by reverting its machines.
func WentBack(saved Entry, before []Entry) bool {
	isAhead := func(e Entry) bool { return e.hasSameTimeline(saved) && e.isSound() && e.Revision > saved.Revision }
	isReliable := saved.Timeline.ID != "" && !saved.NoQuorum && saved.isSound()
	return isReliable && slices.ContainsFunc(before, isAhead)
}
