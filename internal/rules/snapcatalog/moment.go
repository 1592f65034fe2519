package snapcatalog

import (
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Moment is a revision or a time. The zero value means the latest state.
type Moment struct {
	Revision int64
	Time     time.Time
}

// IsLatest reports whether the moment names neither.
func (m Moment) IsLatest() bool { return m.Revision == 0 && m.Time.IsZero() }

// Lineage is the History of a timeline, followed by those of the timelines that it descends from or has replaced. With
// those, an operator who has restored the wrong moment can still try another.
type Lineage []History

// LineageOf returns the lineage that a query means. If that is unclear, it is empty, and the Choice says why.
func LineageOf(l Listing, q Query) (Lineage, Choice) {
	if own, isMeant := q.ownLineage(l); isMeant {
		return own, Choice{}
	}

	isNamed := func(e Entry) bool { return q.Timeline != "" && e.Timeline.ID == q.Timeline && e.isVerified() }
	if i := slices.IndexFunc(l.Entries, isNamed); i >= 0 {
		return Lineage{HistoryOf(l.Entries, l.Entries[i].Timeline)}, Choice{}
	}

	c := Choose(l, q)
	latest, chosen := c.Latest()
	if !chosen {
		return nil, c
	}

	// If the latest snapshot is from a release that names no timeline, another host's snapshot may name it.
	all := newestFirst(filter.Keep(l.Entries, Entry.isVerified))
	if i := slices.IndexFunc(all, func(e Entry) bool { return e.Timeline.ID != "" && e.Timeline.IsBackedUpBy(latest) }); i >= 0 {
		latest = all[i]
	}

	return l.lineageFrom(latest.Timeline), Choice{}
}

// ownLineage returns the lineage of this host's data. It is meant if etcd runs. It is also meant if it has the moment and
// nothing has replaced it, so that a restore accepts what was checked before etcd was stopped.
func (q Query) ownLineage(l Listing) (own Lineage, isMeant bool) {
	isKnown := q.Own.ID != "" || q.OwnIsRunning
	if q.Timeline != "" || !isKnown {
		return nil, false
	}
	own = l.lineageFrom(q.Own)
	_, _, hasMoment := own.Find(q.At)
	isReplaced := len(own[0].ends) > 0
	return own, q.OwnIsRunning || (hasMoment && !isReplaced)
}

// endsOf returns when restores and recoveries have replaced a timeline.
func (l Listing) endsOf(p Position, current Timeline) (ends []time.Time) {
	known := append([]Timeline{current}, l.Forks...)
	for _, e := range heads(newestFirst(filter.Keep(l.Entries, Entry.isVerified))) {
		known = append(known, e.Timeline)
	}

	for _, t := range known {
		for _, q := range t.Earlier {
			isReplaced := q.Replaced || t.ID == current.ID
			if isReplaced && q.Timeline == p.Timeline && q.Cluster == p.Cluster {
				ends = append(ends, q.Time.Add(time.Second)) // it was rounded down
			}
		}
	}

	return ends
}

// ancestorsOf returns t, the timelines that it has replaced, its parent, and in turn the ancestors of that parent. A
// restore on a new host replaces nothing, so only the record of the parent says that it has continued another one, as
// after a recovery.
func (l Listing) ancestorsOf(t Timeline) (all []Position) {
	for range maxEarlier { // forged records may form a circle
		for _, p := range t.lineage() {
			isParent := p.Timeline == t.Parent && p.Cluster == cmp.Or(t.Base.Cluster, p.Cluster)
			isAncestor := (p.Timeline == t.ID && p.Cluster == t.Cluster) || p.Replaced || isParent
			isKnown := slices.ContainsFunc(all, func(q Position) bool { return q.Timeline == p.Timeline && q.Cluster == p.Cluster })
			if isAncestor && !isKnown {
				all = append(all, p)
			}
		}

		i := slices.IndexFunc(l.Entries, func(e Entry) bool { return e.isVerified() && t.Parent != "" && e.Timeline.ID == t.Parent })
		if i < 0 {
			break
		}
		t = l.Entries[i].Timeline
	}
	return all
}

func (l Listing) lineageFrom(t Timeline) (all Lineage) {
	for _, p := range l.ancestorsOf(t) {
		h := HistoryOf(l.Entries, Timeline{ID: p.Timeline, Cluster: p.Cluster})
		h.ends = l.endsOf(p, t)
		all = append(all, h)
	}

	if t.ID != "" { // the cluster's snapshots from before it had a timeline
		all = append(all, HistoryOf(filter.Keep(l.Entries, t.IsBackedUpBy), Timeline{Cluster: t.Cluster}))
	}

	// Snapshots without a timeline are judged by the timelines of their cluster.
	for i, h := range all {
		for _, witness := range all {
			if h.Timeline.ID == "" && h.Timeline.Cluster == witness.Timeline.Cluster {
				all[i].daily = filter.Keep(all[i].daily, witness.frequent.agreeWith)
				all[i].ends = slices.Concat(all[i].ends, witness.ends)
			}
		}
	}

	return all
}

// Find returns the snapshot that contains a moment, and the revision to which it must be rewound. The checkpoint has a
// time only if the moment has one. For the latest state, see Choose.
func (l Lineage) Find(m Moment) (best Entry, at Checkpoint, found bool) {
	for _, h := range l.inUseAt(m.Time) {
		c := Checkpoint{Revision: cmp.Or(m.Revision, h.head().Revision)}
		isKnown := true
		if !m.Time.IsZero() {
			c, isKnown = h.At(m.Time)
		}
		e, isKept := h.snapshotAt(c.Revision, m.Time)
		isCloser := !found || (c.Time.After(at.Time) && c.Revision > at.Revision) // another host may have saved it
		if isKnown && isKept && isCloser {
			best = e
			at = c
			found = true
		}
	}

	return best, at, found
}

// inUseAt drops the timelines that another one had succeeded by the time t, unless t is zero. Their data is not that of the
// cluster, even if they have a checkpoint just before t, or have kept running. Snapshots without a timeline may be of any.
func (l Lineage) inUseAt(t time.Time) Lineage {
	hasBegun := func(h History) bool { return h.Timeline.ID != "" && !h.start().IsZero() && !h.start().After(t) }
	begun := filter.Keep(l, hasBegun)
	if len(begun) == 0 {
		return l
	}
	inUse := l[0] // it is the last one, whatever the clocks say
	if !hasBegun(inUse) {
		inUse = slices.MaxFunc(begun, func(a, b History) int { return a.start().Compare(b.start()) })
	}
	return filter.Keep(l, func(h History) bool { return h.Timeline.ID == inUse.Timeline.ID || !hasBegun(h) })
}

// Nearest returns the closest moments before and after m that Find accepts. Each is zero if there is none.
func (l Lineage) Nearest(m Moment) (before, after Moment) {
	var edges []Moment
	for _, h := range l {
		edges = append(edges, h.edges(m.Time.IsZero())...)
	}
	order := func(a, b Moment) int { return cmp.Or(cmp.Compare(a.Revision, b.Revision), a.Time.Compare(b.Time)) }
	slices.SortFunc(edges, order)
	i, _ := slices.BinarySearchFunc(edges, m, order)
	slices.Reverse(edges[:i])
	return l.firstCovered(edges[:i]), l.firstCovered(edges[i:])
}

func (l Lineage) firstCovered(moments []Moment) Moment {
	for _, m := range moments {
		if _, _, found := l.Find(m); found {
			return m
		}
	}
	return Moment{}
}

// edges returns the moments at which a gap may begin or end.
func (h History) edges(asRevisions bool) (all []Moment) {
	if asRevisions {
		for _, e := range h.Entries {
			all = append(all, Moment{Revision: cmp.Or(e.Oldest, e.Revision)}, Moment{Revision: e.Revision})
		}
		return all
	}
	for _, w := range append(h.Windows(), h.windowsOf(h.daily)...) {
		all = append(all, Moment{Time: w.From.Time}, Moment{Time: w.Until.Time})
	}
	return all
}
