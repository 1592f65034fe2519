package etcdapi

import (
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// Plain http does not prove who answers. If this host has TLS files, it asks an http
// URL only if the operator gave that URL.

// verifies reports whether TLS verifies an endpoint by a CA that the operator gave. The
// system's CAs do not count, because they sign certificates for strangers too.
func (a *API) verifies(c endpoint) bool {
	return a.hasCA[c.port] && strings.HasPrefix(c.url, "https://")
}

func anyHTTPS(urls []string) bool {
	return slices.ContainsFunc(urls, func(u string) bool { return strings.HasPrefix(u, "https://") })
}

// refusesPlain reports whether a URL is plain http although this host has TLS.
func (a *API) refusesPlain(c endpoint) bool {
	return strings.HasPrefix(c.url, "http://") && a.requiresTLS[c.port] && !a.allowPlainHTTP.Load()
}

// remoteEndpoints returns the addresses of members, except for the loopback addresses of members on other
// hosts. Many members advertise localhost, where any user of this host could answer in their name.
func (a *API) remoteEndpoints(list []joiner.Member) (some []endpoint) {
	for _, m := range list {
		for _, c := range endpointsOf(m) {
			if !a.isForeignLoopback(c, m) {
				some = append(some, c)
			}
		}
	}
	return some
}

// isForeignLoopback reports whether an address is a loopback address of a member that runs on another host.
func (a *API) isForeignLoopback(c endpoint, m joiner.Member) bool {
	onThisHost := slices.ContainsFunc(m.PeerURLs, func(u string) bool { return joiner.Loopback(u) || slices.Contains(a.ownPeerURLs, u) })
	return joiner.Loopback(c.url) && !onThisHost
}

// usableClientURLs returns the advertised client URLs of a member that this host may ask. It leaves out the
// loopback addresses of other hosts, and plain http if this host uses TLS.
func (a *API) usableClientURLs(m joiner.Member) (urls []string) {
	for _, c := range parseEndpoints(clientPort, m.ClientURLs) {
		if !a.isForeignLoopback(c, m) && !a.refusesPlain(c) {
			urls = append(urls, c.url)
		}
	}
	return urls
}

// reachedAndUsableURLs returns the URL at which a member has answered, which may be "", and its usableClientURLs.
func (a *API) reachedAndUsableURLs(m joiner.Member) []string {
	return slices.Compact(append([]string{m.Health.Reached}, a.usableClientURLs(m)...))
}

// localMember returns the member whose etcd runs on this host, if the data directory and the settings agree
// on its peer URLs. Otherwise it returns the zero Member, because the host has moved or has a copy of the
// data, and the member with this ID may then run on another host.
func (a *API) localMember(where Where) joiner.Member {
	self, _ := memberOf(where.Known, where.Self)
	if !where.Running || where.Restores || !identicalURLs(self.PeerURLs, a.ownPeerURLs) {
		return joiner.Member{}
	}
	return self
}

// guessClient returns the likely client endpoint of a member whose peer URL is known.
func (a *API) guessClient(peer endpoint) endpoint {
	u, err := url.Parse(peer.url)
	if err != nil {
		return endpoint{}
	}
	scheme := a.clientScheme
	if u.Scheme == "https" || a.allowPlainHTTP.Load() {
		scheme = u.Scheme
	}
	return endpoint{clientPort, origin(scheme, net.JoinHostPort(u.Hostname(), strconv.Itoa(a.clientPort)))}
}

func (a *API) guessPeer(client endpoint) endpoint {
	u, err := url.Parse(client.url)
	if err != nil {
		return endpoint{}
	}
	return endpoint{peerPort, origin(u.Scheme, net.JoinHostPort(u.Hostname(), strconv.Itoa(a.peerPort)))}
}
