package etcdapi

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// These bounds limit one Look. Discovery entries and member lists may be forged, and
// must not make this host scan a network.
const (
	maxDepth     = 2   // from a given address to its members and to their members
	maxLearned   = 64  // addresses taken from the answers of one host
	maxEndpoints = 512 // in total: more than one host can name
)

// probe is a running Look. It asks an address as soon as an answer lists it. So a
// silent address delays only the end.
type probe struct {
	api    *API
	ctx    context.Context
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	results  chan answer
	verdicts chan verdict

	where       Where
	spelled     map[endpoint]bool       // URLs that the operator wrote out
	refused     map[endpoint]bool       // not asked because of plain http
	named       map[endpoint]bool       // given by the operator
	guesses     map[endpoint][]endpoint // guessed client ports, with the peer ports they were guessed from
	besides     map[endpoint]endpoint   // guessed peer ports, with the client port they were guessed from
	stated      map[endpoint]bool       // given or listed, so not a guess
	depths      map[endpoint]int        // of all asked endpoints
	asked       map[endpoint]time.Time  // when
	learned     map[string]int          // number of addresses that a host was the first to list
	late        bool                    // resumePatience is over
	pending     map[endpoint]bool
	answers     []answer
	heard       []answer // of silent endpoints, since the last Look: they only show who lives
	unconfirmed []answer // answers of guessed endpoints that no other answer confirms yet

	beliefs  map[joiner.ID]belief
	disputes []joiner.Dispute
	gathered map[string]bool     // by the keys of beliefs
	evidence map[string]evidence // by the keys of beliefs
}

// verdict is the evidence on a believed list.
type verdict struct {
	key string
	evidence
}

func newProbe(ctx context.Context, a *API, where Where) *probe {
	ctx, cancel := context.WithCancel(ctx)
	return &probe{
		api: a, ctx: ctx, cancel: cancel,
		results:  make(chan answer, maxEndpoints),
		verdicts: make(chan verdict, maxEndpoints),
		where:    where,
		spelled:  map[endpoint]bool{},
		refused:  map[endpoint]bool{},
		named:    map[endpoint]bool{},
		guesses:  map[endpoint][]endpoint{},
		besides:  map[endpoint]endpoint{},
		stated:   map[endpoint]bool{},
		depths:   map[endpoint]int{},
		asked:    map[endpoint]time.Time{},
		learned:  map[string]int{},
		pending:  map[endpoint]bool{},
		beliefs:  map[joiner.ID]belief{},
		gathered: map[string]bool{},
		evidence: map[string]evidence{},
	}
}

// seed asks all known addresses, those of the operator first.
func (l *probe) seed(where Where) {
	for _, c := range append(parseEndpoints(peerPort, where.Spelled), l.api.endpoints...) {
		l.spelled[c] = true
	}
	l.askNamed(l.api.endpoints)
	l.askNamed(parseEndpoints(clientPort, where.Clients))
	peers := parseEndpoints(peerPort, where.Peers)
	l.askNamed(peers)
	l.guess(peers)
	own := parseEndpoints(peerPort, l.api.own)
	if l.api.thorough && len(l.named)+len(where.Registered) == 0 {
		l.askNamed(own) // without any other address, the command is about this host
		l.nameGuesses(own)
	}
	for _, c := range append(own, parseEndpoints(peerPort, where.Registered)...) {
		l.ask(c, 0)
		l.guess([]endpoint{c})
	}
	l.guessPeers()
	for _, c := range append(l.api.remembered(), parseEndpoints(clientPort, where.OwnClients)...) {
		l.ask(c, 0)
	}
	if l.api.thorough || where.outdated || len(l.named)+len(where.Registered) == 0 {
		l.askKnown()
	}
}

