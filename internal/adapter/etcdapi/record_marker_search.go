package etcdapi

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// markerSearch runs after a poll. It asks further servers whether a recovery or a restore has left this host behind.
type markerSearch struct {
	where    Where
	addrs    *addressRules
	prober   *prober
	targets  *targets
	findings *findings
	reader   *markerReader
}

// answersWithKnownMembers returns the answers of the poll. It also asks the members that are known only from the data
// directory, and appends their answers. It skips that step if this host's member is in an accepted list
// that no single host could have forged (joiner.AcceptedList.Certain).
func (s *markerSearch) answersWithKnownMembers(ctx context.Context) []answer {
	answers := slices.Clone(s.findings.answers)
	own := s.findings.acceptedLists[s.where.Data]
	if !hasMember(own.Members, s.where.Self) || !own.Certain() {
		answers = s.askMore(ctx, answers, s.unaskedKnownEndpoints())
	}
	return answers
}

// recoveries returns the recovery markers, each with the member that returned it, followed by an entry for
// each marker that could not be read.
func (s *markerSearch) recoveries(ctx context.Context, answers []answer) []joiner.Recovery {
	if s.where.Self == 0 || s.findings.acceptedLists[s.where.Data].Certain() {
		return s.markers(answers)
	}
	answers, unread := s.unreadableMarkers(ctx, answers)
	return append(s.markers(answers), unread...)
}

// askMore asks each of the given endpoints that has not answered yet, and appends their answers.
func (s *markerSearch) askMore(ctx context.Context, answers []answer, more []endpoint) []answer {
	var unheard []endpoint
	for _, c := range more {
		if !slices.Contains(unheard, c) && !slices.ContainsFunc(answers, func(ans answer) bool { return ans.endpoint == c }) {
			unheard = append(unheard, c)
		}
	}
	ask := func(ctx context.Context, c endpoint) answer { return s.reader.withMarker(ctx, s.prober.ask(ctx, c)) }
	return slices.AppendSeq(answers, askAll(ctx, sortedFirstN(unheard, maxRemembered), ask))
}

// markers returns the markers of recoveries and restores that client ports have returned.
func (s *markerSearch) markers(answers []answer) (list []joiner.Recovery) {
	for _, ans := range answers {
		r := joiner.Recovery{Lists: idsOf(ans.list), Claims: ans.quorumConfirmed, From: s.targets.witness(ans)}
		switch {
		case ans.leftBehind != nil:
			r.Restored, r.RecoveryMarker = ans.cluster, *ans.leftBehind
		case ans.marker != nil:
			r.RecoveryMarker = *ans.marker
		case ans.markerErr != nil && !s.where.isFromOtherCluster(ans):
			r.Unread = ans.markerErr.Error()
		default:
			continue
		}
		list = append(list, r)
	}

	slices.SortFunc(list, byWitness)
	return list
}

func byWitness(a, b joiner.Recovery) int { return cmp.Compare(a.From.URL, b.From.URL) }

// unaskedKnownEndpoints returns the addresses of the other members in this host's data that the poll has not asked, or
// whose answer it has ignored because the address was a guess.
func (s *markerSearch) unaskedKnownEndpoints() (some []endpoint) {
	others := filter.Keep(s.where.Known, func(m joiner.Member) bool { return m.ID != s.where.Self || s.where.Restores })
	for _, c := range s.addrs.remoteEndpoints(others) {
		_, asked := s.targets.depths[c]
		ignored := slices.ContainsFunc(s.findings.unconfirmed, func(ans answer) bool { return ans.endpoint == c })
		lacksAnswer := !asked || ignored
		if lacksAnswer && !s.targets.refusesPlain(c) {
			some = append(some, c)
		}
	}
	return some
}

// Sometimes a host cannot read the recovery marker. If authentication is enabled, the client port of a
// current etcd 3.5 or later reveals nothing to a host without a valid user, not even the cluster ID. The
// same is true if TLS fails, if the client port is at another address, or if etcd has started without a
// quorum. But the peer port returns the member list to anyone who can connect. The search uses that list to
// detect that a marker may exist.

