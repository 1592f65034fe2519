package simulator

import (
	"cmp"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// answersWithQuorum reports whether the member answers a host as a voter with a quorum.
func (c *Cluster) answersWithQuorum(h *Host, m *Member) bool {
	return m.votes() && h.reaches(m) && c.HasQuorum()
}

// witnesses returns the witnesses on whose answers a host trusts the member list, or nil if there are too few. Without a liar,
// joiner.Believe has the same result.
func (c *Cluster) witnesses(h *Host) joiner.Word {
	if !c.HasQuorum() {
		return nil
	}
	var word joiner.Word
	for i := range c.Members {
		if m := &c.Members[i]; m.votes() && h.reaches(m) {
			word = append(word, joiner.Witness{URL: m.ClientURLs[0], Member: m.ID, Named: h.isConfigured(m.ClientURLs[0])})
		}
	}
	if len(word) == 0 || len(word) < quorum(c.countPublished()) {
		return nil
	}
	slices.SortFunc(word, func(a, b joiner.Witness) int { return cmp.Compare(a.URL, b.URL) })
	return word
}

// countPublished counts the voters that are listed with their client URLs.
func (c *Cluster) countPublished() int {
	n := 0
	for i := range c.Members {
		if m := &c.Members[i]; m.Published && !m.Learner {
			n++
		}
	}
	return n
}

// reporter returns the witness to use for facts that one member reports for the whole
// cluster. It prefers the leader.
func (c *Cluster) reporter(word joiner.Word) joiner.Witness {
	i := slices.IndexFunc(word, func(w joiner.Witness) bool { return w.Member == c.Leader })
	return word[max(i, 0)]
}

// quorumMember returns the member to which a host sends a change. It prefers the leader, then another voter that answers
// with a quorum, and last the member to avoid.
func (c *Cluster) quorumMember(h *Host, avoid joiner.ID) *Member {
	if m := c.deprecatedTarget(h); m != nil {
		return m
	}
	if m := c.Member(c.Leader); m != nil && c.answersWithQuorum(h, m) && m.ID != avoid {
		return m
	}
	var fallback *Member
	for i := range c.Members {
		switch m := &c.Members[i]; {
		case !c.answersWithQuorum(h, m):
		case m.ID == avoid:
			fallback = m
		default:
			return m
		}
	}
	return fallback
}
