package etcdapi

import (
	"fmt"
	"slices"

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

// mayUse reports whether an answer may be used. The answer of a guessed client port is used only if it
// lists a member at the peer port from which it was guessed, or if its cluster is known from this host's
// data or from another answer. For a guessed peer port, see isSameEtcd.
func (l *lookState) mayUse(ans answer) bool {
	if client, guessed := l.peerGuessOrigin(ans.endpoint); guessed && ans.isComplete() && !l.isSameEtcd(ans, client) {
		return false
	}
	return !ans.isComplete() || !l.isOnlyGuessed(ans.endpoint) || l.listsGuessOrigin(ans) || ans.cluster == l.where.Data ||
		slices.ContainsFunc(l.answers, func(other answer) bool { return other.cluster == ans.cluster })
}

func (l *lookState) listsGuessOrigin(ans answer) bool {
	return slices.ContainsFunc(l.guesses[ans.endpoint], ans.lists)
}

// lists reports whether the answer lists a member at this address. It ignores the scheme, because for an
// address that was given without one, the scheme is a guess too.
func (a answer) lists(c endpoint) bool {
	return slices.ContainsFunc(a.listedEndpoints(), func(listed endpoint) bool { return listed.port == c.port && listed.address() == c.address() })
}

// isFromNamedAddress reports whether the operator gave the address of an answer. A guessed client port counts too, if
// the operator gave the peer port from which it was guessed, and the answer lists that peer port.
func (l *lookState) isFromNamedAddress(ans answer) bool {
	return l.named[ans.endpoint] || slices.ContainsFunc(l.guesses[ans.endpoint], func(peer endpoint) bool {
		return l.named[peer] && ans.lists(peer)
	})
}

// markGuessesNamed treats the guessed client ports of these peers as given by the operator.
func (l *lookState) markGuessesNamed(peers []endpoint) {
	for _, peer := range peers {
		l.named[l.api.guessClient(peer)] = true
	}
}

// countNamedAddresses counts the addresses given by the operator at which a cluster answers,
// directly or at the guessed client port.
func (l *lookState) countNamedAddresses(cluster joiner.ID) int {
	n := 0
	for c := range l.named {
		if slices.ContainsFunc(l.answers, func(ans answer) bool {
			reachedThrough := ans.endpoint == c || slices.Contains(l.guesses[ans.endpoint], c)
			return ans.cluster == cluster && reachedThrough
		}) {
			n++
		}
	}
	return n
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

// clustersListing returns the clusters that have a member at an address. It uses accepted member lists,
// lists from addresses that the operator gave, lists received over verified TLS, and this host's data.
func (l *lookState) clustersListing(c endpoint) []joiner.ID {
	var ids []joiner.ID
	for _, ans := range l.answers {
		credible := l.supportsAcceptedList(ans) || l.isFromNamedAddress(ans) || l.api.verifies(ans.endpoint)
		if credible && slices.Contains(ans.listedEndpoints(), c) {
			ids = append(ids, ans.cluster)
		}
	}
	if slices.ContainsFunc(l.where.Known, func(m joiner.Member) bool { return l.leadsTo(c, m) }) {
		ids = append(ids, l.where.Data)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// leadsTo reports whether an endpoint is one of a member's addresses, or was guessed from one of them.
func (l *lookState) leadsTo(c endpoint, m joiner.Member) bool {
	known := endpointsOf(m)
	return slices.Contains(known, c) || slices.ContainsFunc(l.guesses[c], func(peer endpoint) bool { return slices.Contains(known, peer) })
}

// isWrongGuess reports whether a member list shows that a client port was guessed wrongly: the member from
// whose peer URL it was guessed does not advertise it.
func (l *lookState) isWrongGuess(c endpoint) bool {
	return !l.givenOrListed[c] && slices.ContainsFunc(l.answers, func(other answer) bool {
		return slices.ContainsFunc(other.list, func(m joiner.Member) bool {
			return m.Started() && l.leadsTo(c, m) && !slices.Contains(endpointsOf(m), c)
		})
	})
}

// isGuessedOwnPort reports whether an endpoint is a client port that is known only because it was guessed from
// this host's own peer URL.
func (l *lookState) isGuessedOwnPort(c endpoint) bool {
	return !l.givenOrListed[c] && slices.ContainsFunc(l.guesses[c], func(peer endpoint) bool { return slices.Contains(l.api.ownPeerURLs, peer.url) })
}

// ignoredGuesses returns a failure for each answer of a guessed endpoint that was not used.
func (l *lookState) ignoredGuesses() []joiner.Failure {
	var list []joiner.Failure
	for _, ans := range l.unconfirmed {
		if l.isWrongGuess(ans.endpoint) || len(l.guesses[ans.endpoint]) == 0 {
			continue
		}
		list = append(list, joiner.Failure{URL: ans.url, Error: fmt.Sprintf(
			"ignored: an etcd of cluster %s answers, but that cluster has no member at %s (if its client port is not %d, set --client-port)",
			ans.cluster, l.guesses[ans.endpoint][0].url, l.api.clientPort)})
	}
	return list
}
