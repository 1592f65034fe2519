package risk

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/render"
	"github.com/sttts/elastic-etcd/joiner"
)

// peersUnreachable names the members that follow the leader, but are closed or cannot reach each other.
func peersUnreachable(f Facts) []Risk {
	s := f.Status
	affected, urgency := s.Closed(), Soon
	for _, p := range s.Partitions() {
		affected = append(affected, p[:]...)
		if s.Tolerance < 1 {
			urgency = Now
		}
	}
	members := f.members(func(m joiner.Member) bool {
		return slices.ContainsFunc(affected, func(a joiner.Member) bool { return a.ID == m.ID })
	})
	text := strings.Join(append(s.PeerWarnings(), render.VerdictLine(s)), "; ")
	return about(members, PeersUnreachable, urgency, text, "To fix that, "+joiner.OpenPortsHint)
}
