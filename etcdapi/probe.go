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
type lookState struct {
	api    *API
	ctx    context.Context
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	results         chan answer
	evidenceResults chan evidenceResult

	where                Where
	explicit             map[endpoint]bool       // URLs that the operator gave with an explicit scheme
	skippedPlainHTTP     map[endpoint]bool       // not asked because of plain http
	named                map[endpoint]bool       // given by the operator
	guesses              map[endpoint][]endpoint // guessed client ports, with the peer ports they were guessed from
	peerGuesses          map[endpoint]endpoint   // guessed peer ports, with the client port they were guessed from
	givenOrListed        map[endpoint]bool       // given or listed, so not a guess
	depths               map[endpoint]int        // every asked endpoint, with its distance from a given address
	requestTimes         map[endpoint]time.Time  // when each endpoint was asked
	listedByHost         map[string]int          // number of addresses that a host was the first to list
	resumeTimeoutExpired bool                    // resumeTimeout has expired
	pending              map[endpoint]bool
	answers              []answer
	lateAnswers          []answer // late answers since the last Look; they only prove that a member is alive
	unconfirmed          []answer // answers of guessed endpoints that no other answer confirms yet

	acceptedLists     map[joiner.ID]acceptedList
	disputes          []joiner.Dispute
	evidenceRequested map[string]bool     // the accepted lists whose evidence has been requested, by Belief.Key
	evidence          map[string]evidence // by Belief.Key
}

// evidenceResult is the evidence that was gathered for the accepted member list with this key.
type evidenceResult struct {
	key string
	evidence
}

func newLookState(ctx context.Context, a *API, where Where) *lookState {
	ctx, cancel := context.WithCancel(ctx)
	return &lookState{
		api: a, ctx: ctx, cancel: cancel,
		results:           make(chan answer, maxEndpoints),
		evidenceResults:   make(chan evidenceResult, maxEndpoints),
		where:             where,
		explicit:          map[endpoint]bool{},
		skippedPlainHTTP:  map[endpoint]bool{},
		named:             map[endpoint]bool{},
		guesses:           map[endpoint][]endpoint{},
		peerGuesses:       map[endpoint]endpoint{},
		givenOrListed:     map[endpoint]bool{},
		depths:            map[endpoint]int{},
		requestTimes:      map[endpoint]time.Time{},
		listedByHost:      map[string]int{},
		pending:           map[endpoint]bool{},
		acceptedLists:     map[joiner.ID]acceptedList{},
		evidenceRequested: map[string]bool{},
		evidence:          map[string]evidence{},
	}
}

// seed asks all known addresses, those of the operator first.
func (l *lookState) seed(where Where) {
	for _, c := range append(parseEndpoints(peerPort, where.Spelled), l.api.endpoints...) {
		l.explicit[c] = true
	}
	l.askNamed(l.api.endpoints)
	l.askNamed(parseEndpoints(clientPort, where.Clients))
	peers := parseEndpoints(peerPort, where.Peers)
	l.askNamed(peers)
	l.askGuessedClients(peers)
	own := parseEndpoints(peerPort, l.api.ownPeerURLs)
	if l.api.thorough && len(l.named)+len(where.Registered) == 0 {
		l.askNamed(own) // without any other address, the command is about this host
		l.markGuessesNamed(own)
	}
	for _, c := range append(own, parseEndpoints(peerPort, where.Registered)...) {
		l.ask(c, 0)
		l.askGuessedClients([]endpoint{c})
	}
	l.askGuessedPeers()
	for _, c := range append(l.api.rememberedEndpoints(), parseEndpoints(clientPort, where.OwnClients)...) {
		l.ask(c, 0)
	}
	if l.api.thorough || where.outdated || len(l.named)+len(where.Registered) == 0 {
		l.askKnownMembers()
	}
}

// askKnownMembers asks the other members that this host's data directory lists. That finds the cluster even if no
// discovery source is available.
func (l *lookState) askKnownMembers() {
	others := slices.DeleteFunc(slices.Clone(l.where.Known), func(m joiner.Member) bool { return m.ID == l.where.Self })
	for _, c := range sortedFirstN(l.api.remoteEndpoints(others), maxRemembered) {
		l.ask(c, 0)
		if c.port == peerPort {
			l.askGuessedClients([]endpoint{c})
		}
	}
}

func (l *lookState) askNamed(list []endpoint) {
	for _, c := range list {
		l.named[c], l.givenOrListed[c] = true, true
		l.ask(c, 0)
	}
}

// askGuessedClients asks the likely client ports of these peers.
func (l *lookState) askGuessedClients(peers []endpoint) {
	for _, peer := range peers {
		guess := l.api.guessClient(peer)
		onlyClientsUseTLS := l.named[peer] && l.api.verifies(guess)
		if l.refusesPlain(peer) && !onlyClientsUseTLS {
			continue
		}
		l.guesses[guess] = append(l.guesses[guess], peer)
		l.ask(guess, 0)
	}
}

// ask starts a request to an endpoint, unless this Look has asked it already.
func (l *lookState) ask(c endpoint, depth int) {
	if l.refusesPlain(c) {
		l.skippedPlainHTTP[c] = true
		return
	}
	if _, asked := l.depths[c]; asked || depth > maxDepth || len(l.depths) >= maxEndpoints || l.api.isRemoved(c) {
		return
	}
	l.depths[c] = depth
	l.start(c)
}

