package simulator

import (
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// progress returns the replication progress that the liar reports as a leader.
func (l *Liar) progress(s hostView, b joiner.Belief) progress {
	if l.Progress == ProgressUntold {
		return progress{unknown: "the leader does not tell"}
	}
	victim := s.victim(b)
	return progress{fillIn: func(m *joiner.Member) {
		singledOut := l.Progress == ProgressButOne && m.ID == victim
		stalled := l.Progress == ProgressOfNone || singledOut
		if m.ID == l.As || !stalled {
			m.Health.Match, m.Health.Following = Newest, true
			return
		}
		m.Health.Match, m.Health.Stalled = matchOf(CaughtUp), joiner.Duration(s.h.Watched)
	}}
}

// victim returns a member that the observing host does not reach, preferably a running
// one.
func (s hostView) victim(b joiner.Belief) (id joiner.ID) {
	for _, m := range b.Members {
		real := s.Member(m.ID)
		unreachable := real != nil && !s.h.reaches(real)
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
	intent, joinRecord *joiner.Intent
	none               string         // why the cluster cannot store the membership lock
	denied             *joiner.Barred // why the host is not allowed to change the membership
}

func (l *Liar) keys(c *Cluster, h *Host) keys {
	k := keys{intent: c.intent, joinRecord: c.joinRecord, none: c.NoIntent}
	if l.claimed != nil || l.joinRecord != nil {
		k.intent, k.joinRecord = l.claimed, l.joinRecord
	}
	switch l.Keys {
	case KeysOfAnother:
		k.intent = &joiner.Intent{Name: Name(204), PeerURLs: []string{URL(204)}, Purpose: joiner.ToJoin, Lease: 1, Revision: 1, Left: intentTime}
	case KeysOfYours:
		k.intent = l.forgedLock(c, h)
		k.joinRecord = k.intent
	case KeysUnclear:
		k.intent = &joiner.Intent{Unclear: "it cannot be read"}
	case KeysForbidden:
		k = keys{none: "it is forbidden"}
	case KeysBarred:
		k.denied = &joiner.Barred{Reason: joiner.AuthRequired, Text: "auth required"}
	}
	return k
}

// forgedLock returns a membership lock with which the observing host would replace a running member.
func (l *Liar) forgedLock(c *Cluster, h *Host) *joiner.Intent {
	i := joiner.Intent{Name: h.Policy.Name, PeerURLs: h.Policy.PeerURLs, Purpose: joiner.ToJoin, Size: 99, Lease: 1, Revision: 1, Left: intentTime}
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
// list. No other host asks for the marker (etcdapi/record_marker.go).
func (s hostView) recoveries() (list []joiner.Recovery) {
	for _, a := range s.answers {
		lists := func(m joiner.Member) bool { return m.ID == s.h.Disk.MemberID }
		if !a.isFromLiar || !s.Liar.Marked || a.peer || a.deniesAccess || a.Cluster != s.h.Disk.ClusterID || slices.ContainsFunc(a.Members, lists) {
			continue
		}
		r := joiner.Recovery{From: joiner.Witness{URL: a.URL, Member: a.Member, Named: a.Named, IP: a.IP}, Recovered: joiner.Recovered{Plan: "forged", Member: a.Member}}
		for _, m := range a.Members {
			r.Lists = append(r.Lists, m.ID)
		}
		list = append(list, r)
	}
	return list
}
