package etcdapi

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// This file answers three questions: which answers are accepted, to which servers the password may be sent,
// and which servers may be asked over plain http.
//
// Package joiner decides the first question (joiner/trust.go), from the answers that the Look passes to it.

// acceptedList is an accepted member list, with the answers that support it.
type acceptedList struct {
	joiner.Belief
	witnesses     []answer  // the answers that support the list
	leaderAnswers []answer  // the leader's answers from its own hosts; empty if it does not answer there
	observedAt    time.Time // the timestamp of the evidence, by the wall clock
}

// reporters returns the answers to use for facts that one member reports about the whole cluster. Normally
// it returns only the leader's answer. If the leader has not answered, it returns all witnesses, and the
// caller must check that they agree.
func (b acceptedList) reporters() []answer {
	if len(b.leaderAnswers) > 0 {
		return b.leaderAnswers[:1]
	}
	return b.witnesses
}

// evaluate decides which member lists are accepted, given the answers received so far. For each newly
// accepted list, it starts to gather evidence as soon as the leader has answered, or immediately if no
// request to the leader is pending.
func (l *lookState) evaluate() {
	beliefs, disputes := joiner.Believe(l.testimonies(), l.where.Known, l.where.Discovery)
	l.disputes, l.acceptedLists = disputes, map[joiner.ID]acceptedList{}
	for _, b := range beliefs {
		found := l.withAnswers(b)
		l.acceptedLists[b.Cluster] = found
		ready := len(found.leaderAnswers) > 0 || !l.awaitsLeader(b)
		if key := b.Key(); ready && !l.evidenceRequested[key] {
			l.evidenceRequested[key] = true
			more := l.moreLeaderURLs(b)
			l.tasks.Go(func() { l.evidenceResults <- evidenceResult{key, l.api.gatherEvidence(l.ctx, found, more)} })
		}
	}
}

