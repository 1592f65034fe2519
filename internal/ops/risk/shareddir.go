package risk

// Two units share a directory of snapshots if the operator has given them the same one, or if neither has a record of a
// directory of its own. A printed line must then neither restore nor move the snapshots of another unit.

import (
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// sharing says whose snapshots a directory has. The zero value means that they are all this unit's.
type sharing struct {
	with string // the other unit, or a description of it
	// isUnclear means that no snapshot is known to be this unit's latest one.
	isUnclear bool
	// timeline is this unit's, if restore would not choose it by itself.
	timeline snapcatalog.TimelineID
}

// findSharing recognizes a unit's snapshots by the cluster in its records or, after a reinstallation, by the name of
// its member. otherUnit is one that is configured with the same directory, or "".
func findSharing(l backup.Listing, otherUnit string, cluster joiner.ID, name string) sharing {
	hasName := func(s backup.Stored) bool { return name != "" && slices.Contains(s.Members, name) }
	clusters := []joiner.ID{cluster}
	if cluster == 0 {
		for _, s := range filter.Keep(l.Snapshots, hasName) {
			clusters = append(clusters, s.Cluster)
		}
	}

	foreign := l.UnrelatedTo(clusters...)
	isForeign := func(e snapcatalog.Entry) bool {
		return slices.ContainsFunc(foreign, func(s backup.Stored) bool { return s.Location() == e.Location })
	}
	all := l.ForRules()
	own := snapcatalog.Listing{Entries: filter.Drop(all.Entries, isForeign), Forks: all.Forks}

	// After a reinstallation, the other unit is unknown until its first start.
	isOfOtherMembers := func(s backup.Stored) bool { return name != "" && len(s.Members) > 0 && !hasName(s) }
	if len(own.Entries) > 0 && slices.ContainsFunc(foreign, isOfOtherMembers) {
		otherUnit = cmp.Or(otherUnit, "another cluster")
	}
	if otherUnit == "" {
		return sharing{}
	}

	q := snapcatalog.Query{Now: time.Now()}
	latest, isChosen := snapcatalog.Choose(own, q).Latest()
	byDefault, _ := snapcatalog.Choose(all, q).Latest()
	if len(all.Entries) == 0 || (isChosen && latest.Location == byDefault.Location) {
		return sharing{with: otherUnit}
	}
	return sharing{with: otherUnit, timeline: latest.Timeline.ID, isUnclear: latest.Timeline.ID == ""}
}