// unreadableMarkers returns an "unreadable marker" entry for each server that does not list this host's
// member, unless a client port has returned that server's markers. It also returns the answers, including
// those to the requests that it has made.
//
// There is an exception if a quorum of the voters still lists this host's member. That quorum serves
// whether or not this host starts, so only a verified server of this host's own cluster gets an entry.
func (s *markerSearch) unreadableMarkers(ctx context.Context, answers []answer) (all []answer, list []joiner.Recovery) {
	locked := s.peersOfLockedPorts(answers)
	all = s.askMore(ctx, answers, slices.Collect(maps.Keys(locked)))
	suspects := filter.Keep(all, func(ans answer) bool { return s.mayHideMarker(ans, locked) })
	all = s.askMore(ctx, all, s.clientPortsForMarkers(suspects, all))
	listed := s.quorumListsOwnMember(all)
	for _, ans := range suspects {
		verifiedInOwnCluster := !s.where.isFromOtherCluster(ans) && s.addrs.verifies(ans.endpoint)
		relevant := !listed || verifiedInOwnCluster
		if relevant && !s.markersKnown(ans, all) {
			list = append(list, s.unreadableAt(ans, locked[ans.endpoint], all))
		}
	}

	slices.SortFunc(list, byWitness)
	return all, list
}

// mayHideMarker reports whether the markers of a server could affect this host, and are missing from this
// answer. A server that is still replaying its log returns an old member list. Such a list does not include
// the server itself, and is ignored. A server of another cluster matters only at an address where this host
// expects its own cluster. The parameter locked is the result of peersOfLockedPorts.
func (s *markerSearch) mayHideMarker(ans answer, locked map[endpoint]answer) bool {
	client, isLocked := locked[ans.endpoint]
	switch {
	case len(ans.list) == 0:
		return false
	case !s.where.isFromOtherCluster(ans):
		mayBeCurrent := isLocked || ans.memberAtOwnAddress() != nil
		return ans.port == peerPort && !s.where.listsOwnMember(ans) && mayBeCurrent
	case ans.port == clientPort && ans.markerErr == nil, ans.server.Major == 2: // etcd 2 cannot be restored from a snapshot
		return false
	}
	atExpectedClientPort := isLocked && s.isExpectedAddress(client.endpoint) && ans.isSameEtcd(client.endpoint)
	return s.isExpectedAddress(ans.endpoint) || s.where.Discovery.Bootstrapped(ans.cluster) || atExpectedClientPort
}

// isExpectedAddress reports whether an address is in this host's data, or was given by the operator.
func (s *markerSearch) isExpectedAddress(c endpoint) bool {
	return s.targets.named[c] || slices.ContainsFunc(s.where.Known, c.belongsTo)
}

// memberAtOwnAddress returns the member that an answer lists at the address from which the answer came, or nil.
func (a answer) memberAtOwnAddress() *joiner.Member {
	if i := slices.IndexFunc(a.list, a.belongsTo); i >= 0 {
		return &a.list[i]
	}
	return nil
}

// clientPortsForMarkers returns further client ports from which the markers of these servers might be read.
func (s *markerSearch) clientPortsForMarkers(servers, answers []answer) (clients []endpoint) {
	for _, ans := range servers {
		for _, c := range s.addrs.remoteEndpoints(ans.list) {
			if c.port == clientPort && !s.markersKnown(ans, answers) && s.targets.mayAskListed(c, ans) && !s.targets.refusesPlain(c) {
				clients = append(clients, c)
			}
		}
	}
	return clients
}

// markersKnown reports whether a client port has already returned the markers that apply to a server. For a
// restored cluster, any member will do, because all have the same markers. A recovered cluster has the same
// ID as the members that it left behind, so in that case the member lists must match too.
func (s *markerSearch) markersKnown(server answer, answers []answer) bool {
	return slices.ContainsFunc(answers, func(ans answer) bool {
		if ans.port != clientPort || ans.cluster != server.cluster || len(ans.list) == 0 {
			return false
		}
		if s.where.isFromOtherCluster(ans) {
			return ans.markerErr == nil
		}
		return slices.Equal(idsOf(ans.list), idsOf(server.list))
	})
}

