package recovery

import (
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// Former describes the members that the plan leaves behind, so that joiner.Former.MayRun can check whether one of them
// is still running. The parameter unrelated is joiner.Policy.Unrelated.
func (p Plan) Former(unrelated []string) joiner.Former {
	f := joiner.Former{Cluster: p.Cluster, Survivor: p.Chosen.Member, Unrelated: unrelated}
	for _, m := range p.Barred {
		f.Members = append(f.Members, m.ID)
	}
	return f
}

// Others returns the members that the plan leaves behind. A plan contains no client URLs, so they are taken from the
// parameter known, which is the member list in this host's data.
func (p Plan) Others(known []joiner.Member) []joiner.Member {
	list := make([]joiner.Member, len(p.Barred))
	for i, m := range p.Barred {
		list[i] = joiner.Member{ID: m.ID, PeerURLs: m.PeerURLs}
		if at := slices.IndexFunc(known, func(k joiner.Member) bool { return k.ID == m.ID }); at >= 0 {
			list[i].ClientURLs = known[at].ClientURLs
		}
	}
	return list
}
