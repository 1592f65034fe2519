package etcdapi

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// This file decides which servers may get the password. Addresses come from anyone who
// can write to a discovery service, and a forged server asks for a password too.

var (
	errPlainHTTP = authError{reason: joiner.AuthFailed, err: errors.New("the password is not sent over plain http, because TLS files are given (to send it anyway, add the URL to -endpoints)")}
	// errUntrusted does not mean that access was denied: another answer may show that
	// the server is a member.
	errUntrusted  = errors.New("it asks for the password, which is sent only to addresses in -endpoints or another source that you gave, to servers that -cacert verifies, and to members that two hosts list")
	errNotOwnEtcd = errors.New("it asks for the password, which a server on this host gets only while etcd runs on this host's data, or if its URL is in -endpoints")
)

// checkPasswordAllowed returns an error if a server may not get the password. These may:
//
//   - endpoints that the operator gave
//   - servers verified by the operator's CA
//   - members that several hosts list
//   - this host's own etcd, while it runs
//
// If client TLS files are given, plain http is allowed only for endpoints that the
// operator gave.
func (a *API) checkPasswordAllowed(base string) error {
	c := endpoint{clientPort, base}
	https := strings.HasPrefix(base, "https://")
	switch {
	case slices.Contains(a.endpoints, c), a.verifies(c):
		return nil
	case a.clientScheme == "https" && !https:
		return errPlainHTTP
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	own := slices.Contains(a.ownPorts, c)
	switch {
	case own && a.ownRuns:
		return nil
	case own, c.sameHost(parseEndpoints(peerPort, a.own)):
		return errNotOwnEtcd
	case !a.trusted[c]:
		return errUntrusted
	}
	return nil
}

// recordOwn records the client ports of this host's own etcd, and whether it runs. While it
// does not, any user of this host can listen there, and other members still list the address.
// The same holds for all other ports of this host.
func (a *API) recordOwn(where Where) {
	var ports []endpoint
	for _, peer := range parseEndpoints(peerPort, a.own) {
		ports = append(ports, a.guess(peer))
	}
	if self, known := memberOf(where.Known, where.Self); known && !where.Restores {
		ports = parseEndpoints(clientPort, self.ClientURLs)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ownPorts, a.ownRuns = ports, where.Running
}

// recordTrusted records the client ports that may get the password: those that the operator
// gave, and those confirmed by the last answer.
func (a *API) recordTrusted(l *probe, last answer) {
	if !a.as.given() {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for c := range l.depths {
		if c.port == clientPort && l.namedFor(c) {
			a.trusted[c] = true
		}
	}
	if l.listedOnTwoHosts(last) {
		maps.Copy(a.trusted, l.clientPortsOf(last))
	}
}

// clientPortsOf returns the client ports of the members that an answer lists.
func (l *probe) clientPortsOf(ans answer) map[endpoint]bool {
	ports := map[endpoint]bool{}
	for c := range l.depths {
		listed := slices.ContainsFunc(ans.list, func(m joiner.Member) bool { return l.leadsTo(c, m) })
		if c.port == clientPort && listed {
			ports[c] = true
		}
	}
	return ports
}

// sameMembers reports whether two lists have the same members at the same addresses. A
// forged list may repeat the IDs of a cluster with other addresses.
func sameMembers(a, b []joiner.Member) bool {
	return slices.EqualFunc(a, b, func(x, y joiner.Member) bool {
		return x.ID == y.ID && identicalURLs(x.PeerURLs, y.PeerURLs) && identicalURLs(x.ClientURLs, y.ClientURLs)
	})
}

// listedOnTwoHosts reports whether members on two hosts return the same list.
func (l *probe) listedOnTwoHosts(ans answer) bool {
	hosts := map[string]bool{}
	for _, other := range l.answers {
		own := slices.ContainsFunc(other.list, func(m joiner.Member) bool { return l.leadsTo(other.endpoint, m) })
		if own && other.cluster == ans.cluster && sameMembers(other.list, ans.list) {
			hosts[l.api.resolved.host(other.url)] = true
		}
	}
	delete(hosts, joiner.SeveralIPs)
	return len(hosts) > 1
}

// askAgain repeats requests that failed because the server asked for the password. It
// does so once the server may get it.
func (l *probe) askAgain() {
	again := func(ans answer) bool { return ans.wantedPassword() && l.api.checkPasswordAllowed(ans.url) == nil }
	for _, ans := range slices.Concat(l.answers, l.unconfirmed) {
		if again(ans) {
			l.start(ans.endpoint)
		}
	}
	l.answers, l.unconfirmed = slices.DeleteFunc(l.answers, again), slices.DeleteFunc(l.unconfirmed, again)
}

func (a answer) wantedPassword() bool {
	return errors.Is(a.err, errUntrusted) || errors.Is(a.doubt, errUntrusted)
}
