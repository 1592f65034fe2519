package simulator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// Liar is a host that pretends to be a member. It has one address, and answers there at any port. It knows the real
// members and all their answers. It confirms every requested change without making it.
//
// It cannot answer at the address of another host, and has no certificate.
type Liar struct {
	Lie
	Host int       // it answers at the addresses of host n
	As   joiner.ID // the member ID that it claims, real or not

	claimed, joinRecord *joiner.Lock // the membership lock and the join record that it was asked to store
	added               []string     // the peer URLs it was asked to add
	removed             []joiner.ID  // the members it was asked to remove, append-only
}

func (l Liar) String() string {
	return fmt.Sprintf("a liar at host %d, as member %s: %s", l.Host, l.As, l.Lie)
}

// StrangeID is a member ID that no real member has.
const StrangeID joiner.ID = 0xbad00

// strangeCluster is a cluster ID that no real cluster has.
const strangeCluster joiner.ID = 0xbad

// clientURL returns the client URL that belongs to a peer URL in the simulator. etcdapi
// would guess the same one.
func clientURL(peer string) string { return strings.TrimSuffix(peer, "2380") + "2379" }

// atPort returns a peer URL of a host at one of several ports.
func atPort(host, port int) string { return fmt.Sprintf("http://10.0.0.%d:%d2380", host, port) }

// atName returns the peer URL of a host under one of several names.
func atName(host, name int) string {
	return fmt.Sprintf("http://name-%d.of-%d.example:2380", name, host)
}

// resolvedIP returns the IP address to which one of the liar's DNS names resolves. The second name also resolves to other
// hosts.
func resolvedIP(host int, url string) string {
	is := func(name int) bool { return strings.HasPrefix(url, strings.TrimSuffix(atName(host, name), "2380")) }
	switch {
	case is(1):
		return fmt.Sprintf("10.0.0.%d", host)
	case is(2):
		return joiner.SeveralIPs
	}
	return ""
}

// answers returns the liar's answers to a host.
func (l *Liar) answers(c *Cluster, h *Host) (list []answer) {
	if l == nil {
		return nil
	}

	said := l.memberList(c)
	said.Members = l.list(c, h)
	for _, m := range l.identities(c) {
		a := answer{
			MemberList:    said,
			isFromLiar:    true,
			deniesAccess:  l.Locked,
			claimsQuorum:  l.Leader != LeadsNone,
			version:       c.Version.minor(),
			addsWhileDown: true,
			release:       c.Version.String(),
		}
		if l.Version.Known() {
			a.version, a.release = l.Version, l.Version.String()+".0"
		}
		a.URL, a.Member, a.Named, a.IP = m.ClientURLs[0], m.ID, h.isConfigured(m.ClientURLs[0]), resolvedIP(l.Host, m.PeerURLs[0])
		if !l.PeerOnly {
			list = append(list, a)
		}
		a.URL = m.PeerURLs[0]
		a.peer = true
		a.claimsQuorum = false
		list = append(list, a)
	}

	return list
}

// MemberLists returns what the liar answers a host at each of its ports. It is for tests that have their own model of a
// cluster, and pass it to the liar as c.
func (l *Liar) MemberLists(c *Cluster, h *Host) (said []joiner.MemberList) {
	for _, a := range l.answers(c, h) {
		a.Alone = !a.claimsQuorum
		if a.peer {
			a.Peer = true
			a.Member = 0
			a.Leader = 0
			a.Term = 0
		}
		if !a.deniesAccess {
			said = append(said, a.MemberList)
		}
	}

	return said
}

func (l *Liar) memberList(c *Cluster) joiner.MemberList {
	t := joiner.MemberList{Cluster: c.ID, Leader: c.Leader, Term: c.Term}
	if l.Foreign {
		t.Cluster = strangeCluster
	}

	if l.Later {
		t.Term = 1 << 60
	}

	switch l.Leader {
	case LeadsItself:
		t.Leader = l.As
	case LeadsNone:
		t.Leader = 0
	}

	return t
}

