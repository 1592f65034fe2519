package etcdapi

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// This file answers three questions: which answers count, which servers may get the password,
// and which may be asked over plain http.
//
// joiner decides which answers count (joiner/trust.go). The probe passes its answers there.

// belief is a believed member list with the answers that support it.
type belief struct {
	joiner.Belief
	witnesses []answer  // the answers that support the list
	ofLeader  []answer  // those of the leader at its own hosts, empty if it does not answer there
	seen      time.Time // the timestamp of the evidence, by the wall clock
}

// reporters returns the answers to use for facts that one member reports for the whole
// cluster. That is the leader's answer. Without one, all witnesses are used, and they
// must agree.
func (b belief) reporters() []answer {
	if len(b.ofLeader) > 0 {
		return b.ofLeader[:1]
	}
	return b.witnesses
}

// believe evaluates the answers received so far. For each newly believed list, it
// starts to gather evidence once the leader has answered, or at once if no answer of it
// is pending.
func (l *probe) believe() {
	beliefs, disputes := joiner.Believe(l.testimonies(), l.where.Known, l.where.Discovery)
	l.disputes, l.beliefs = disputes, map[joiner.ID]belief{}
	for _, b := range beliefs {
		found := l.withAnswers(b)
		l.beliefs[b.Cluster] = found
		if key := b.Key(); !l.gathered[key] && (len(found.ofLeader) > 0 || !l.awaitsLeader(b)) {
			l.gathered[key] = true
			more := l.besideLeader(b)
			l.tasks.Go(func() { l.verdicts <- verdict{key, l.api.gather(l.ctx, found, more)} })
		}
	}
}

// testimonies returns all received lists, with or without a quorum.
func (l *probe) testimonies() []joiner.Testimony {
	var said []joiner.Testimony
	for _, ans := range l.answers {
		if len(ans.list) > 0 {
			said = append(said, joiner.Testimony{
				Bars: ans.bars(), URL: ans.url, Cluster: ans.cluster, Member: ans.member, Leader: ans.leader, Term: ans.term, Members: ans.list, Alone: !ans.proven, Peer: ans.port == peerPort,
				Verified: l.api.verifies(ans.endpoint), Named: l.namedFor(ans.endpoint), For: l.guessedPeers(ans.endpoint), IP: l.api.resolved.ip(ans.url),
			})
		}
	}
	return said
}

// namedFor reports whether the operator gave this address, or the peer URL from which
// it was guessed.
func (l *probe) namedFor(c endpoint) bool {
	return l.named[c] || slices.ContainsFunc(l.guesses[c], func(peer endpoint) bool { return l.named[peer] })
}

func (l *probe) guessedPeers(c endpoint) []string {
	var urls []string
	for _, peer := range l.guesses[c] {
		urls = append(urls, peer.url)
	}
	return urls
}

func (l *probe) withAnswers(b joiner.Belief) belief {
	found := belief{Belief: b}
	leader, _ := memberOf(b.Members, b.Leader)
	for _, ans := range l.answers {
		vouches := slices.ContainsFunc(b.Word, func(w joiner.Witness) bool { return w.URL == ans.url })
		if !ans.proven || ans.cluster != b.Cluster || !vouches {
			continue
		}
		found.witnesses = append(found.witnesses, ans)
		if ans.member == b.Leader && l.isAt(ans.endpoint, leader) {
			found.ofLeader = append(found.ofLeader, ans)
		}
	}
	return found
}

// isAt reports whether an endpoint belongs to a member or its host, or is verified by
// TLS. Any other address that the operator gave may lead elsewhere, so it does not
// prove who leads.
func (l *probe) isAt(c endpoint, m joiner.Member) bool {
	return l.leadsTo(c, m) || c.sameHost(endpointsOf(m)) || l.api.verifies(c)
}

// awaitsLeader reports whether an answer of the leader is pending.
func (l *probe) awaitsLeader(b joiner.Belief) bool {
	leader, _ := memberOf(b.Members, b.Leader)
	for c := range l.pending {
		if c.port == clientPort && l.leadsTo(c, leader) {
			return true
		}
	}
	return false
}

// besideLeader returns more client URLs on the leader's hosts: those that the operator
// gave and the guessed ones. etcd may serve /debug/vars on another port than its
// clients.
func (l *probe) besideLeader(b joiner.Belief) []string {
	leader, _ := memberOf(b.Members, b.Leader)
	var urls []string
	for c := range l.named {
		if c.port == clientPort && c.sameHost(endpointsOf(leader)) && !l.api.isRemoved(c) {
			urls = append(urls, c.url)
		}
	}
	for _, peer := range parseEndpoints(peerPort, leader.PeerURLs) {
		urls = append(urls, l.api.guess(peer).url)
	}
	slices.Sort(urls)
	return slices.Compact(urls)
}

// trusts reports whether an answer supports a believed list.
func (l *probe) trusts(ans answer) bool {
	return slices.ContainsFunc(l.beliefs[ans.cluster].witnesses, func(w answer) bool { return w.endpoint == ans.endpoint })
}

