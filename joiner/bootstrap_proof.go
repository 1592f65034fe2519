package joiner

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// EmptyHost is the statement of a listed host that it has no data and no past, and is ready to bootstrap. It counts
// only in the observation that asked for it, because its host may receive data afterwards.
type EmptyHost struct {
	// List identifies the peer URLs in the host's list, together with its configured cluster token.
	List ID `json:"cluster"`
	// Member identifies the host by its peer URLs. The name does not, because --name changes only a host's own list.
	Member ID `json:"member"`
	// Seed is the Observation.Seed of the host.
	Seed string `json:"seed,omitempty"`
	// Tokens lists the cluster tokens for that list in the host's bootstrap record, with the latest at the end.
	Tokens []string `json:"tokens,omitempty"`
}

// LatestToken returns the token with which the host is ready to start etcd, or "".
func (h EmptyHost) LatestToken() string {
	if len(h.Tokens) == 0 {
		return ""
	}
	return h.Tokens[len(h.Tokens)-1]
}

// hostID returns EmptyHost.Member.
func hostID(peerURLs []string) ID { return InitialMemberID(peerURLs, "") }

// proofOf returns what the host at these peer URLs has proved in this observation.
func (o Observation) proofOf(peerURLs []string) (EmptyHost, bool) {
	return find(o.EmptyHosts, func(h EmptyHost) bool { return h.Member == hostID(peerURLs) })
}

// HasProofOf reports whether a member's host has proved in this observation that it has no data.
func (o Observation) HasProofOf(m Member) bool {
	_, has := o.proofOf(m.PeerURLs)
	return has
}

// ProofExchange is the part of one host in the exchange of proofs.
type ProofExchange struct {
	Own    EmptyHost // what this host may prove
	Others []string  // the peer URLs of the other initial members
}

// ProofExchange reports whether this host may prove that it is empty until its next decision, and whom it asks to do
// the same. It goes on until its etcd starts, because the others need the proof for their last decision. It also proves
// beside the etcd of another bootstrap, which needs that in order to begin again.
func (d Decision) ProofExchange() (ProofExchange, bool) {
	p, o := d.Policy, d.Observation
	isReady := slices.Contains([]Reason{InitialMembersUnproven, InitialMembersDiffer, InitialMemberRecord, Found}, d.Plan.Reason)
	knowsOfCluster := o.HasPast() || o.existingClusterAnswers() || o.Heard || o.AskedForClaim
	list, err := initialMembersOf(o.Discovery)
	if !isReady || knowsOfCluster || !o.Discovery.Listed() || o.Disk.State != DiskFresh || err != nil {
		return ProofExchange{}, false
	}

	b := bootstrapping{p, o, list, Registration(p.Name, p.PeerURLs, list.token)}
	exchange := ProofExchange{Own: b.ownProof()}
	for _, peer := range b.otherPeers() {
		exchange.Others = append(exchange.Others, peer.URLs...)
	}
	return exchange, true
}

func (b bootstrapping) ownProof() EmptyHost {
	return EmptyHost{List: b.list.clusterID(), Member: hostID(b.p.PeerURLs), Seed: b.o.Seed, Tokens: b.recordedTokens()}
}

func (b bootstrapping) otherPeers() []Peer {
	return filter.Drop(b.list.peers, func(p Peer) bool { return sameURLs(p.URLs, b.p.PeerURLs) })
}

// othersWhere returns the other listed hosts that meet a condition. A host without a proof has the zero value.
func (b bootstrapping) othersWhere(meets func(EmptyHost) bool) []Peer {
	return filter.Keep(b.otherPeers(), func(p Peer) bool {
		proof, _ := b.o.proofOf(p.URLs)
		return meets(proof)
	})
}

func quotedNames(peers []Peer) string {
	return strings.Join(mapped(peers, func(p Peer) string { return strconv.Quote(p.Name) }), ", ")
}

// awaitProofs waits until each of the other listed hosts proves that it is empty, and has the same list.
func (b bootstrapping) awaitProofs() *Plan {
	if b.o.AskedForClaim {
		return wait(InitialMembersUnproven,
			b.list.source+": a host that has data, or restores a snapshot, has asked for this one: waiting for its cluster",
			"start etcd on that host; if there is no such host, try again")
	}

	differing := b.othersWhere(func(h EmptyHost) bool { return h.Member != 0 && h.List != b.list.clusterID() })
	if len(differing) > 0 {
		return wait(InitialMembersDiffer,
			fmt.Sprintf("%s: %s, but these have another list or another cluster token: %s",
				b.list.source, b.list.roleText(), quotedNames(differing)),
			advice.Of("give all initial members the same list, and the same initial-cluster-token or none: "+
				"on the host that has the wrong one, run `elastic-etcd setup` again, or correct its settings"))
	}

	missing := b.othersWhere(func(h EmptyHost) bool { return h.Member == 0 })
	if len(missing) == 0 {
		return nil
	}

	if len(b.o.OtherSecrets) > 0 {
		return wait(InitialMembersUnproven,
			fmt.Sprintf("%s: %s, but the hosts at %q do not have the same secret as this one",
				b.list.source, b.list.roleText(), b.o.OtherSecrets),
			"copy the cluster's secret to the host that has the wrong one, and run setup or restart etcd there")
	}

	return wait(InitialMembersUnproven,
		fmt.Sprintf("%s: %s, and bootstraps only once all others have shown that they have no data (missing: %s)",
			b.list.source, b.list.roleText(), quotedNames(missing)), b.missingProofsHint(missing)).
		summarized("waiting for the other initial members: " + quotedNames(missing))
}

// missingProofsHint also says how to do without proofs, once it is likely that something keeps them from passing.
func (b bootstrapping) missingProofsHint(missing []Peer) advice.Advice {
	hint := advice.Of("start etcd on those hosts with the same settings, and open their peer ports; " +
		"if it is waiting there already, its log says why")
	if b.p.Unit == "" { // etcd's listen URLs are known only from its unit or from the variable
		hint = advice.Of("%s; if the peer port is forwarded to another port, export ETCD_LISTEN_PEER_URLS", hint)
	}

	isClosed := func(f Failure) bool {
		isMissing := slices.ContainsFunc(missing, func(p Peer) bool { return overlap(p.URLs, []string{f.URL}) })
		return isMissing && (f.Unreached || f.Request.Refused)
	}
	if b.o.Elapsed < b.p.DeadAfter || slices.ContainsFunc(b.o.Failures, isClosed) {
		return hint
	}

	return advice.Of("%s; only if the cluster has never run, and a proxy lets nothing but TLS or HTTP through to "+
		"the peer ports, give all hosts %s=%d, list only this host here, and on the others %s, so that they join it",
		hint, flagClusterSize, max(b.p.Size, b.list.size), b.o.Discovery.howToDisableBootstrap("pass "))
}
