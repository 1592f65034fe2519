package etcdapi

import (
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// If only the peer URL of a member is known, a Look guesses its client port: Config.ClientPort on the same
// host. That port may belong to another etcd, whose answer must not lead this host into the wrong cluster.

// isOnlyGuessed reports whether an endpoint is only a guess. A thorough Look accepts the
// guessed client port of this host, as etcdctl does.
func (l *lookState) isOnlyGuessed(c endpoint) bool {
	acceptedAsOwn := l.api.thorough && l.isGuessedOwnPort(c)
	return len(l.guesses[c]) > 0 && !l.givenOrListed[c] && !acceptedAsOwn
}

// isFromNamedAddress reports whether the operator gave the address of an answer. A guessed client port counts too, if
// the operator gave the peer port from which it was guessed, and the answer lists that peer port.
func (l *lookState) isFromNamedAddress(ans answer) bool {
	return l.named[ans.endpoint] || slices.ContainsFunc(l.guesses[ans.endpoint], func(peer endpoint) bool {
		return l.named[peer] && ans.lists(peer)
	})
}

// isNamedOrOwn reports whether an address, or the peer URL from which it was guessed, was given by the operator or
// belongs to this host.
func (l *lookState) isNamedOrOwn(c endpoint) bool {
	return slices.ContainsFunc(slices.Concat(l.guesses[c], []endpoint{c}), func(c endpoint) bool { return l.named[c] || slices.Contains(l.api.ownPeerURLs, c.url) })
}

// guessOrigin returns the peer URL from which a client port was guessed, or "" if it is
// not a guess.
func (l *lookState) guessOrigin(c endpoint) string {
	if !l.isOnlyGuessed(c) {
		return ""
	}
	return l.guesses[c][0].url
}

// leadsTo reports whether an endpoint is one of a member's addresses, or was guessed from one of them.
func (l *lookState) leadsTo(c endpoint, m joiner.Member) bool {
	known := endpointsOf(m)
	return slices.Contains(known, c) || slices.ContainsFunc(l.guesses[c], func(peer endpoint) bool { return slices.Contains(known, peer) })
}

// isGuessedOwnPort reports whether an endpoint is a client port that is known only because it was guessed from
// this host's own peer URL.
func (l *lookState) isGuessedOwnPort(c endpoint) bool {
	return !l.givenOrListed[c] && slices.ContainsFunc(l.guesses[c], func(peer endpoint) bool { return slices.Contains(l.api.ownPeerURLs, peer.url) })
}

// peerGuessOrigin returns the client port from which a peer port was guessed. It returns false if the peer port
// was not guessed, or if an answer has listed it too.
func (l *lookState) peerGuessOrigin(c endpoint) (client endpoint, guessed bool) {
	client, guessed = l.peerGuesses[c]
	return client, guessed && !l.givenOrListed[c]
}

// isFrom reports whether the answer came from member m.
//
// A peer port does not identify its member, so the cluster ID and the address must match. A client port
// reports its member ID, but any server can forge that. So its address must also belong to the member, be
// guessed from the member's peer URL, be given by the operator, or be verified by TLS. Guessed addresses
// are accepted because many members advertise only localhost.
func (l *lookState) isFrom(ans answer, cluster joiner.ID, m joiner.Member) bool {
	switch {
	case ans.cluster != cluster:
		return false
	case ans.port == peerPort:
		return ans.displacedMember != m.ID && ans.belongsTo(m)
	}
	if ans.member != m.ID {
		return false
	}
	return l.leadsTo(ans.endpoint, m) || l.named[ans.endpoint] || l.api.verifies(ans.endpoint)
}

// isElsewhere reports whether an endpoint is on a host that the member's peer URLs name, and that host is
// not this one.
func (l *lookState) isElsewhere(c endpoint, m joiner.Member) bool {
	isOn := func(u string) bool { return l.api.resolved.host(u) == l.api.resolved.host(c.url) }
	return slices.ContainsFunc(m.PeerURLs, isOn) && !slices.ContainsFunc(l.api.ownPeerURLs, isOn)
}

// isNamedOrGuessedFromNamed reports whether the operator gave this address, or the peer URL from which
// it was guessed.
func (l *lookState) isNamedOrGuessedFromNamed(c endpoint) bool {
	return l.named[c] || slices.ContainsFunc(l.guesses[c], func(peer endpoint) bool { return l.named[peer] })
}

func (l *lookState) guessOrigins(c endpoint) []string {
	var urls []string
	for _, peer := range l.guesses[c] {
		urls = append(urls, peer.url)
	}
	return urls
}

// isAt reports whether an endpoint belongs to a member or its host, or is verified by TLS. Any other
// address may lead elsewhere, even if the operator gave it, so its answer does not prove who the leader is.
func (l *lookState) isAt(c endpoint, m joiner.Member) bool {
	return l.leadsTo(c, m) || c.sameHost(endpointsOf(m)) || l.api.verifies(c)
}

// refusesPlain reports whether an endpoint must be skipped because it uses plain http.
func (l *lookState) refusesPlain(c endpoint) bool { return l.api.refusesPlain(c) && !l.explicit[c] }

// mayAskListed reports whether an endpoint that an answer lists may be asked. If only the peers use TLS, a
// plain http client port may be asked if a verified peer lists it. With --peer-auto-tls no peer can be
// verified, so any peer with an auto-TLS certificate is enough.
func (l *lookState) mayAskListed(c endpoint, from answer) bool {
	plain := c.port == clientPort && strings.HasPrefix(c.url, "http://") && !l.explicit[c]
	return !plain || l.api.allowPlainHTTP.Load() || !l.api.requiresTLS[peerPort] || l.api.verifies(from.endpoint) || from.autoTLS
}

func (l *lookState) witness(ans answer) joiner.Witness {
	return joiner.Witness{
		URL: ans.url, Member: ans.member, Verified: l.api.verifies(ans.endpoint), Named: l.isNamedOrGuessedFromNamed(ans.endpoint), For: l.guessOrigins(ans.endpoint), IP: l.api.resolved.ip(ans.url),
	}
}

// askedAt returns, for each member, the latest time at which one of its addresses was asked.
func (l *lookState) askedAt(members []joiner.Member) map[joiner.ID]time.Time {
	at := map[joiner.ID]time.Time{}
	for _, m := range members {
		for _, c := range endpointsOf(m) {
			if asked := l.requestTimes[c]; asked.After(at[m.ID]) {
				at[m.ID] = asked
			}
		}
	}
	return at
}
