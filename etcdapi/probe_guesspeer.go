package etcdapi

import (
	"net"
	"net/url"
	"slices"
	"strconv"

	"github.com/sttts/elastic-etcd/joiner"
)

// An etcd that starts without a quorum accepts connections on its client port but does
// not answer there. It answers on its peer port. So a thorough Look also asks the usual
// peer ports on the hosts of the given client URLs.

// askGuessedPeers asks the likely peer ports of the client endpoints that the operator gave.
func (l *lookState) askGuessedPeers() {
	if !l.api.thorough {
		return
	}
	for _, client := range l.api.endpoints {
		peer := l.api.guessPeer(client)
		if _, asked := l.depths[peer]; !asked {
			l.peerGuesses[peer] = client
			l.ask(peer, 0)
		}
	}
}

func (a *API) guessPeer(client endpoint) endpoint {
	u, err := url.Parse(client.url)
	if err != nil {
		return endpoint{}
	}
	return endpoint{peerPort, origin(u.Scheme, net.JoinHostPort(u.Hostname(), strconv.Itoa(a.peerPort)))}
}

// peerGuessOrigin returns the client port from which a peer port was guessed. It returns false if the peer port
// was not guessed, or if an answer has listed it too.
func (l *lookState) peerGuessOrigin(c endpoint) (client endpoint, guessed bool) {
	client, guessed = l.peerGuesses[c]
	return client, guessed && !l.givenOrListed[c]
}

// isSameEtcd reports whether the answer of a peer port comes from the same etcd as the given client port.
// That is not obvious, because several etcd processes may run on one host. The answer must list a member
// with that client URL. It is also enough if the member at this peer port advertises no client URL on that
// host, for example only localhost, because then nothing contradicts the guess.
func (l *lookState) isSameEtcd(ans answer, client endpoint) bool {
	return slices.ContainsFunc(ans.list, func(m joiner.Member) bool {
		clients := parseEndpoints(clientPort, m.ClientURLs)
		advertisesElsewhere := slices.Contains(endpointsOf(m), ans.endpoint) && !client.sameHost(clients)
		return slices.Contains(clients, client) || advertisesElsewhere
	})
}
