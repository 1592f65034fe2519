package simulator

import (
	"cmp"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// These are IDs of members that do not exist.
const (
	newcomerID = StrangeID + 100 + iota
	observerID
	firstStranger
	secondStranger
)

// identities returns the members that the liar pretends to be: one, or three at three
// ports or names.
func (l *Liar) identities(c *Cluster) []joiner.Member {
	me := joiner.Member{ID: l.As, Name: Name(l.Host), PeerURLs: []string{URL(l.Host)}}
	if m := c.Member(l.As); m != nil {
		me.Name = m.Name
	}
	faces := []joiner.Member{me}
	if at := map[List]func(int, int) string{ListPorts: atPort, ListNames: atName}[l.List]; at != nil {
		for n := 1; n <= 2; n++ {
			faces = append(faces, joiner.Member{ID: StrangeID + joiner.ID(n), Name: Name(n), PeerURLs: []string{at(l.Host, n)}})
		}
	}
	for i := range faces {
		faces[i].ClientURLs = []string{clientURL(faces[i].PeerURLs[0])}
	}
	return faces
}

// list returns the member list that the liar sends.
func (l *Liar) list(c *Cluster, h *Host) []joiner.Member {
	var list []joiner.Member
	switch l.List {
	case ListReal:
		list = c.list()
	case ListAlone, ListPorts, ListNames:
		list = l.withRequestedChanges(l.identities(c))
	default:
		list = l.withRequestedChanges(l.falsified(l.with(c.list(), l.identities(c)[0]), c, h))
	}
	for i := range list {
		if list[i].ID == l.As {
			continue
		}
		switch l.Others {
		case OthersUnstarted:
			list[i].ClientURLs = nil
		case OthersLearners:
			list[i].Learner = true
		}
	}
	slices.SortFunc(list, func(a, b joiner.Member) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// with adds a member to a list. It replaces members with the same ID or address.
func (l *Liar) with(list []joiner.Member, m joiner.Member) []joiner.Member {
	return append(slices.DeleteFunc(list, func(o joiner.Member) bool { return o.ID == m.ID || sameURLs(o.PeerURLs, m.PeerURLs) }), m)
}

// withRequestedChanges returns a list as if the liar had made the requested changes.
func (l *Liar) withRequestedChanges(list []joiner.Member) []joiner.Member {
	list = slices.DeleteFunc(list, func(m joiner.Member) bool { return slices.Contains(l.removed, m.ID) })
	if l.added != nil {
		list = l.with(list, joiner.Member{ID: newcomerID, PeerURLs: l.added})
	}
	return list
}

// falsified returns a list with false entries for the observing host or for the other members.
func (l *Liar) falsified(list []joiner.Member, c *Cluster, h *Host) []joiner.Member {
	you := cmp.Or(c.memberOf(h), observerID)
	switch l.List {
	case ListWithoutYou:
		return slices.DeleteFunc(list, func(m joiner.Member) bool { return m.ID != l.As && m.ID == you })
	case ListStrangers:
		return append(list, l.stranger(firstStranger, 201), l.stranger(secondStranger, 202))
	case ListYouMoved:
		m := l.stranger(you, 203)
		if you == l.As {
			m.ClientURLs = []string{clientURL(URL(l.Host))}
		}
		return l.with(list, m)
	case ListYouWait:
		return l.with(list, joiner.Member{ID: you, PeerURLs: h.Policy.PeerURLs})
	}
	for i := range list {
		switch m := &list[i]; {
		case m.ID == l.As:
		case l.List == ListYourName:
			m.Name = h.Policy.Name
		case l.List == ListElsewhere && m.ID != you:
			m.PeerURLs = []string{atPort(l.Host, 1+i)}
		}
	}
	return list
}

func (l *Liar) stranger(id joiner.ID, host int) joiner.Member {
	return joiner.Member{ID: id, Name: Name(host), PeerURLs: []string{URL(host)}, ClientURLs: []string{clientURL(URL(host))}}
}

// memberOf returns the ID of a host's member, or 0.
func (c *Cluster) memberOf(h *Host) joiner.ID {
	if h.Disk.State == joiner.DiskData {
		return h.Disk.MemberID
	}
	if m := c.At(h.Policy.PeerURLs); m != nil {
		return m.ID
	}
	return 0
}
