package simulator

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// told is a lie with the resulting observation of a host.
type told struct {
	Liar
	o joiner.Observation
}

// allLies returns all lies that a host can get in one state.
func (a *at) allLies(w *world) (all []told) {
	for _, place := range a.s.places(w.c, w.actors[0].Host) {
		a.Places++
		all = append(all, a.liesAt(w, place)...)
	}
	return all
}

// liesAt returns all lies at one address. A sample is enough in two cases: none of the lies is trusted, or no voter
// answers a host without data. If the host knows that the liar is not the claimed member, the liar sends only the real
// list or a list of itself.
func (a *at) liesAt(w *world, place Liar) (all []told) {
	h := w.actors[0].Host
	other := place.As == w.c.Leader || place.As == w.c.memberOf(h)
	lured := !w.c.heard(h) && h.Disk.State != joiner.DiskData
	sample := !thorough() && (lured || !a.hear(w, place, Lie{List: ListAlone}).accepted())
	for _, lie := range Lies() {
		if sample && !lie.isSample() || other && !lie.isPlain() && lie.List != ListYouMoved {
			continue
		}
		t := a.hear(w, place, lie)
		all = append(all, t)
		for _, lie := range a.more(w, t) {
			all = append(all, a.hear(w, place, lie))
		}
	}

	return all
}

// more returns variants with false facts other than the member list, if they affect the host.
func (a *at) more(w *world, t told) []Lie {
	switch {
	case !thorough() && !t.isPlain():
	case t.tells():
		return t.Lie.Details()
	case w.c.At([]string{URL(t.Host)}) != nil:
		return t.Lie.Versions()
	}
	return nil
}

// isSample reports whether a lie represents all others.
func (l Lie) isSample() bool {
	return slices.Contains([]Lie{
		{}, {Leader: LeadsItself, Later: true}, {Locked: true}, {PeerOnly: true}, {List: ListPorts, Leader: LeadsItself}, {List: ListNames, Leader: LeadsItself},
		{List: ListAlone, Leader: LeadsItself, Later: true}, {List: ListAlone, Leader: LeadsItself, Foreign: true},
		{List: ListWithoutYou}, {List: ListWithoutYou, Others: OthersUnstarted},
		{List: ListAlone, Leader: LeadsItself, Marked: true}, {List: ListWithoutYou, Marked: true},
	}, l)
}

// isPlain reports whether a lie is combined with all false facts other than the member list.
func (l Lie) isPlain() bool {
	return slices.Contains([]Lie{
		{}, {Leader: LeadsItself}, {List: ListAlone, Leader: LeadsItself},
		{List: ListPlus, Others: OthersLearners, Leader: LeadsItself}, {List: ListWithoutYou, Others: OthersUnstarted, Leader: LeadsItself},
	}, l)
}

func (a *at) hear(w *world, place Liar, lie Lie) told {
	place.Lie = lie
	c := w.c.Clone()
	c.Liar = &place
	t := told{place, c.Observe(w.actors[0].Host)}
	a.Lies++
	if len(t.o.Disputes) > 0 {
		a.Disputed++
	}
	if t.accepted() {
		a.Believed++
	}
	return t
}

// accepted reports whether the host trusts a member list that the liar supports.
func (t told) accepted() bool { return slices.ContainsFunc(t.o.Clusters, t.vouches) }

func (t told) vouches(c joiner.Cluster) bool {
	return slices.ContainsFunc(c.Witnesses, func(w joiner.Witness) bool { return isOn(w.URL, t.Host) })
}

// tells reports whether the liar is asked for facts other than the member list.
func (t told) tells() bool {
	return slices.ContainsFunc(t.o.Clusters, func(c joiner.Cluster) bool {
		leads := slices.ContainsFunc(c.Witnesses, func(w joiner.Witness) bool { return w.Member == c.Leader && !isOn(w.URL, t.Host) })
		return t.vouches(c) && (c.Leader == t.As || !leads)
	})
}

// isOn reports whether a URL belongs to a host.
func isOn(url string, host int) bool {
	return strings.HasPrefix(url, strings.TrimSuffix(URL(host), "2380")) || resolvedIP(host, url) != ""
}