// askKnown asks the other members that this host's data knows. No source has to be up for
// that.
func (l *probe) askKnown() {
	others := slices.DeleteFunc(slices.Clone(l.where.Known), func(m joiner.Member) bool { return m.ID == l.where.Self })
	for _, c := range firstOf(l.api.remoteEndpoints(others), maxRemembered) {
		l.ask(c, 0)
		if c.port == peerPort {
			l.guess([]endpoint{c})
		}
	}
}

func (l *probe) askNamed(list []endpoint) {
	for _, c := range list {
		l.named[c], l.stated[c] = true, true
		l.ask(c, 0)
	}
}

// guess asks the likely client ports of these peers.
func (l *probe) guess(peers []endpoint) {
	for _, peer := range peers {
		guess := l.api.guess(peer)
		if l.refusesPlain(peer) && !(l.named[peer] && l.api.verifies(guess)) { // only the clients may have TLS
			continue
		}
		l.guesses[guess] = append(l.guesses[guess], peer)
		l.ask(guess, 0)
	}
}

// ask starts to ask an endpoint, but only once.
func (l *probe) ask(c endpoint, depth int) {
	if l.refusesPlain(c) {
		l.refused[c] = true
		return
	}
	if _, asked := l.depths[c]; asked || depth > maxDepth || len(l.depths) >= maxEndpoints || l.api.isRemoved(c) {
		return
	}
	l.depths[c] = depth
	l.start(c)
}

func (l *probe) start(c endpoint) {
	l.pending[c], l.asked[c] = true, time.Now()
	l.tasks.Go(func() { l.results <- l.withMark(l.ctx, l.api.askOn(l.ctx, c)) })
}

// ask asks one endpoint within the probe timeout.
func (a *API) ask(ctx context.Context, c endpoint) answer { return a.askFor(ctx, c, false) }

// askBriefly asks only for the member list that a quorum confirms, as before a change.
func (a *API) askBriefly(ctx context.Context, c endpoint) answer { return a.askFor(ctx, c, true) }

func (a *API) askFor(ctx context.Context, c endpoint, brief bool) (ans answer) {
	begin := time.Now()
	ctx, cancel := a.bounded(ctx)
	defer cancel()
	defer func() {
		took := time.Since(begin)
		ans.slow, ans.silent = took >= a.probeTimeout/2, took >= a.probeTimeout && !ans.complete() && !ans.hidden()
	}()
	if c.port == peerPort {
		return a.askPeer(ctx, c)
	}
	return a.askClient(ctx, c, brief)
}

func (a *API) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, a.probeTimeout, fmt.Errorf("no complete answer within %s", a.probeTimeout))
}

// run collects answers until the missing ones cannot matter.
func (l *probe) run() {
	late := time.NewTimer(resumePatience)
	defer late.Stop()
	for !l.done() {
		select {
		case <-late.C:
			l.late = true
		case ans := <-l.results:
			l.take(ans)
		case v := <-l.verdicts:
			l.evidence[v.key] = v.evidence
		}
	}
	l.identify()
	l.stillSilent()
	l.cancel()
	l.tasks.Wait()
	l.heard = l.api.takeHeard()
	// Sort by address, so that the result does not depend on the order of arrival.
	slices.SortFunc(l.answers, func(a, b answer) int { return compareEndpoints(a.endpoint, b.endpoint) })
}

func (l *probe) take(ans answer) {
	delete(l.pending, ans.endpoint)
	l.consider(ans)
	l.api.recordTrusted(l, ans)
	l.askAgain()
	l.believe()
}

// consider counts an answer if it is confirmed. Then it checks the unconfirmed answers
// again.
func (l *probe) consider(ans answer) {
	if !l.confirmed(ans) {
		l.unconfirmed = append(l.unconfirmed, ans)
		return
	}
	l.count(ans)
	for i, other := range l.unconfirmed {
		if l.confirmed(other) {
			l.unconfirmed = slices.Delete(l.unconfirmed, i, i+1)
			l.consider(other)
			return
		}
	}
}

