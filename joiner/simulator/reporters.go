package simulator

import (
	"cmp"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// cluster returns a trusted member list, together with the cluster-wide facts from its reporters.
func (s hostView) cluster(b joiner.Belief) joiner.Cluster {
	reporters, leads := s.reporters(b)
	c := joiner.Cluster{
		ID: b.Cluster, Named: s.isNamed(b.Cluster), NamedAt: s.countNamedOf(b.Cluster), From: reporters[0].URL, API: s.api(),
		Version: s.clusterVersion(b), Word: b.Word, Leader: b.Leader, Term: b.Term,
	}
	p := s.progress(b, reporters, leads)
	c.ProgressUnknown = p.unknown
	s.setKeys(&c, reporters)
	c.Members = s.withHealth(b.Cluster, b.Members)
	for i := range c.Members {
		if p.unknown == "" {
			p.fillIn(&c.Members[i])
		}
	}
	if !slices.ContainsFunc(reporters, func(a answer) bool { return !a.isFromLiar || !s.Liar.Alarm }) {
		c.Alarms = []string{"CORRUPT"}
	}
	return c
}

// reporters returns the answers from which to take the facts that one member reports for the whole cluster. That is the
// leader's answer or, if the leader does not answer, those of all witnesses. If several claim to be the leader, the liar
// answers first.
func (s hostView) reporters(b joiner.Belief) (reporters []answer, leads bool) {
	word := s.witnesses(b)
	for _, a := range word {
		answersFirst := a.isFromLiar || reporters == nil
		if a.isFromLeader(b) && answersFirst {
			reporters = []answer{a}
		}
	}
	if reporters != nil {
		return reporters, true
	}
	return word, false
}

// isFromLeader reports whether an answer comes from the leader at its address.
func (a answer) isFromLeader(b joiner.Belief) bool {
	return slices.ContainsFunc(b.Members, func(m joiner.Member) bool { return m.ID == b.Leader && m.ID == a.Member && isAt(m, a.URL) })
}

// changeTargets returns the servers to which a change may be sent. The first one that receives it makes the change. It prefers the
// leader, then the other witnesses, and last the member to avoid.
func (s hostView) changeTargets(b joiner.Belief, avoid joiner.ID) []answer {
	reporters, leads := s.reporters(b)
	if leads && b.Leader != avoid {
		return reporters
	}
	others := slices.DeleteFunc(s.witnesses(b), func(a answer) bool { return a.Member == avoid })
	if len(others) > 0 {
		return others
	}
	return reporters
}

// witnesses returns the answers of the witnesses.
func (s hostView) witnesses(b joiner.Belief) (word []answer) {
	for _, a := range s.answers {
		if !a.peer && a.claimsQuorum && a.Cluster == b.Cluster && isWitness(b.Word, a) {
			word = append(word, a)
		}
	}
	slices.SortStableFunc(word, func(a, b answer) int { return cmp.Compare(a.URL, b.URL) })
	return word
}

func isWitness(word joiner.Word, a answer) bool {
	return slices.ContainsFunc(word, func(w joiner.Witness) bool { return w.URL == a.URL && w.Member == a.Member })
}

// setKeys adds the membership lock, the join record, and whether the host is allowed to change them and the membership.
// All reporters must agree.
func (s hostView) setKeys(c *joiner.Cluster, reporters []answer) {
	all := make([]keys, len(reporters))
	for i, a := range reporters {
		all[i] = keys{intent: s.intent, joinRecord: s.joinRecord, none: s.NoIntent}
		if a.isFromLiar {
			all[i] = s.Liar.keys(s.Cluster, s.h)
		}
	}
	first := all[0]
	c.Intent, c.PendingJoin, c.NoIntent, c.Denied = first.intent, first.joinRecord, first.none, first.denied
	for _, k := range all[1:] {
		if k.intent != first.intent || k.joinRecord != first.joinRecord || k.none != first.none {
			c.Intent, c.PendingJoin, c.NoIntent = &joiner.Intent{Unclear: "the members disagree"}, nil, ""
		}
		if k.denied == nil {
			c.Denied = nil
		}
	}
}

// progress is the replication progress that the leader reports, or why it is unknown.
type progress struct {
	unknown string
	fillIn  func(*joiner.Member)
}

// progress queries the leader of the trusted list. That leader must know all listed members.
func (s hostView) progress(b joiner.Belief, reporters []answer, leads bool) progress {
	leader := s.Member(b.Leader)
	switch {
	case leads && reporters[0].isFromLiar:
		return s.Liar.progress(s, b)
	case leader == nil, s.h.progressUnknown() == "" && !s.h.reaches(leader):
		return progress{unknown: "the leader does not answer"}
	case s.h.progressUnknown() != "":
		return progress{unknown: s.h.progressUnknown()}
	case leader.ID != s.Leader || s.Term != b.Term || slices.ContainsFunc(b.Members, func(m joiner.Member) bool { return s.Member(m.ID) == nil }):
		return progress{unknown: "the leader reports other members"}
	}
	return progress{fillIn: func(m *joiner.Member) { s.addProgress(&m.Health, s.h, s.Member(m.ID)) }}
}

// clusterVersion returns the cluster version that the leader reports. If the leader does not answer, all reported versions must be
// equal.
func (s hostView) clusterVersion(b joiner.Belief) joiner.Version {
	var versions []joiner.Version
	for _, m := range b.Members {
		for _, a := range s.answers {
			switch {
			case a.deniesAccess || !s.isFrom(a, b.Cluster, m):
			case m.ID == b.Leader && isAt(m, a.URL):
				return a.version
			default:
				versions = append(versions, a.version)
			}
		}
	}
	if len(versions) == 0 || slices.ContainsFunc(versions, func(v joiner.Version) bool { return v != versions[0] }) {
		return joiner.Version{}
	}
	return versions[0]
}
