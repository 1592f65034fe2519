package risk

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

func wrongClientURLs(f Facts) (all []Risk) {
	for _, m := range f.Status.Cluster.Members {
		if r, isWrong := OfClientURLs(m, f.Status.Cluster.Members); isWrong {
			all = append(all, r)
		}
	}
	return all
}

// OfClientURLs returns the risk that clients which follow the member list cannot reach a member. It is only advice,
// because the clients may all run on the members' hosts, or connect through a load balancer.
func OfClientURLs(m joiner.Member, members []joiner.Member) (r Risk, isWrong bool) {
	isRemote := func(url string) bool { return !joiner.Loopback(url) }
	remoteURLs := filter.Drop(m.ClientURLs, joiner.Loopback)
	hasSameURL := func(other joiner.Member) bool {
		return other.ID != m.ID && slices.ContainsFunc(other.ClientURLs, func(url string) bool { return slices.Contains(remoteURLs, url) })
	}

	var why string
	switch {
	case len(m.ClientURLs) == 0: // it has never started
		return r, false
	case len(remoteURLs) == 0 && slices.ContainsFunc(m.PeerURLs, isRemote):
		why = "which leads each client to its own host"
	case slices.ContainsFunc(members, hasSameURL):
		why = "which another member advertises too"
	default:
		return r, false
	}

	text := fmt.Sprintf("%s advertises the client URL %s, %s, and Patroni connects to the URLs in the member list",
		incidentMember(m), strings.Join(m.ClientURLs, ","), why)
	return aboutMember(m, WrongClientURL, Advice, text, advice.Of("On that host, check etcd's "+
		"advertise-client-urls and listen-client-urls, and restart etcd.")), true
}
