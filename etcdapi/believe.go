package etcdapi

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// joiner decides which answers are believed (joiner/trust.go, docs/trust.md). This file
// passes the answers of a Look to it.

// belief is a believed member list with the answers that support it.
type belief struct {
	joiner.Belief
	word  []answer  // of its witnesses
	leads []answer  // of the leader at its own hosts, empty if it does not answer there
	seen  time.Time // the date of the evidence, by the wall clock
}

// reporters returns the answers to use for facts that one member reports for the whole
// cluster. That is the leader's answer. Without one, all witnesses are used, and they
// must agree.
func (b belief) reporters() []answer {
	if len(b.leads) > 0 {
		return b.leads[:1]
	}
	return b.word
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
		if key := b.Key(); !l.gathered[key] && (len(found.leads) > 0 || !l.awaitsLeader(b)) {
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
		found.word = append(found.word, ans)
		if ans.member == b.Leader && l.isAt(ans.endpoint, leader) {
			found.leads = append(found.leads, ans)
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
	return slices.ContainsFunc(l.beliefs[ans.cluster].word, func(w answer) bool { return w.endpoint == ans.endpoint })
}

// agrees reports whether the member itself returned the believed list.
func (l *probe) agrees(b belief, m joiner.Member, c endpoint) bool {
	return slices.ContainsFunc(l.answers, func(ans answer) bool {
		return ans.endpoint.sameHost([]endpoint{c}) && l.by(ans, b.Cluster, m) && slices.EqualFunc(ans.list, b.Members, func(x, y joiner.Member) bool {
			return x.ID == y.ID && x.Learner == y.Learner && x.Started() == y.Started()
		})
	})
}

// evidenceOn returns the evidence on a cluster, if it is complete.
func (l *probe) evidenceOn(cluster joiner.ID) (evidence, bool) {
	b, believed := l.beliefs[cluster]
	e, known := l.evidence[b.Key()]
	return e, believed && known
}