// agrees reports whether the member itself returned the believed list. The addresses count too,
// because a forged list may repeat the members with client URLs of its own.
func (l *probe) agrees(b belief, m joiner.Member, c endpoint) bool {
	sameState := func(x, y joiner.Member) bool { return x.Learner == y.Learner && x.Started() == y.Started() }
	return slices.ContainsFunc(l.answers, func(ans answer) bool {
		sameList := sameMembers(ans.list, b.Members) && slices.EqualFunc(ans.list, b.Members, sameState)
		return sameList && ans.endpoint.sameHost([]endpoint{c}) && l.by(ans, b.Cluster, m)
	})
}

// evidenceOn returns the evidence on a cluster, if it is complete.
func (l *probe) evidenceOn(cluster joiner.ID) (evidence, bool) {
	b, believed := l.beliefs[cluster]
	e, known := l.evidence[b.Key()]
	return e, believed && known
}

// Not every server may get the password. Addresses come from anyone who
// can write to a discovery service, and a forged server asks for a password too.

var (
	errPlainHTTP = authError{reason: joiner.AuthFailed, err: errors.New("the password is not sent over plain http, because TLS files are given (to send it anyway, add the URL to --endpoints)")}
	// errUntrusted does not mean that access was denied: another answer may show that
	// the server is a member.
	errUntrusted  = errors.New("it asks for the password, which is sent only to addresses in --endpoints or another source that you gave, to servers that --cacert verifies, and to members that two hosts list")
	errNotOwnEtcd = errors.New("it asks for the password, which a server on this host gets only while etcd runs on this host's data, or if its URL is in --endpoints")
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
	case a.clientScheme == "https" && !https && !a.plain.Load():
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
	a.resolved.setOwn(a.runningHere(where))
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ownPorts, a.ownRuns = ports, where.Running
}

// runningHere returns the member whose etcd runs on this host, if the data and the settings agree on its
// peer URLs. Otherwise the host has moved or has a copy, and it matters at which address the member answers.
func (a *API) runningHere(where Where) joiner.Member {
	self, _ := memberOf(where.Known, where.Self)
	if !where.Running || where.Restores || !identicalURLs(self.PeerURLs, a.own) {
		return joiner.Member{}
	}
	return self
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

// Plain http does not prove who answers. If this host has TLS files, it asks an http
// URL only if the operator gave that URL.

// verifies reports whether TLS verifies an endpoint by a CA that the operator gave. The
// system's CAs do not count, because they sign certificates for strangers too.
func (a *API) verifies(c endpoint) bool {
	return a.verified[c.port] && strings.HasPrefix(c.url, "https://")
}

func https(urls []string) bool {
	return slices.ContainsFunc(urls, func(u string) bool { return strings.HasPrefix(u, "https://") })
}

// refusesPlain reports whether an endpoint must not be asked because of plain http.
func (l *probe) refusesPlain(c endpoint) bool { return l.api.refusesPlain(c) && !l.spelled[c] }

// refusesPlain reports whether a URL is plain http although this host has TLS.
func (a *API) refusesPlain(c endpoint) bool {
	return strings.HasPrefix(c.url, "http://") && a.secured[c.port] && !a.plain.Load()
}

// mayLearn reports whether an endpoint from an answer may be asked. If only the peers
// use TLS, a plain client port counts if a verified peer lists it. With
// --peer-auto-tls there is no such peer.
func (l *probe) mayLearn(c endpoint, from answer) bool {
	plain := c.port == clientPort && strings.HasPrefix(c.url, "http://") && !l.spelled[c]
	return !plain || l.api.plain.Load() || !l.api.secured[peerPort] || l.api.verifies(from.endpoint) || from.autoTLS
}

// remoteEndpoints returns the addresses of members, without loopback addresses of members
// on other hosts. Many members advertise localhost, where any user of this host can answer.
func (a *API) remoteEndpoints(list []joiner.Member) (some []endpoint) {
	for _, m := range list {
		for _, c := range endpointsOf(m) {
			if !a.leadsHere(c, m) {
				some = append(some, c)
			}
		}
	}
	return some
}

// leadsHere reports whether an address of a member on another host is a loopback address.
func (a *API) leadsHere(c endpoint, m joiner.Member) bool {
	onThisHost := slices.ContainsFunc(m.PeerURLs, func(u string) bool { return joiner.Loopback(u) || slices.Contains(a.own, u) })
	return joiner.Loopback(c.url) && !onThisHost
}

// progressURLs returns the client URLs of the leader that may be asked for its progress.
func (a *API) progressURLs(leader joiner.Member) (urls []string) {
	for _, c := range parseEndpoints(clientPort, leader.ClientURLs) {
		if !a.leadsHere(c, leader) && !a.refusesPlain(c) {
			urls = append(urls, c.url)
		}
	}
	return urls
}

// maxRefusals bounds the reported endpoints that were not asked.
const maxRefusals = 8

// refusals returns the endpoints that were not asked because of plain http.
func (l *probe) refusals() []joiner.Failure {
	var list []joiner.Failure
	for c := range l.refused {
		if _, asked := l.depths[c]; !asked {
			list = append(list, joiner.Failure{URL: c.url, Error: "not asked: plain http does not prove who answers, and this host uses TLS (to ask it anyway, add the URL to --endpoints or --initial-cluster)"})
		}
	}
	slices.SortFunc(list, func(a, b joiner.Failure) int { return strings.Compare(a.URL, b.URL) })
	return list[:min(len(list), maxRefusals)]
}
