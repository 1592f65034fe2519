package backupage

import (
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
)

// Frequent is the state of a host's frequent snapshots, or zero if they are off. It does not have their time, because
// publishing that would change the cluster's data, and so cause the next snapshot.
type Frequent struct {
	// Since is when the host first expected snapshots of this Timeline.
	Since    time.Time          `json:"since"`
	Timeline catalog.TimelineID `json:"timeline,omitempty"`
	Stopped  bool               `json:"stopped,omitempty"`
}

// After returns the state after the host has found a snapshot that was confirmed at a time, which is zero for none.
func (f Frequent) After(timeline catalog.TimelineID, confirmed, now time.Time, maxAge time.Duration) Frequent {
	if f.Since.IsZero() || f.Timeline != timeline {
		f = Frequent{Since: now.UTC().Truncate(time.Second), Timeline: timeline}
	}
	isRecent := func(t time.Time) bool { return now.Sub(t) <= maxAge && t.Sub(now) <= MaxClockSkew }
	f.Stopped = !isRecent(f.Since) && !isRecent(confirmed)
	return f
}