func (w Where) listsOwnMember(ans answer) bool {
	return hasMember(ans.list, w.Self) && ans.cluster == w.Data
}

// quorumListsOwnMember reports whether a quorum of the voters in this host's data list this host's member
// at their peer ports.
func (s *markerSearch) quorumListsOwnMember(peers []answer) bool {
	return joiner.QuorumOf(s.where.Known, func(m joiner.Member) bool {
		return slices.ContainsFunc(peers, func(ans answer) bool {
			return ans.port == peerPort && s.targets.leadsTo(ans.endpoint, m) && s.where.listsOwnMember(ans)
		})
	})
}

// peersOfLockedPorts returns the answers of the client ports that lock this host out (see locksOut). The
// key is a peer port that probably belongs to the same server. If this host uses TLS, a plain http peer
// port is included only if the client port is verified.
func (s *markerSearch) peersOfLockedPorts(answers []answer) map[endpoint]answer {
	locked := map[endpoint]answer{}
	for _, ans := range answers {
		if !ans.locksOut() {
			continue
		}
		for _, peer := range s.peerPortsFor(ans.endpoint) {
			if !s.targets.refusesPlain(peer) || s.addrs.verifies(ans.endpoint) {
				locked[peer] = ans
			}
		}
	}
	return locked
}

// locksOut reports whether a client port is open, but reveals nothing. That also happens with the right
// password, because a login needs a quorum.
func (a answer) locksOut() bool {
	isOpen := a.server.Known() || a.accessDenied() || a.passwordWasWithheld()
	return a.port == clientPort && a.err != nil && isOpen
}

// peerPortsFor returns the peer ports that belong to a client port. If they are unknown, it returns the
// peer ports that the data directory lists on the same host, and the default peer port.
func (s *markerSearch) peerPortsFor(client endpoint) []endpoint {
	own := s.where.knownPeers(func(m joiner.Member) bool { return s.targets.leadsTo(client, m) })
	if own = append(own, s.targets.guesses[client]...); len(own) > 0 {
		return own
	}
	near := s.where.knownPeers(func(m joiner.Member) bool { return client.sameHost(endpointsOf(m)) })
	return append(near, s.addrs.guessPeer(client))
}

func (w Where) knownPeers(of func(joiner.Member) bool) (peers []endpoint) {
	for _, m := range w.Known {
		if of(m) {
			peers = append(peers, parseEndpoints(peerPort, m.PeerURLs)...)
		}
	}
	return peers
}

// unreadableAt returns the entry for a server whose marker cannot be read. The entry names the address in
// server as its source, and not the client port, because the member list came from there.
func (s *markerSearch) unreadableAt(server, client answer, answers []answer) joiner.Recovery {
	r := joiner.Recovery{From: s.targets.witness(server), Lists: idsOf(server.list), Unread: whyUnreadable(server, client, answers)}
	r.From.Peer = server.port == peerPort
	r.From.Named = r.From.Named || s.targets.named[client.endpoint]
	if m := server.memberAtOwnAddress(); m != nil && r.From.Peer {
		r.From.Member = m.ID
	}
	if s.where.isFromOtherCluster(server) {
		r.Restored = server.cluster
	}
	return r
}

// whyUnreadable returns the error of the client port that belongs to a server.
func whyUnreadable(server, locked answer, answers []answer) string {
	why := cmp.Or(server.markerErr, locked.err)
	for _, ans := range answers {
		if m := server.memberAtOwnAddress(); why == nil && m != nil && ans.belongsTo(*m) {
			why = cmp.Or(ans.markerErr, ans.err, ans.quorumErr)
		}
	}
	if why == nil {
		return "this host reaches no client URL of that member"
	}
	return why.Error()
}
