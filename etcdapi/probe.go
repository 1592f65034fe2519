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
	maxDepth     = 2   // from a given address to the members that it lists, and on to the members that they list
	maxLearned   = 64  // addresses taken from the answers of one host
	maxEndpoints = 512 // in total; much larger than what one host can contribute
)

// lookState is the state of a running Look. It asks an address as soon as an answer lists it, so an address
// that times out delays only the end of the Look, and not the other requests.
type probe struct {
	api    *API
	ctx    context.Context
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	results         chan answer
	evidenceResults chan evidenceResult

	where                Where
	explicit             map[endpoint]bool       // URLs that the operator gave with an explicit scheme
	refused              map[endpoint]bool       // not asked because of plain http
	named                map[endpoint]bool       // given by the operator
	guesses              map[endpoint][]endpoint // guessed client ports, with the peer ports they were guessed from
	peerGuesses          map[endpoint]endpoint   // guessed peer ports, with the client port they were guessed from
	stated               map[endpoint]bool       // given or listed, so not a guess
	depths               map[endpoint]int        // every asked endpoint, with its distance from a given address
	asked                map[endpoint]time.Time  // when each endpoint was asked
	learned              map[string]int          // number of addresses that a host was the first to list
	resumeTimeoutExpired bool                    // resumeTimeout has expired
	pending              map[endpoint]bool
	answers              []answer
	lateAnswers          []answer // late answers since the last Look; they only prove that a member is alive
	unconfirmed          []answer // answers of guessed endpoints that no other answer confirms yet

	beliefs  map[joiner.ID]belief
	disputes []joiner.Dispute
	gathered map[string]bool     // the accepted lists whose evidence has been requested, by Belief.Key
	evidence map[string]evidence // by Belief.Key
}

// evidenceResult is the evidence that was gathered for the accepted member list with this key.
type evidenceResult struct {
	key string
	evidence
}

func newProbe(ctx context.Context, a *API, where Where) *probe {
	ctx, cancel := context.WithCancel(ctx)
	return &probe{
		api: a, ctx: ctx, cancel: cancel,
		results:         make(chan answer, maxEndpoints),
		evidenceResults: make(chan evidenceResult, maxEndpoints),
		where:           where,
		explicit:        map[endpoint]bool{},
		refused:         map[endpoint]bool{},
		named:           map[endpoint]bool{},
		guesses:         map[endpoint][]endpoint{},
		peerGuesses:     map[endpoint]endpoint{},
		stated:          map[endpoint]bool{},
		depths:          map[endpoint]int{},
		asked:           map[endpoint]time.Time{},
		learned:         map[string]int{},
		pending:         map[endpoint]bool{},
		beliefs:         map[joiner.ID]belief{},
		gathered:        map[string]bool{},
		evidence:        map[string]evidence{},
	}
}

// seed asks all known addresses, those of the operator first.
func (l *probe) seed(where Where) {
	for _, c := range append(parseEndpoints(peerPort, where.Spelled), l.api.endpoints...) {
		l.explicit[c] = true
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

// askKnown asks the other members that this host's data directory lists. That finds the cluster even if no
// discovery source is available.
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
		onlyClientsUseTLS := l.named[peer] && l.api.verifies(guess)
		if l.refusesPlain(peer) && !onlyClientsUseTLS {
			continue
		}
		l.guesses[guess] = append(l.guesses[guess], peer)
		l.ask(guess, 0)
	}
}

// ask starts a request to an endpoint, unless this Look has asked it already.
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
	l.tasks.Go(func() { l.results <- l.withMarker(l.ctx, l.api.askOrRetry(l.ctx, c)) })
}

// ask asks one endpoint within the probe timeout.
func (a *API) ask(ctx context.Context, c endpoint) answer { return a.askFor(ctx, c, false) }

// askForList asks only for the member list that a quorum has confirmed, which is all that a membership
// change needs.
func (a *API) askForList(ctx context.Context, c endpoint) answer { return a.askFor(ctx, c, true) }

func (a *API) askFor(ctx context.Context, c endpoint, listOnly bool) (ans answer) {
	begin := time.Now()
	ctx, cancel := a.withProbeTimeout(ctx)
	defer cancel()
	defer func() {
		took := time.Since(begin)
		ans.slow, ans.timedOut = took >= a.probeTimeout/2, took >= a.probeTimeout && !ans.complete() && !ans.accessDenied()
	}()
	if c.port == peerPort {
		return a.askPeer(ctx, c)
	}
	return a.askClient(ctx, c, listOnly)
}

func (a *API) withProbeTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, a.probeTimeout, fmt.Errorf("no complete answer within %s", a.probeTimeout))
}

// run collects answers until the pending ones can no longer affect the result.
func (l *probe) run() {
	late := time.NewTimer(resumeTimeout)
	defer late.Stop()
	for !l.done() {
		select {
		case <-late.C:
			l.resumeTimeoutExpired = true
		case ans := <-l.results:
			l.receive(ans)
		case v := <-l.evidenceResults:
			l.evidence[v.key] = v.evidence
		}
	}
	l.identify()
	l.addTimedOut()
	l.cancel()
	l.tasks.Wait()
	l.lateAnswers = l.api.takeLateAnswers()
	// Sort by address, so that the result does not depend on the order of arrival.
	slices.SortFunc(l.answers, func(a, b answer) int { return compareEndpoints(a.endpoint, b.endpoint) })
}

