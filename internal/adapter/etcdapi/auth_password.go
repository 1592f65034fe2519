package etcdapi

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/sttts/elastic-etcd/joiner"
)

// passwordGuard decides which servers may get the password. Not every server that asks for it may, because anyone who
// can write to a discovery service can register an address, and a fake server asks just like a real one.
type passwordGuard struct {
	addrs *addressRules

	mu             sync.Mutex        // protects the fields below
	mayGetPassword map[endpoint]bool // client ports to which the password may be sent
	ownPorts       []endpoint        // client ports of this host's own etcd
	ownRuns        bool              // whether that etcd runs
}

var (
	errPlainHTTP = authError{
		reason: joiner.AuthFailed,
		err: errors.New("the password is not sent over plain http, " +
			"because TLS files are given (to send it anyway, add the URL to --endpoints)"),
	}
	// errUntrusted does not mean that access was denied: another answer may show that
	// the server is a member.
	errUntrusted = errors.New("it asks for the password, which is sent only to addresses in --endpoints or another source that you gave, " +
		"to servers that --cacert verifies, and to members that two hosts list")
	errNotOwnEtcd = errors.New("it asks for the password, " +
		"which a server on this host gets only while etcd runs on this host's data, or if its URL is in --endpoints")
)

// check returns an error if the password must not be sent to a server. It may be sent to:
//
//   - endpoints that the operator gave
//   - servers verified by the operator's CA
//   - members that several hosts list
//   - this host's own etcd, while it runs
//
// If client TLS files are given, plain http is allowed only for endpoints that the operator gave.
func (g *passwordGuard) check(base string) error {
	c := endpoint{clientPort, base}
	https := strings.HasPrefix(base, "https://")
	switch {
	case slices.Contains(g.addrs.endpoints, c), g.addrs.verifies(c):
		return nil
	case g.addrs.clientScheme == "https" && !https && !g.addrs.allowPlainHTTP.Load():
		return errPlainHTTP
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	own := slices.Contains(g.ownPorts, c)
	switch {
	case own && g.ownRuns:
		return nil
	case own, c.sameHost(parseEndpoints(peerPort, g.addrs.ownPeerURLs)):
		return errNotOwnEtcd
	case !g.mayGetPassword[c]:
		return errUntrusted
	}

	return nil
}

// recordOwn records the client ports of this host's own etcd, and whether that etcd is running. While it is
// down, any local user can listen on its ports, and the other members still list those addresses. A local
// user can also listen on any other port of this host.
func (g *passwordGuard) recordOwn(where Where) {
	var ports []endpoint
	for _, peer := range parseEndpoints(peerPort, g.addrs.ownPeerURLs) {
		ports = append(ports, g.addrs.guessClient(peer))
	}
	if self, known := memberOf(where.Known, where.Self); known && !where.Restores {
		ports = parseEndpoints(clientPort, self.ClientURLs)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ownPorts = ports
	g.ownRuns = where.Running
}

func (g *passwordGuard) allow(ports []endpoint) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range ports {
		g.mayGetPassword[c] = true
	}
}

// keepOnly undoes allow for all URLs but these.
func (g *passwordGuard) keepOnly(urls map[string]bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.mayGetPassword, func(c endpoint, _ bool) bool { return !urls[c.url] })
}

// recordTrusted records the client ports to which the password may be sent: the ones that the operator
// gave, and the ones that the latest answer lists, if two hosts have returned that same list.
func (p *poll) recordTrusted(last answer) {
	if !p.conns.credentials.hasUser() {
		return
	}
	var ports []endpoint
	confirmed := p.findings.listedOnTwoHosts(last)
	for c := range p.targets.depths {
		listed := confirmed && slices.ContainsFunc(last.list, func(m joiner.Member) bool { return p.targets.leadsTo(c, m) })
		if c.port == clientPort && (listed || p.targets.isNamedOrGuessedFromNamed(c)) {
			ports = append(ports, c)
		}
	}
	p.conns.password.allow(ports)
}

// listedOnTwoHosts reports whether members on two hosts return the same list.
func (f *findings) listedOnTwoHosts(ans answer) bool {
	hosts := map[string]bool{}
	for _, other := range f.answers {
		listsItself := slices.ContainsFunc(other.list, func(m joiner.Member) bool { return f.targets.leadsTo(other.endpoint, m) })
		if listsItself && other.cluster == ans.cluster && sameMembers(other.list, ans.list) {
			hosts[f.targets.resolved.host(other.url)] = true
		}
	}
	delete(hosts, joiner.SeveralIPs)
	return len(hosts) > 1
}

// retryWithPassword repeats the requests that failed because the server asked for the password, as soon as the
// password may be sent to that server.
func (p *poll) retryWithPassword() {
	again := func(ans answer) bool { return ans.passwordWasWithheld() && p.conns.password.check(ans.url) == nil }
	for _, ans := range slices.Concat(p.findings.answers, p.findings.unconfirmed) {
		if again(ans) {
			p.start(ans.endpoint)
		}
	}
	p.findings.answers, p.findings.unconfirmed = slices.DeleteFunc(p.findings.answers, again), slices.DeleteFunc(p.findings.unconfirmed, again)
}

func (a answer) passwordWasWithheld() bool {
	return errors.Is(a.err, errUntrusted) || errors.Is(a.quorumErr, errUntrusted)
}
