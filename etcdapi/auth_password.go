package etcdapi

import (
	"errors"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// The password must not be sent to every server that asks for it. Anyone who can write to a discovery
// service can register an address, and a fake server asks for a password just like a real one.

var (
	errPlainHTTP = authError{reason: joiner.AuthFailed, err: errors.New("the password is not sent over plain http, because TLS files are given (to send it anyway, add the URL to --endpoints)")}
	// errUntrusted does not mean that access was denied: another answer may show that
	// the server is a member.
	errUntrusted  = errors.New("it asks for the password, which is sent only to addresses in --endpoints or another source that you gave, to servers that --cacert verifies, and to members that two hosts list")
	errNotOwnEtcd = errors.New("it asks for the password, which a server on this host gets only while etcd runs on this host's data, or if its URL is in --endpoints")
)

// checkPasswordAllowed returns an error if the password must not be sent to a server. It may be sent to:
//
//   - endpoints that the operator gave
//   - servers verified by the operator's CA
//   - members that several hosts list
//   - this host's own etcd, while it runs
//
// If client TLS files are given, plain http is allowed only for endpoints that the operator gave.
func (a *API) checkPasswordAllowed(base string) error {
	c := endpoint{clientPort, base}
	https := strings.HasPrefix(base, "https://")
	switch {
	case slices.Contains(a.endpoints, c), a.verifies(c):
		return nil
	case a.clientScheme == "https" && !https && !a.allowPlainHTTP.Load():
		return errPlainHTTP
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	own := slices.Contains(a.ownPorts, c)
	switch {
	case own && a.ownRuns:
		return nil
	case own, c.sameHost(parseEndpoints(peerPort, a.ownPeerURLs)):
		return errNotOwnEtcd
	case !a.mayGetPassword[c]:
		return errUntrusted
	}
	return nil
}

// recordOwn records the client ports of this host's own etcd, and whether that etcd is running. While it is
// down, any local user can listen on its ports, and the other members still list those addresses. A local
// user can also listen on any other port of this host.
func (a *API) recordOwn(where Where) {
	var ports []endpoint
	for _, peer := range parseEndpoints(peerPort, a.ownPeerURLs) {
		ports = append(ports, a.guessClient(peer))
	}
	if self, known := memberOf(where.Known, where.Self); known && !where.Restores {
		ports = parseEndpoints(clientPort, self.ClientURLs)
	}
	a.resolved.setOwn(a.localMember(where))
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ownPorts, a.ownRuns = ports, where.Running
}

// allowPassword records client ports to which the password may be sent.
func (a *API) allowPassword(ports []endpoint) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range ports {
		a.mayGetPassword[c] = true
	}
}

// recordTrusted records the client ports to which the password may be sent: the ones that the operator
// gave, and the ones that the latest answer lists, if two hosts have returned that same list.
func (l *lookState) recordTrusted(last answer) {
	if !l.api.credentials.hasUser() {
		return
	}
	var ports []endpoint
	confirmed := l.listedOnTwoHosts(last)
	for c := range l.depths {
		listed := confirmed && slices.ContainsFunc(last.list, func(m joiner.Member) bool { return l.leadsTo(c, m) })
		if c.port == clientPort && (listed || l.isNamedOrGuessedFromNamed(c)) {
			ports = append(ports, c)
		}
	}
	l.api.allowPassword(ports)
}

// listedOnTwoHosts reports whether members on two hosts return the same list.
func (l *lookState) listedOnTwoHosts(ans answer) bool {
	hosts := map[string]bool{}
	for _, other := range l.answers {
		listsItself := slices.ContainsFunc(other.list, func(m joiner.Member) bool { return l.leadsTo(other.endpoint, m) })
		if listsItself && other.cluster == ans.cluster && sameMembers(other.list, ans.list) {
			hosts[l.api.resolved.host(other.url)] = true
		}
	}
	delete(hosts, joiner.SeveralIPs)
	return len(hosts) > 1
}

// retryWithPassword repeats the requests that failed because the server asked for the password, as soon as the
// password may be sent to that server.
func (l *lookState) retryWithPassword() {
	again := func(ans answer) bool { return ans.passwordWasWithheld() && l.api.checkPasswordAllowed(ans.url) == nil }
	for _, ans := range slices.Concat(l.answers, l.unconfirmed) {
		if again(ans) {
			l.start(ans.endpoint)
		}
	}
	l.answers, l.unconfirmed = slices.DeleteFunc(l.answers, again), slices.DeleteFunc(l.unconfirmed, again)
}

func (a answer) passwordWasWithheld() bool {
	return errors.Is(a.err, errUntrusted) || errors.Is(a.quorumErr, errUntrusted)
}
