package etcdapi

import (
	"context"
	"errors"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// With auth on, the client port of a current etcd 3.5 or later tells a host without a valid user
// nothing, not even its cluster. But the peer port lists the members to all that connect.

// lockedOut returns a mark that cannot be read for each server of this host's cluster that keeps this
// host out, and whose peer port does not list this host's member. Beside a quorum that lists it,
// only a verified one counts: that quorum serves with or without this host.
func (l *probe) lockedOut(ctx context.Context, answers []answer) (list []joiner.Recovery) {
	locked := l.lockedPeers(answers)
	peers := l.answersOf(ctx, locked)
	listed := l.quorumLists(peers)
	for _, ans := range peers {
		if ans.cluster == l.where.Data && !l.listsSelf(ans) && (!listed || l.api.verifies(ans.endpoint)) {
			list = append(list, l.unreadAt(ans, locked[ans.endpoint]))
		}
	}
	return list
}

func (l *probe) listsSelf(ans answer) bool {
	_, listed := memberOf(ans.list, l.where.Self)
	return listed && ans.cluster == l.where.Data
}

// quorumLists reports whether more than half of the voters of this host's data list its member at their
// peer ports.
func (l *probe) quorumLists(peers []answer) bool {
	voters, with := 0, 0
	for _, m := range l.where.Known {
		if m.Learner {
			continue
		}
		voters++
		if slices.ContainsFunc(peers, func(ans answer) bool { return l.leadsTo(ans.endpoint, m) && l.listsSelf(ans) }) {
			with++
		}
	}
	return 2*with > voters
}

// lockedPeers returns the answers that keep this host out, by the peer ports that their servers may
// have. A host with TLS asks a plain one only beside a client port that it has verified.
func (l *probe) lockedPeers(answers []answer) map[endpoint]answer {
	locked := map[endpoint]answer{}
	for _, ans := range answers {
		if !ans.locked() {
			continue
		}
		for _, peer := range l.peersBeside(ans.endpoint) {
			if !l.tooPlain(peer) || l.api.verifies(ans.endpoint) {
				locked[peer] = ans
			}
		}
	}
	return locked
}

// locked reports whether a client port is open, and tells nothing. Without a quorum, even the right
// password fails. That of an etcd that has just started is not open, and its list may be any old one.
func (a answer) locked() bool {
	return a.port == clientPort && a.err != nil && (a.server.Known() || errors.As(a.err, new(authError)) || a.wantedPassword())
}

// peersBeside returns the peer ports that belong to a client port, or else those that the data knows on
// its host, and the usual one.
func (l *probe) peersBeside(client endpoint) []endpoint {
	own := l.knownPeers(func(m joiner.Member) bool { return l.leadsTo(client, m) })
	if own = append(own, l.guesses[client]...); len(own) > 0 {
		return own
	}
	near := l.knownPeers(func(m joiner.Member) bool { return client.sameHost(endpointsOf(m)) })
	return append(near, l.api.guessPeer(client))
}

func (l *probe) knownPeers(of func(joiner.Member) bool) (peers []endpoint) {
	for _, m := range l.where.Known {
		if of(m) {
			peers = append(peers, parseEndpoints(peerPort, m.PeerURLs)...)
		}
	}
	return peers
}

// answersOf returns the answers of these peer ports. It asks those that the probe has not heard.
func (l *probe) answersOf(ctx context.Context, peers map[endpoint]answer) (all []answer) {
	var unheard []endpoint
	for peer := range peers {
		if i := slices.IndexFunc(l.answers, func(ans answer) bool { return ans.endpoint == peer }); i >= 0 {
			all = append(all, l.answers[i])
		} else {
			unheard = append(unheard, peer)
		}
	}
	return slices.AppendSeq(all, askAll(ctx, unheard, l.api.ask))
}

// unreadAt makes the peer port the witness, as the list is its word.
func (l *probe) unreadAt(peer, client answer) joiner.Recovery {
	from := joiner.Witness{
		URL: peer.url, Peer: true, Verified: l.api.verifies(peer.endpoint), IP: l.api.resolved.ip(peer.url),
		Named: l.named[peer.endpoint] || l.named[client.endpoint],
	}
	if i := slices.IndexFunc(peer.list, func(m joiner.Member) bool { return slices.Contains(endpointsOf(m), peer.endpoint) }); i >= 0 {
		from.Member = peer.list[i].ID
	}
	return joiner.Recovery{From: from, Lists: idsOf(peer.list), Unread: client.err.Error()}
}