func (l *probe) receive(ans answer) {
	delete(l.pending, ans.endpoint)
	l.consider(ans)
	l.api.recordTrusted(l, ans)
	l.askAgain()
	l.evaluate()
}

// consider adds an answer to the results if it may be used (see mayUse), and otherwise sets it aside in
// l.unconfirmed. Each added answer may confirm answers that were set aside, so they are checked again.
func (l *probe) consider(ans answer) {
	if !l.confirmed(ans) {
		l.unconfirmed = append(l.unconfirmed, ans)
		return
	}
	l.use(ans)
	for i, other := range l.unconfirmed {
		if l.confirmed(other) {
			l.unconfirmed = slices.Delete(l.unconfirmed, i, i+1)
			l.consider(other)
			return
		}
	}
}

// use adds an answer to the results, and asks the addresses that it lists.
func (l *probe) use(ans answer) {
	l.answers = append(l.answers, ans)
	from := l.api.resolved.host(ans.url)
	for _, c := range l.api.remoteEndpoints(ans.list) {
		if !l.mayAskListed(c, ans) {
			l.refused[c] = true
			continue
		}
		if _, asked := l.depths[c]; !asked && l.learned[from] >= maxLearned {
			continue // a host that lists too many addresses must not crowd out the others
		} else if !asked {
			l.learned[from]++
		}
		l.stated[c] = true
		l.ask(c, l.depths[ans.endpoint]+1)
	}
}

// done reports whether the pending answers can no longer affect the result.
func (l *probe) done() bool {
	for id := range l.beliefs {
		if _, known := l.evidenceOn(id); !known {
			return false
		}
	}
	for c := range l.pending {
		if l.api.thorough || l.mustWaitFor(c) {
			return false
		}
	}
	return true
}

// mustWaitFor reports whether a Look that is not thorough still needs the answer of an endpoint.
func (l *probe) mustWaitFor(c endpoint) bool {
	return !l.redundant(c) && !l.givenUp(c) && !l.waitedEnough(c)
}

// hasGivenUpOn reports whether this Look need not wait for an endpoint, because an earlier Look has already
// waited for it. That applies to an endpoint that timed out, and to a slow endpoint that is known only from
// a discovery registration. The Look still waits if it has no accepted member list, or if a single host
// could have forged one.
func (l *probe) givenUp(c endpoint) bool {
	for _, b := range l.beliefs {
		if !b.Certain() {
			return false
		}
	}
	switch {
	case len(l.beliefs) == 0:
		return false
	case l.api.timeoutOf(c) != nil:
		return true
	}
	return l.api.wasSlow(c) && l.onlyRegistered(c)
}

// onlyRegistered reports whether an endpoint is known only from a discovery registration: the operator did
// not give it, and neither an accepted member list nor this host's data contains it.
func (l *probe) onlyRegistered(c endpoint) bool {
	leads := func(m joiner.Member) bool { return l.leadsTo(c, m) }
	for _, b := range l.beliefs {
		if slices.ContainsFunc(b.Members, leads) {
			return false
		}
	}
	return !l.namedFor(c) && !slices.ContainsFunc(l.where.Known, leads)
}

// redundant reports whether an endpoint is just another address of a member that has already answered, in a
// cluster whose evidence is complete. Such an endpoint is still needed in two cases:
//
//   - The member is not caught up, so its peer port may belong to another member.
//   - The member has not confirmed the list, so it may still contradict it.
func (l *probe) redundant(c endpoint) bool {
	for id, b := range l.beliefs {
		if !l.clusterVersion(b).Known() {
			continue
		}
		for _, m := range b.Members {
			if l.leadsTo(c, m) && l.agrees(b, m, c) {
				e, _ := l.evidenceOn(id)
				identified := e.caughtUp(m.ID) || l.identifiesAs(id, m)
				if e.err == nil && identified {
					return true
				}
				return l.quorumConfirmed(id, m)
			}
		}
	}
	return false
}

// quorumConfirmed reports whether the member has given an answer that a quorum confirmed.
func (l *probe) quorumConfirmed(cluster joiner.ID, m joiner.Member) bool {
	e, _ := l.evidenceOn(cluster)
	return e.quorumConfirmed[m.ID] ||
		slices.ContainsFunc(l.answers, func(ans answer) bool { return ans.quorumConfirmed && l.isFrom(ans, cluster, m) })
}

// reached returns an answer of the member, or nil. That may be a late answer to an earlier Look. If this
// host's member also answers on another host, the answer from the other host takes precedence, because the
// etcd on this host may be running on a copy of its data, with the same member ID.
func (l *probe) reached(cluster joiner.ID, m joiner.Member) (first *answer) {
	for _, ans := range slices.Concat(l.answers, l.lateAnswers) {
		switch {
		case !l.isFrom(ans, cluster, m):
		case m.ID == l.where.Self && l.isElsewhere(ans.endpoint, m):
			return &ans
		case first == nil:
			first = &ans
		}
	}
	return first
}

// isElsewhere reports whether an endpoint is on a host that the member's peer URLs name, and that host is
// not this one.
func (l *probe) isElsewhere(c endpoint, m joiner.Member) bool {
	isOn := func(u string) bool { return l.api.resolved.host(u) == l.api.resolved.host(c.url) }
	return slices.ContainsFunc(m.PeerURLs, isOn) && !slices.ContainsFunc(l.api.own, isOn)
}
