package etcdapi

import (
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// targets has the addresses of one poll, and how each became known. That decides to which member an answer from the
// address may be attributed.
type targets struct {
	thorough bool
	addrs    *addressRules
	resolved *dialedIPs

	explicit         map[endpoint]bool       // URLs that the operator gave with an explicit scheme
	skippedPlainHTTP map[endpoint]bool       // not asked because of plain http
	named            map[endpoint]bool       // given by the operator
	guesses          map[endpoint][]endpoint // guessed client ports, with the peer ports they were guessed from
	peerGuesses      map[endpoint]endpoint   // guessed peer ports, with the client port they were guessed from
	givenOrListed    map[endpoint]bool       // given or listed, so not a guess
	depths           map[endpoint]int        // every asked endpoint, with its distance from a given address
	requestTimes     map[endpoint]time.Time  // when each endpoint was asked
}

func newTargets(thorough bool, addrs *addressRules, resolved *dialedIPs) *targets {
	return &targets{
		thorough:         thorough,
		addrs:            addrs,
		resolved:         resolved,
		explicit:         map[endpoint]bool{},
		skippedPlainHTTP: map[endpoint]bool{},
		named:            map[endpoint]bool{},
		guesses:          map[endpoint][]endpoint{},
		peerGuesses:      map[endpoint]endpoint{},
		givenOrListed:    map[endpoint]bool{},
		depths:           map[endpoint]int{},
		requestTimes:     map[endpoint]time.Time{},
	}
}

// If only the peer URL of a member is known, a poll guesses its client port: Config.ClientPort on the same
// host. That port may belong to another etcd, whose answer must not lead this host into the wrong cluster.

// isOnlyGuessed reports whether an endpoint is only a guess. A thorough poll accepts the
// guessed client port of this host, as etcdctl does.
func (t *targets) isOnlyGuessed(c endpoint) bool {
	acceptedAsOwn := t.thorough && t.isGuessedOwnPort(c)
	return len(t.guesses[c]) > 0 && !t.givenOrListed[c] && !acceptedAsOwn
}

// isFromNamedAddress reports whether the operator gave the address of an answer. A guessed client port counts too, if
// the operator gave the peer port from which it was guessed, and the answer lists that peer port.
func (t *targets) isFromNamedAddress(ans answer) bool {
	return t.named[ans.endpoint] || slices.ContainsFunc(t.guesses[ans.endpoint], func(peer endpoint) bool {
		return t.named[peer] && ans.lists(peer)
	})
}

// isNamedOrOwn reports whether an address, or the peer URL from which it was guessed, was given by the operator or
// belongs to this host.
func (t *targets) isNamedOrOwn(c endpoint) bool {
	return t.isNamedOrGuessedFromNamed(c) || t.addrs.isOwnPeer(c) || slices.ContainsFunc(t.guesses[c], t.addrs.isOwnPeer)
}

// guessOrigin returns the peer URL from which a client port was guessed, or "" if it is
// not a guess.
func (t *targets) guessOrigin(c endpoint) string {
	if !t.isOnlyGuessed(c) {
		return ""
	}
	return t.guesses[c][0].url
}

// leadsTo reports whether an endpoint is one of a member's addresses, or was guessed from one of them.
func (t *targets) leadsTo(c endpoint, m joiner.Member) bool {
	known := endpointsOf(m)
	return slices.Contains(known, c) || slices.ContainsFunc(t.guesses[c], func(peer endpoint) bool { return slices.Contains(known, peer) })
}

// isGuessedOwnPort reports whether an endpoint is a client port that is known only because it was guessed from
// this host's own peer URL.
func (t *targets) isGuessedOwnPort(c endpoint) bool {
	return !t.givenOrListed[c] && slices.ContainsFunc(t.guesses[c], t.addrs.isOwnPeer)
}

// peerGuessOrigin returns the client port from which a peer port was guessed. It returns false if the peer port
// was not guessed, or if an answer has listed it too.
func (t *targets) peerGuessOrigin(c endpoint) (client endpoint, guessed bool) {
	client, guessed = t.peerGuesses[c]
	return client, guessed && !t.givenOrListed[c]
}

// isFrom reports whether the answer came from member m.
//
// A peer port does not identify its member, so the cluster ID and the address must match. A client port
// reports its member ID, but any server can forge that. So its address must also belong to the member, be
// guessed from the member's peer URL, be given by the operator, or be verified by TLS. Guessed addresses
// are accepted because many members advertise only localhost.
func (t *targets) isFrom(ans answer, cluster joiner.ID, m joiner.Member) bool {
	switch {
	case ans.cluster != cluster:
		return false
	case ans.port == peerPort:
		return ans.displacedMember != m.ID && ans.belongsTo(m)
	}
	if ans.member != m.ID {
		return false
	}
	return t.leadsTo(ans.endpoint, m) || t.named[ans.endpoint] || t.addrs.verifies(ans.endpoint)
}

// isElsewhere reports whether an endpoint is on a host that the member's peer URLs name, and that host is
// not this one.
func (t *targets) isElsewhere(c endpoint, m joiner.Member) bool {
	isOn := func(u string) bool { return t.resolved.host(u) == t.resolved.host(c.url) }
	return slices.ContainsFunc(m.PeerURLs, isOn) && !slices.ContainsFunc(t.addrs.ownPeerURLs, isOn)
}

// isNamedOrGuessedFromNamed reports whether the operator gave this address, or the peer URL from which
// it was guessed.
func (t *targets) isNamedOrGuessedFromNamed(c endpoint) bool {
	return t.named[c] || slices.ContainsFunc(t.guesses[c], func(peer endpoint) bool { return t.named[peer] })
}

func (t *targets) guessOrigins(c endpoint) []string {
	var urls []string
	for _, peer := range t.guesses[c] {
		urls = append(urls, peer.url)
	}
	return urls
}

// isAt reports whether an endpoint belongs to a member or its host, or is verified by TLS. Any other
// address may lead elsewhere, even if the operator gave it, so its answer does not prove who the leader is.
func (t *targets) isAt(c endpoint, m joiner.Member) bool {
	return t.leadsTo(c, m) || c.sameHost(endpointsOf(m)) || t.addrs.verifies(c)
}

func (t *targets) refusesPlain(c endpoint) bool { return t.addrs.refusesPlain(c) && !t.explicit[c] }

// mayAskListed reports whether an endpoint that an answer lists may be asked. If only the peers use TLS, a
// plain http client port may be asked if a verified peer lists it. With --peer-auto-tls no peer can be
// verified, so any peer with an auto-TLS certificate is enough.
func (t *targets) mayAskListed(c endpoint, from answer) bool {
	plain := c.port == clientPort && strings.HasPrefix(c.url, "http://") && !t.explicit[c]
	return !plain || t.addrs.allowPlainHTTP.Load() || !t.addrs.requiresTLS[peerPort] || t.addrs.verifies(from.endpoint) || from.autoTLS
}

func (t *targets) witness(ans answer) joiner.Witness {
	return joiner.Witness{
		URL:      ans.url,
		Member:   ans.member,
		Verified: t.addrs.verifies(ans.endpoint),
		Named:    t.isNamedOrGuessedFromNamed(ans.endpoint),
		For:      t.guessOrigins(ans.endpoint),
		IP:       t.resolved.ip(ans.url),
	}
}

// askedAt returns, for each member, the latest time at which one of its addresses was asked.
func (t *targets) askedAt(members []joiner.Member) map[joiner.ID]time.Time {
	at := map[joiner.ID]time.Time{}
	for _, m := range members {
		for _, c := range endpointsOf(m) {
			if asked := t.requestTimes[c]; asked.After(at[m.ID]) {
				at[m.ID] = asked
			}
		}
	}
	return at
}