// testimonies returns all member lists that were received, whether or not a quorum confirmed them.
func (l *lookState) testimonies() []joiner.Testimony {
	var lists []joiner.Testimony
	for _, ans := range l.answers {
		if len(ans.list) > 0 {
			lists = append(lists, joiner.Testimony{
				Bars: ans.leftBehindMembers(), URL: ans.url, Cluster: ans.cluster, Member: ans.member, Leader: ans.leader, Term: ans.term, Members: ans.list, Alone: !ans.quorumConfirmed, Peer: ans.port == peerPort,
				Verified: l.api.verifies(ans.endpoint), Named: l.isNamedOrGuessedFromNamed(ans.endpoint), For: l.guessOrigins(ans.endpoint), IP: l.api.resolved.ip(ans.url),
			})
		}
	}
	return lists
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

func (l *lookState) withAnswers(b joiner.Belief) acceptedList {
	found := acceptedList{Belief: b}
	leader, _ := memberOf(b.Members, b.Leader)
	for _, ans := range l.answers {
		isWitness := slices.ContainsFunc(b.Word, func(w joiner.Witness) bool { return w.URL == ans.url })
		if !ans.quorumConfirmed || ans.cluster != b.Cluster || !isWitness {
			continue
		}
		found.witnesses = append(found.witnesses, ans)
		if ans.member == b.Leader && l.isAt(ans.endpoint, leader) {
			found.leaderAnswers = append(found.leaderAnswers, ans)
		}
	}
	return found
}

// isAt reports whether an endpoint belongs to a member or its host, or is verified by TLS. Any other
// address may lead elsewhere, even if the operator gave it, so its answer does not prove who the leader is.
func (l *lookState) isAt(c endpoint, m joiner.Member) bool {
	return l.leadsTo(c, m) || c.sameHost(endpointsOf(m)) || l.api.verifies(c)
}

// awaitsLeader reports whether an answer of the leader is pending.
func (l *lookState) awaitsLeader(b joiner.Belief) bool {
	leader, _ := memberOf(b.Members, b.Leader)
	for c := range l.pending {
		if c.port == clientPort && l.leadsTo(c, leader) {
			return true
		}
	}
	return false
}

// moreLeaderURLs returns further client URLs on the leader's hosts: the ones that the operator gave, and
// the guessed ones. They are needed because etcd may serve /debug/vars on a different port than gRPC.
func (l *lookState) moreLeaderURLs(b joiner.Belief) []string {
	leader, _ := memberOf(b.Members, b.Leader)
	var urls []string
	for c := range l.named {
		if c.port == clientPort && c.sameHost(endpointsOf(leader)) && !l.api.isRemoved(c) {
			urls = append(urls, c.url)
		}
	}
	for _, peer := range parseEndpoints(peerPort, leader.PeerURLs) {
		urls = append(urls, l.api.guessClient(peer).url)
	}
	slices.Sort(urls)
	return slices.Compact(urls)
}

// supportsAcceptedList reports whether an answer supports an accepted member list.
func (l *lookState) supportsAcceptedList(ans answer) bool {
	return slices.ContainsFunc(l.acceptedLists[ans.cluster].witnesses, func(w answer) bool { return w.endpoint == ans.endpoint })
}

// hasReturnedList reports whether the member itself has returned the accepted list, from the same host as endpoint
// c. The addresses in the lists are compared too, because a forged list may have the real members with
// other client URLs.
func (l *lookState) hasReturnedList(b acceptedList, m joiner.Member, c endpoint) bool {
	sameState := func(x, y joiner.Member) bool { return x.Learner == y.Learner && x.Started() == y.Started() }
	return slices.ContainsFunc(l.answers, func(ans answer) bool {
		sameList := sameMembers(ans.list, b.Members) && slices.EqualFunc(ans.list, b.Members, sameState)
		return sameList && ans.endpoint.sameHost([]endpoint{c}) && l.isFrom(ans, b.Cluster, m)
	})
}

// evidenceOn returns the evidence on a cluster, if it is complete.
func (l *lookState) evidenceOn(cluster joiner.ID) (evidence, bool) {
	b, accepted := l.acceptedLists[cluster]
	e, known := l.evidence[b.Key()]
	return e, accepted && known
}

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

// recordTrusted records the client ports to which the password may be sent: the ones that the operator
// gave, and the ones that the latest answer lists, if two hosts have returned that same list.
func (a *API) recordTrusted(l *lookState, last answer) {
	if !a.credentials.hasUser() {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for c := range l.depths {
		if c.port == clientPort && l.isNamedOrGuessedFromNamed(c) {
			a.mayGetPassword[c] = true
		}
	}
	if l.listedOnTwoHosts(last) {
		maps.Copy(a.mayGetPassword, l.clientPortsOf(last))
	}
}

// clientPortsOf returns the client ports of the members that an answer lists.
func (l *lookState) clientPortsOf(ans answer) map[endpoint]bool {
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

// refusesPlain reports whether an endpoint must be skipped because it uses plain http.
func (l *lookState) refusesPlain(c endpoint) bool { return l.api.refusesPlain(c) && !l.explicit[c] }

// refusesPlain reports whether a URL is plain http although this host has TLS.
func (a *API) refusesPlain(c endpoint) bool {
	return strings.HasPrefix(c.url, "http://") && a.requiresTLS[c.port] && !a.allowPlainHTTP.Load()
}

// mayAskListed reports whether an endpoint that an answer lists may be asked. If only the peers use TLS, a
// plain http client port may be asked if a verified peer lists it. With --peer-auto-tls no peer can be
// verified, so any peer with an auto-TLS certificate is enough.
func (l *lookState) mayAskListed(c endpoint, from answer) bool {
	plain := c.port == clientPort && strings.HasPrefix(c.url, "http://") && !l.explicit[c]
	return !plain || l.api.allowPlainHTTP.Load() || !l.api.requiresTLS[peerPort] || l.api.verifies(from.endpoint) || from.autoTLS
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

// maxPlainHTTPFailures bounds the reported endpoints that were not asked.
const maxPlainHTTPFailures = 8

// plainHTTPFailures returns the endpoints that were not asked because of plain http.
func (l *lookState) plainHTTPFailures() []joiner.Failure {
	var list []joiner.Failure
	for c := range l.skippedPlainHTTP {
		if _, asked := l.depths[c]; !asked {
			list = append(list, joiner.Failure{URL: c.url, Error: "not asked: plain http does not prove who answers, and this host uses TLS (to ask it anyway, add the URL to --endpoints or --initial-cluster)"})
		}
	}
	slices.SortFunc(list, func(a, b joiner.Failure) int { return strings.Compare(a.URL, b.URL) })
	return list[:min(len(list), maxPlainHTTPFailures)]
}