func (l *lookState) start(c endpoint) {
	l.pending[c], l.requestTimes[c] = true, time.Now()
	l.tasks.Go(func() { l.results <- l.withMarker(l.ctx, l.api.askOrContinueInBackground(l.ctx, c)) })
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
		ans.slow, ans.timedOut = took >= a.probeTimeout/2, took >= a.probeTimeout && !ans.isComplete() && !ans.accessDenied()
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
func (l *lookState) run() {
	late := time.NewTimer(resumeTimeout)
	defer late.Stop()
	for !l.isDone() {
		select {
		case <-late.C:
			l.resumeTimeoutExpired = true
		case ans := <-l.results:
			l.receive(ans)
		case v := <-l.evidenceResults:
			l.evidence[v.key] = v.evidence
		}
	}
	l.identifyPeerPorts()
	l.addTimedOut()
	l.cancel()
	l.tasks.Wait()
	l.lateAnswers = l.api.takeLateAnswers()
	// Sort by address, so that the result does not depend on the order of arrival.
	slices.SortFunc(l.answers, func(a, b answer) int { return compareEndpoints(a.endpoint, b.endpoint) })
}

func (l *lookState) receive(ans answer) {
	delete(l.pending, ans.endpoint)
	l.consider(ans)
	l.api.recordTrusted(l, ans)
	l.retryWithPassword()
	l.evaluate()
}

// consider adds an answer to the results if it may be used (see mayUse), and otherwise sets it aside in
// l.unconfirmed. Each added answer may confirm answers that were set aside, so they are checked again.
func (l *lookState) consider(ans answer) {
	if !l.mayUse(ans) {
		l.unconfirmed = append(l.unconfirmed, ans)
		return
	}
	l.addAnswer(ans)
	for i, other := range l.unconfirmed {
		if l.mayUse(other) {
			l.unconfirmed = slices.Delete(l.unconfirmed, i, i+1)
			l.consider(other)
			return
		}
	}
}

// addAnswer adds an answer to the results, and asks the addresses that it lists.
func (l *lookState) addAnswer(ans answer) {
	l.answers = append(l.answers, ans)
	from := l.api.resolved.host(ans.url)
	for _, c := range l.api.remoteEndpoints(ans.list) {
		if !l.mayAskListed(c, ans) {
			l.skippedPlainHTTP[c] = true
			continue
		}
		if _, asked := l.depths[c]; !asked && l.listedByHost[from] >= maxLearned {
			continue // a host that lists too many addresses must not crowd out the others
		} else if !asked {
			l.listedByHost[from]++
		}
		l.givenOrListed[c] = true
		l.ask(c, l.depths[ans.endpoint]+1)
	}
}

// isDone reports whether the pending answers can no longer affect the result.
func (l *lookState) isDone() bool {
	for id := range l.acceptedLists {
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
func (l *lookState) mustWaitFor(c endpoint) bool {
	return !l.isRedundant(c) && !l.hasGivenUpOn(c) && !l.waitedEnough(c)
}

// hasGivenUpOn reports whether this Look need not wait for an endpoint, because an earlier Look has already
// waited for it. That applies to an endpoint that timed out, and to a slow endpoint that is known only from
// a discovery registration. The Look still waits if it has no accepted member list, or if a single host
// could have forged one.
func (l *lookState) hasGivenUpOn(c endpoint) bool {
	for _, b := range l.acceptedLists {
		if !b.Certain() {
			return false
		}
	}
	switch {
	case len(l.acceptedLists) == 0:
		return false
	case l.api.timeoutOf(c) != nil:
		return true
	}
	return l.api.wasSlow(c) && l.isOnlyRegistered(c)
}

// isOnlyRegistered reports whether an endpoint is known only from a discovery registration: the operator did
// not give it, and neither an accepted member list nor this host's data contains it.
func (l *lookState) isOnlyRegistered(c endpoint) bool {
	leads := func(m joiner.Member) bool { return l.leadsTo(c, m) }
	for _, b := range l.acceptedLists {
		if slices.ContainsFunc(b.Members, leads) {
			return false
		}
	}
	return !l.isNamedOrGuessedFromNamed(c) && !slices.ContainsFunc(l.where.Known, leads)
}

// isRedundant reports whether an endpoint is just another address of a member that has already answered, in a
// cluster whose evidence is complete. Such an endpoint is still needed in two cases:
//
//   - The member is not caught up, so its peer port may belong to another member.
//   - The member has not confirmed the list, so it may still contradict it.
func (l *lookState) isRedundant(c endpoint) bool {
	for id, b := range l.acceptedLists {
		if !l.clusterVersion(b).Known() {
			continue
		}
		for _, m := range b.Members {
			if l.leadsTo(c, m) && l.hasReturnedList(b, m, c) {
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
func (l *lookState) quorumConfirmed(cluster joiner.ID, m joiner.Member) bool {
	e, _ := l.evidenceOn(cluster)
	return e.quorumConfirmed[m.ID] ||
		slices.ContainsFunc(l.answers, func(ans answer) bool { return ans.quorumConfirmed && l.isFrom(ans, cluster, m) })
}

// answerFrom returns an answer of the member, or nil. That may be a late answer to an earlier Look. If this
// host's member also answers on another host, the answer from the other host takes precedence, because the
// etcd on this host may be running on a copy of its data, with the same member ID.
func (l *lookState) answerFrom(cluster joiner.ID, m joiner.Member) (first *answer) {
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
func (l *lookState) isElsewhere(c endpoint, m joiner.Member) bool {
	isOn := func(u string) bool { return l.api.resolved.host(u) == l.api.resolved.host(c.url) }
	return slices.ContainsFunc(m.PeerURLs, isOn) && !slices.ContainsFunc(l.api.ownPeerURLs, isOn)
}