// count adds an answer and asks the addresses that it lists.
func (l *probe) count(ans answer) {
	l.answers = append(l.answers, ans)
	from := l.api.resolved.host(ans.url)
	for _, c := range l.api.remoteEndpoints(ans.list) {
		if !l.mayLearn(c, ans) {
			l.refused[c] = true
			continue
		}
		if _, asked := l.depths[c]; !asked && l.learned[from] >= maxLearned {
			continue // so a host that lists too many leaves room for others
		} else if !asked {
			l.learned[from]++
		}
		l.stated[c] = true
		l.ask(c, l.depths[ans.endpoint]+1)
	}
}

// done reports whether no pending answer can matter.
func (l *probe) done() bool {
	for id := range l.beliefs {
		if _, known := l.evidenceOn(id); !known {
			return false
		}
	}
	for c := range l.pending {
		if l.api.thorough || !l.needless(c) && !l.givenUp(c) && !l.waitedEnough(c) {
			return false
		}
	}
	return true
}

// givenUp reports whether an earlier Look has waited for an endpoint in vain. The probe
// waits for a silent one once. It also does so for a slow one that only a registration
// names. If a single host could have forged the believed list, the probe always waits.
func (l *probe) givenUp(c endpoint) bool {
	for _, b := range l.beliefs {
		if !b.Certain() {
			return false
		}
	}
	return len(l.beliefs) > 0 && (l.api.silence(c) != nil || l.api.wasSlow(c) && l.onlyRegistered(c))
}

// onlyRegistered reports whether neither the operator nor a member nor this host's data
// names an endpoint.
func (l *probe) onlyRegistered(c endpoint) bool {
	leads := func(m joiner.Member) bool { return l.leadsTo(c, m) }
	for _, b := range l.beliefs {
		if slices.ContainsFunc(b.Members, leads) {
			return false
		}
	}
	return !l.namedFor(c) && !slices.ContainsFunc(l.where.Known, leads)
}

// needless reports whether an endpoint is only another address of a member that has
// answered, in a cluster with complete evidence. The endpoint is still needed in two
// cases:
//
//   - The log of the member does not follow, so its peer port may belong to another member.
//   - The member has not confirmed the list, so it may contradict it.
func (l *probe) needless(c endpoint) bool {
	for id, b := range l.beliefs {
		if !l.clusterVersion(b).Known() {
			continue
		}
		for _, m := range b.Members {
			if l.leadsTo(c, m) && l.agrees(b, m, c) {
				e, _ := l.evidenceOn(id)
				return e.err == nil && (e.following(m.ID) || l.identifiesAs(id, m)) || l.proven(id, m)
			}
		}
	}
	return false
}

// proven reports whether the member answered with a quorum.
func (l *probe) proven(cluster joiner.ID, m joiner.Member) bool {
	e, _ := l.evidenceOn(cluster)
	return e.proven[m.ID] ||
		slices.ContainsFunc(l.answers, func(ans answer) bool { return ans.proven && l.by(ans, cluster, m) })
}

// reached returns an answer of the member, or nil. A late answer to an earlier Look counts
// too. If this host's member answers on another host, that answer comes first: an etcd on a
// copy of its data answers here with the same ID.
func (l *probe) reached(cluster joiner.ID, m joiner.Member) (first *answer) {
	for _, ans := range slices.Concat(l.answers, l.heard) {
		switch {
		case !l.by(ans, cluster, m):
		case m.ID == l.where.Self && l.isElsewhere(ans.endpoint, m):
			return &ans
		case first == nil:
			first = &ans
		}
	}
	return first
}

// isElsewhere reports whether an endpoint is on a host of the member's peer URLs, and not on
// this one.
func (l *probe) isElsewhere(c endpoint, m joiner.Member) bool {
	isOn := func(u string) bool { return l.api.resolved.host(u) == l.api.resolved.host(c.url) }
	return slices.ContainsFunc(m.PeerURLs, isOn) && !slices.ContainsFunc(l.api.own, isOn)
}
