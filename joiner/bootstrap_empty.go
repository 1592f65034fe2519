package joiner

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// The watch before a bootstrap gives a listed host that has data time to come back. If every address that the watch probes
// belongs to a host that has no data, and that is only waiting for the end of the same watch, there is no such host.
// Hosts with a secret prove that to each other, and then bootstrap at once.
//
// A proof counts only in the observation that asked for it, because its host may receive data afterwards.

// EmptyHost is the statement of an initial member that it has no data, and that nothing but the watch keeps it from
// bootstrapping.
type EmptyHost struct {
	// Cluster is the cluster that the host would bootstrap. Its ID is derived from the token and all listed peer URLs.
	Cluster ID `json:"cluster"`
	// Member identifies the host's entry in that list. The name does not, because --name changes only a host's own list.
	Member ID `json:"member"`
}

// ProofExchange is the part of one host in the exchange of proofs.
type ProofExchange struct {
	Own    EmptyHost // what this host may prove
	Others []string  // the peer URLs of the other initial members
}

// ProofExchange reports whether this host may prove that it is empty until its next decision, and whom it asks to do the
// same. A World that ignores it watches for the whole of --dead-after.
func (d Decision) ProofExchange() (ProofExchange, bool) {
	if !slices.Contains([]Reason{FounderWatch, FoundersUnproven, FounderRecord, Found}, d.Plan.Reason) {
		return ProofExchange{}, false
	}

	p, o := d.Policy, d.Observation
	list, err := initialMembersOf(o.Discovery)
	f := bootstrapping{p, o, list, Registration(p.Name, p.PeerURLs, o.Discovery.Token)}
	if err != nil || !f.provesAfter(d.Plan) {
		return ProofExchange{}, false
	}

	isOwn := func(e Entry) bool { return e == f.ownEntry }
	return ProofExchange{
		Own:    EmptyHost{Cluster: list.clusterID(), Member: FounderID(p.PeerURLs, list.token)},
		Others: registeredURLs(filter.Drop(o.Discovery.Entries, isOwn)),
	}, true
}

// provesAfter reports whether this host gives its proof after a plan that leads to a bootstrap. With
// --bootstrap-when-empty, it does so until its etcd starts, because the others need the proof for their last decision.
func (b bootstrapping) provesAfter(plan Plan) bool {
	if b.p.WhenEmpty {
		knowsOfCluster := b.o.HasPast() || b.o.existingClusterAnswers() || b.o.AskedForClaim
		return !knowsOfCluster && !b.o.Discovery.dependsOnDNS()
	}

	isNeeded := plan.Reason == FounderWatch || (plan.Reason == FounderRecord && b.allProveEmpty())
	return isNeeded && b.exchangesProofs()
}

// exchangesProofs reports whether proofs can end the watch. A host for which they cannot gives none either, because it
// may yet find a cluster, join it, and so reveal it to the others.
func (b bootstrapping) exchangesProofs() bool {
	seesServer := len(b.o.Views) > 0 || b.o.existingClusterAnswers()
	return b.p.HasSecret && b.listsAllHosts() && !seesServer && !b.o.AskedForClaim
}

// listsAllHosts reports whether the list is fixed, and nothing suggests that the cluster has hosts outside of it.
func (b bootstrapping) listsAllHosts() bool {
	d := b.o.Discovery
	listed := d.peerURLs()
	probesOthers := slices.ContainsFunc(b.o.Failures, func(failed Failure) bool { return !onHosts(failed.URL, listed) })
	return d.Listed() && !d.dependsOnDNS() && !b.o.mayHaveUnlisted(b.p) && !probesOthers
}

// allProveEmpty reports whether the proofs of the other initial members end the watch.
func (b bootstrapping) allProveEmpty() bool {
	return b.exchangesProofs() && b.list.size > 1 && len(b.unprovenNames()) == 0
}

// unprovenNames returns the quoted names of the other initial members that have not proved to be empty.
func (b bootstrapping) unprovenNames() (names []string) {
	for i, id := range b.list.ids {
		if b.lacksProof(id) {
			names = append(names, strconv.Quote(b.list.peers[i].Name))
		}
	}
	return names
}

// lacksProof reports whether an initial member is another host, and has not proved to be empty.
func (b bootstrapping) lacksProof(id ID) bool {
	proves := func(h EmptyHost) bool { return h.Member == id && h.Cluster == b.list.clusterID() }
	return id.String() != b.ownEntry.Key && !slices.ContainsFunc(b.o.EmptyHosts, proves)
}

// missingProofsRemark names the hosts that could end the watch.
func (b bootstrapping) missingProofsRemark() string {
	return fmt.Sprintf(", or until the others have proved that they have the same list and secret, and no data (missing: %s)",
		strings.Join(b.unprovenNames(), ", "))
}
