package simulator

import (
	"cmp"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// cluster returns a believed list with the facts that its reporters report.
func (s seen) cluster(b joiner.Belief) joiner.Cluster {
	reporters, leads := s.reporters(b)
	c := joiner.Cluster{
		ID: b.Cluster, Named: s.isNamed(b.Cluster), NamedAt: s.namedOf(b.Cluster), From: reporters[0].URL, API: s.api(),
		Version: s.agreed(b), Word: b.Word, Leader: b.Leader, Term: b.Term,
	}
	p := s.progress(b, reporters, leads)
	c.ProgressUnknown = p.unknown
	s.keys(&c, reporters)
	c.Members = s.met(b.Cluster, b.Members)
	for i := range c.Members {
		if p.unknown == "" {
			p.of(&c.Members[i])
		}
	}
	if !slices.ContainsFunc(reporters, func(a answer) bool { return !a.lies || !s.Liar.Alarm }) {
		c.Alarms = []string{"CORRUPT"}
	}
	return c
}

// reporters returns the answers to use for facts that one member reports for the whole
// cluster. That is the leader, or all witnesses if it does not answer. If several claim
// to lead, the liar answers first.
func (s seen) reporters(b joiner.Belief) (reporters []answer, leads bool) {
	word := s.witnesses(b)
	for _, a := range word {
		if a.leads(b) && (a.lies || reporters == nil) {
			reporters = []answer{a}
		}
	}
	if reporters != nil {
		return reporters, true
	}
	return word, false
}

// leads reports whether an answer comes from the leader at its address.
func (a answer) leads(b joiner.Belief) bool {
	return slices.ContainsFunc(b.Members, func(m joiner.Member) bool { return m.ID == b.Leader && m.ID == a.Member && isAt(m, a.URL) })
}

// asked returns the servers that may get a change, of which the first one makes it. It
// prefers the leader, then the other witnesses, and last the member to avoid.
func (s seen) asked(b joiner.Belief, avoid joiner.ID) []answer {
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
func (s seen) witnesses(b joiner.Belief) (word []answer) {
	for _, a := range s.answers {
		if !a.peer && a.proven && a.Cluster == b.Cluster && vouches(b.Word, a) {
			word = append(word, a)
		}
	}
	slices.SortStableFunc(word, func(a, b answer) int { return cmp.Compare(a.URL, b.URL) })
	return word
}

func vouches(word joiner.Word, a answer) bool {
	return slices.ContainsFunc(word, func(w joiner.Witness) bool { return w.URL == a.URL && w.Member == a.Member })
}

// keys adds the intent, the join record, and whether the host may change them and the
// membership. All reporters must agree.
func (s seen) keys(c *joiner.Cluster, reporters []answer) {
	all := make([]keys, len(reporters))
	for i, a := range reporters {
		all[i] = keys{intent: s.intent, begun: s.begun, none: s.NoIntent}
		if a.lies {
			all[i] = s.Liar.keys(s.Cluster, s.h)
		}
	}
	first := all[0]
	c.Intent, c.PendingJoin, c.NoIntent, c.Denied = first.intent, first.begun, first.none, first.denied
	for _, k := range all[1:] {
		if k.intent != first.intent || k.begun != first.begun || k.none != first.none {
			c.Intent, c.PendingJoin, c.NoIntent = &joiner.Intent{Unclear: "the members disagree"}, nil, ""
		}
		if k.denied == nil {
			c.Denied = nil
		}
	}
}

// progress is the leader's report on the logs, or why it is not known.
type progress struct {
	unknown string
	of      func(*joiner.Member)
}

// progress asks the leader in the list. The leader must know all listed members.
func (s seen) progress(b joiner.Belief, reporters []answer, leads bool) progress {
	leader := s.Member(b.Leader)
	switch {
	case leads && reporters[0].lies:
		return s.Liar.progress(s, b)
	case leader == nil, s.h.progressUnknown() == "" && !s.h.reaches(leader):
		return progress{unknown: "the leader does not answer"}
	case s.h.progressUnknown() != "":
		return progress{unknown: s.h.progressUnknown()}
	case leader.ID != s.Leader || s.Term != b.Term || slices.ContainsFunc(b.Members, func(m joiner.Member) bool { return s.Member(m.ID) == nil }):
		return progress{unknown: "the leader reports other members"}
	}
	return progress{of: func(m *joiner.Member) { s.addProgress(&m.Health, s.h, s.Member(m.ID)) }}
}

// agreed returns the cluster version that the leader reports. Without it, all reported
// versions must be equal.
func (s seen) agreed(b joiner.Belief) joiner.Version {
	var versions []joiner.Version
	for _, m := range b.Members {
		for _, a := range s.answers {
			switch {
			case a.locked || !s.by(a, b.Cluster, m):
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