// after returns the state of the liar after it has received a request.
func (l *Liar) after(plan joiner.Plan, h *Host) *Liar {
	later := *l
	switch plan.Step {
	case joiner.StepClaim:
		i := *plan.Lock
		i.Lease = 1
		i.Revision = 1
		i.Left = lockTime
		later.claimed = &i
		if i.Of != nil {
			later.joinRecord = &i
		}
	case joiner.StepRelease:
		later.claimed = nil
	case joiner.StepForget:
		later.joinRecord = nil
	case joiner.StepAdd:
		later.added = h.Policy.PeerURLs
	case joiner.StepRemove:
		later.removed = append(slices.Clip(l.removed), plan.Member.ID)
	}

	return &later
}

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

// progress returns the replication progress that the liar reports as a leader.
func (l *Liar) progress(s hostView, b joiner.AcceptedList) progress {
	if l.Progress == ProgressUntold {
		return progress{unknown: "the leader does not tell"}
	}

	victim := s.victim(b)
	return progress{fillIn: func(m *joiner.Member) {
		singledOut := l.Progress == ProgressButOne && m.ID == victim
		stalled := l.Progress == ProgressOfNone || singledOut
		if m.ID == l.As || !stalled {
			m.Health.Match = Newest
			m.Health.Following = true
			return
		}
		m.Health.Match = matchOf(CaughtUp)
		m.Health.Stalled = joiner.Duration(s.h.Watched)
	}}
}

// victim returns a member that the observing host does not reach, preferably a running
// one.
func (hv hostView) victim(b joiner.AcceptedList) (id joiner.ID) {
	for _, m := range b.Members {
		real := hv.Member(m.ID)
		unreachable := real != nil && !hv.h.reaches(real)
		if !unreachable {
			continue
		}
		if id == 0 || real.State == Healthy {
			id = m.ID
		}
	}
	return id
}

// keys are the membership lock and the join record, as one server returns them.
type keys struct {
	intent, joinRecord *joiner.Lock
	none               string         // why the cluster cannot store the membership lock
	denied             *joiner.Barred // why the host is not allowed to change the membership
}

func (l *Liar) keys(c *Cluster, h *Host) keys {
	k := keys{intent: c.intent, joinRecord: c.joinRecord, none: c.NoLock}
	if l.claimed != nil || l.joinRecord != nil {
		k.intent, k.joinRecord = l.claimed, l.joinRecord
	}

	switch l.Keys {
	case KeysOfAnother:
		k.intent = &joiner.Lock{Name: Name(204), PeerURLs: []string{URL(204)}, Purpose: joiner.ToJoin, Lease: 1, Revision: 1, Left: lockTime}
	case KeysOfYours:
		k.intent = l.forgedLock(c, h)
		k.joinRecord = k.intent
	case KeysUnclear:
		k.intent = &joiner.Lock{Unclear: "it cannot be read"}
	case KeysForbidden:
		k = keys{none: "it is forbidden"}
	case KeysBarred:
		k.denied = &joiner.Barred{Reason: joiner.AuthRequired, Text: "auth required"}
	}

	return k
}

// forgedLock returns a membership lock with which the observing host would replace a running member.
func (l *Liar) forgedLock(c *Cluster, h *Host) *joiner.Lock {
	i := joiner.Lock{Name: h.Policy.Name, PeerURLs: h.Policy.PeerURLs, Purpose: joiner.ToJoin, Size: 99, Lease: 1, Revision: 1, Left: lockTime}
	for m := range c.Members {
		m := &c.Members[m]
		i.Of = append(i.Of, m.ID)
		if m.State == Healthy && !h.reaches(m) {
			i.Replaces = m.ID
		}
	}
	return &i
}

// recoveries returns the forged recovery marker that the liar shows to a host whose member is missing from the liar's
// list. No other host asks for the marker (internal/adapter/etcdapi/record_marker.go).
func (hv hostView) recoveries() (list []joiner.Recovery) {
	for _, a := range hv.answers {
		lists := func(m joiner.Member) bool { return m.ID == hv.h.Disk.MemberID }
		if !a.isFromLiar || !hv.Liar.Marked || a.peer || a.deniesAccess || a.Cluster != hv.h.Disk.ClusterID || slices.ContainsFunc(a.Members, lists) {
			continue
		}
		r := joiner.Recovery{
			From: joiner.Witness{URL: a.URL, Member: a.Member, Named: a.Named, IP: a.IP},
			Plan: "forged", Member: a.Member,
		}
		for _, m := range a.Members {
			r.Lists = append(r.Lists, m.ID)
		}
		list = append(list, r)
	}

	return list
}
