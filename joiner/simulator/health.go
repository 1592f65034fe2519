package simulator

import (
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// isFrom reports whether an answer counts as coming from the member.
func (s hostView) isFrom(a answer, cluster joiner.ID, m joiner.Member) bool {
	switch {
	case a.Cluster != cluster:
		return false
	case a.peer:
		return slices.Contains(m.PeerURLs, a.URL)
	case a.Member != m.ID:
		return false
	}
	return a.Named || slices.Contains(m.ClientURLs, a.URL) || slices.ContainsFunc(m.PeerURLs, func(u string) bool { return clientURL(u) == a.URL })
}

// withHealth returns the members of a list, each with the health that this host observes.
func (s hostView) withHealth(cluster joiner.ID, list []joiner.Member) []joiner.Member {
	list = slices.Clone(list)
	for i := range list {
		s.setHealth(cluster, &list[i])
	}
	return list
}

func (s hostView) setHealth(cluster joiner.ID, m *joiner.Member) {
	h := &m.Health
	for _, a := range s.answers {
		switch {
		case a.deniesAccess && slices.Contains(m.ClientURLs, a.URL):
			h.Unclear = "auth required"
		case a.deniesAccess || !s.isFrom(a, cluster, *m):
		default:
			if h.Reached == "" {
				h.Reached = a.URL
			}
			h.QuorumConfirmed = h.QuorumConfirmed || a.claimsQuorum || s.confirmsQuorum(a, m)
			m.Version, m.AddsWhileDown, m.Details.Version = a.version, a.addsWhileDown, a.release
		}
	}
	if h.Reached == "" {
		s.setUnreachable(m)
	} else {
		h.Unclear = ""
	}
}

// confirmsQuorum reports whether a peer port answers a linearizable read, which proves a quorum.
func (s hostView) confirmsQuorum(a answer, m *joiner.Member) bool {
	if !a.peer || !m.Started() {
		return false
	}
	if a.isFromLiar {
		return true
	}
	real := s.Member(m.ID)
	return real != nil && s.servesLinearizableRead(real)
}

// setUnreachable sets the health of a member that does not answer.
func (s hostView) setUnreachable(m *joiner.Member) {
	if m.Health.Unclear != "" {
		return
	}
	m.Health.Silent = joiner.Duration(s.h.Watched)
	for i := range s.Members {
		if real := &s.Members[i]; sameURLs(real.PeerURLs, m.PeerURLs) {
			m.Health.Silent = s.unreachableFor(s.h, real)
			m.Health.Refused = refuses(s.h, real)
		}
	}
}
