package backup

// The units of a host may share a directory, which then has the snapshots of several clusters.

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// UnrelatedTo returns the snapshots that are neither of these clusters, nor linked to them by restores.
func (l Listing) UnrelatedTo(clusters ...joiner.ID) []Stored {
	var related []snapcatalog.Timeline
	for _, cluster := range clusters {
		related = append(related, snapcatalog.Timeline{Cluster: cluster})
	}

	// A restored cluster has another ID, and only its fork and its snapshots name the earlier ones.
	links := slices.Clone(l.Forks)
	for _, s := range l.Snapshots {
		links = append(links, s.Entry().Timeline)
	}
	isRelated := func(t snapcatalog.Timeline) bool { return slices.ContainsFunc(related, t.IsRelated) }
	related = append(related, filter.Keep(links, isRelated)...)

	return filter.Drop(l.Snapshots, func(s Stored) bool { return isRelated(s.Entry().Timeline) })
}
