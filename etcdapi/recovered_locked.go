package etcdapi

import (
	"context"
	"errors"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// With auth on, the client port of a current etcd 3.5 or later tells a host without a valid user
// nothing, not even its cluster. But the peer port lists the members to all that connect.

// lockedOut returns a mark that cannot be read for each server of this host's cluster that denies
// access, and whose peer port does not list this host's member.
//
// The list of a peer port alone does not count: it may be the old one of a server that has just
// started. One that denies access has opened its client port, so it has had a quorum.
func (l *probe) lockedOut(ctx context.Context, answers []answer) (list []joiner.Recovery) {
	locked := l.lockedPeers(answers)
	for _, ans := range l.answersOf(ctx, locked) {
		if _, listed := memberOf(ans.list, l.where.Self); ans.cluster == l.where.Data && !listed {
			list = append(list, l.unreadAt(ans, locked[ans.endpoint]))
		}
	}
	return list
}

// lockedPeers returns the answers that deny access, by the peer ports that their servers may have.
func (l *probe) lockedPeers(answers []answer) map[endpoint]answer {
	locked := map[endpoint]answer{}
	for _, ans := range answers {
		if !errors.As(ans.err, new(authError)) && !errors.Is(ans.err, errUntrusted) {
			continue
		}
		for _, peer := range l.peersBeside(ans.endpoint) {
			if !l.tooPlain(peer) {
				locked[peer] = ans
			}
		}
	}
	return locked
}

// peersBeside returns the peer ports that belong to a client port. It guesses one if none is known.
func (l *probe) peersBeside(client endpoint) []endpoint {
	peers := slices.Clone(l.guesses[client])
	for _, m := range l.where.Known {
		if l.leadsTo(client, m) {
			peers = append(peers, parseEndpoints(peerPort, m.PeerURLs)...)
		}
	}
	if len(peers) == 0 {
		return []endpoint{l.api.guessPeer(client)}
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
