package catalog

import "slices"

// IsBackedUpBy reports whether a snapshot has the data that this timeline had when the snapshot was saved. A snapshot of an
// older release has no timeline, and counts unless it may be from an earlier timeline with the same cluster ID.
func (t Timeline) IsBackedUpBy(e Entry) bool {
	if e.Corrupt || e.NoQuorum || e.Timeline.Cluster != t.Cluster {
		return false
	}
	if e.Timeline.ID != "" {
		return e.Timeline.ID == t.ID
	}
	return !slices.ContainsFunc(t.Earlier, func(p Position) bool {
		isLater := !p.Time.IsZero() && e.Time.After(p.Time)
		return p.Cluster == t.Cluster && !isLater
	})
}
