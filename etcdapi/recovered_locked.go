package etcdapi

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// With auth on, the client port of a current etcd 3.5 or later tells a host without a valid user
// nothing, not even its cluster. Nor does one whose TLS fails, that listens elsewhere, or whose etcd
// has started without a quorum. But the peer port lists the members to all that connect.

// lockedOut returns a mark that cannot be read for each server that does not list this host's member,
// if no client port has told its marks. Beside a quorum that lists the member, only a verified one
// of this host's cluster counts: that quorum serves with or without this host. lockedOut also
// returns the answers, with those that it has asked for.
func (l *probe) lockedOut(ctx context.Context, answers []answer) (all []answer, list []joiner.Recovery) {
	locked := l.lockedPeers(answers)
	all = l.askMore(ctx, answers, slices.Collect(maps.Keys(locked)))
	suspects := slices.DeleteFunc(slices.Clone(all), func(ans answer) bool { return !l.suspect(ans, locked) })
	all = l.askMore(ctx, all, l.clientsOf(suspects, all))
	listed := l.quorumLists(all)
	for _, ans := range suspects {
		if !l.told(ans, all) && (!listed || !l.servesOther(ans) && l.api.verifies(ans.endpoint)) {
			list = append(list, l.unreadAt(ans, locked[ans.endpoint], all))
		}
	}
	slices.SortFunc(list, byWitness)
	return all, list
}

// suspect reports whether the marks of a server matter, and this answer does not have them. A server
// that replays its log gives any old list, which does not have that server yet. Other clusters
// matter only where this host expects its own.
func (l *probe) suspect(ans answer, locked map[endpoint]answer) bool {
	client, isLocked := locked[ans.endpoint]
	switch {
	case len(ans.list) == 0:
		return false
	case !l.servesOther(ans):
		return ans.port == peerPort && !l.listsSelf(ans) && (isLocked || ans.itself() != nil)
	case ans.port == clientPort && ans.unread == nil, ans.server.Major == 2: // no snapshot is of an etcd 2
		return false
	}
	return l.expects(ans.endpoint) || l.where.Discovery.Founded(ans.cluster) || isLocked && l.expects(client.endpoint) && l.isBeside(ans, client.endpoint)
}

// expects reports whether this host's data or the operator gives an address.
func (l *probe) expects(c endpoint) bool {
	return l.named[c] || slices.ContainsFunc(l.where.Known, func(m joiner.Member) bool { return slices.Contains(endpointsOf(m), c) })
}

// itself returns the member that an answer lists at its own address, or nil.
func (a answer) itself() *joiner.Member {
	if i := slices.IndexFunc(a.list, func(m joiner.Member) bool { return slices.Contains(endpointsOf(m), a.endpoint) }); i >= 0 {
		return &a.list[i]
	}
	return nil
}

// clientsOf returns the client ports that may yet tell the marks of these servers.
func (l *probe) clientsOf(servers, answers []answer) (clients []endpoint) {
	for _, ans := range servers {
		for _, c := range l.api.remoteEndpoints(ans.list) {
			if c.port == clientPort && !l.told(ans, answers) && l.mayLearn(c, ans) && !l.refusesPlain(c) {
				clients = append(clients, c)
			}
		}
	}
	return clients
}

// told reports whether a client port has spoken for a server. All members of a restored cluster have
// its marks. The members of a recovered one share their cluster ID with those that were left behind.
func (l *probe) told(server answer, answers []answer) bool {
	return slices.ContainsFunc(answers, func(ans answer) bool {
		if ans.port != clientPort || ans.cluster != server.cluster || len(ans.list) == 0 {
			return false
		}
		if l.servesOther(ans) {
			return ans.unread == nil
		}
		return slices.Equal(idsOf(ans.list), idsOf(server.list))
	})
}

func (l *probe) listsSelf(ans answer) bool {
	_, listed := memberOf(ans.list, l.where.Self)
	return listed && ans.cluster == l.where.Data
}

// quorumLists reports whether a quorum of the voters in this host's data list this host's member
// at their peer ports.
func (l *probe) quorumLists(peers []answer) bool {
	return joiner.QuorumOf(l.where.Known, func(m joiner.Member) bool {
		return slices.ContainsFunc(peers, func(ans answer) bool { return ans.port == peerPort && l.leadsTo(ans.endpoint, m) && l.listsSelf(ans) })
	})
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
			if !l.refusesPlain(peer) || l.api.verifies(ans.endpoint) {
				locked[peer] = ans
			}
		}
	}
	return locked
}

// locked reports whether a client port is open, and tells nothing. Without a quorum, even the right
// password fails.
func (a answer) locked() bool {
	return a.port == clientPort && a.err != nil && (a.server.Known() || a.hidden() || a.wantedPassword())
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

// unreadAt makes the server the witness, as the list is its word.
func (l *probe) unreadAt(server, client answer, answers []answer) joiner.Recovery {
	r := joiner.Recovery{From: l.witness(server), Lists: idsOf(server.list), Unread: whyUnread(server, client, answers)}
	r.From.Peer, r.From.Named = server.port == peerPort, r.From.Named || l.named[client.endpoint]
	if m := server.itself(); m != nil && r.From.Peer {
		r.From.Member = m.ID
	}
	if l.servesOther(server) {
		r.Restored = server.cluster
	}
	return r
}

// whyUnread returns the error of the client port that belongs to a server.
func whyUnread(server, locked answer, answers []answer) string {
	why := cmp.Or(server.unread, locked.err)
	for _, ans := range answers {
		if m := server.itself(); why == nil && m != nil && slices.Contains(endpointsOf(*m), ans.endpoint) {
			why = cmp.Or(ans.unread, ans.err, ans.doubt)
		}
	}
	if why == nil {
		return "this host reaches no client URL of that member"
	}
	return why.Error()
}
