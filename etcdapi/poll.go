package etcdapi

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Snapshot is the result of one Look, in the types of joiner.Observation. It has nothing to do with a
// snapshot of the database, for which see API.Snapshot.
type Snapshot struct {
	Clusters []joiner.Cluster
	Disputes []joiner.Dispute
	Views    []joiner.View
	Failures []joiner.Failure
	// Recoveries has the recovery markers that were found. They are read only if they can affect what this
	// host does, see needsMarker.
	Recoveries []joiner.Recovery
	// Checked lists the clusters whose restore markers were read. Successors lists those among them that
	// were restored from the cluster that the discovery token bootstrapped. joiner.Discovery has fields of
	// the same names.
	Checked, Successors []joiner.ID
	// Contacts is the number of addresses that were asked. Named is the number of addresses that the
	// operator gave.
	Contacts, Named int
}

// Where tells a Look where to search for members, in addition to Config.Endpoints, and what this host
// already knows about its cluster.
type Where struct {
	// The field Registered holds peer URLs from a discovery service. They are unverified, and their hosts
	// may no longer exist.
	Registered []string
	// Peers and Clients are URLs from the operator or from a source that the operator
	// gave.
	Peers, Clients []string
	// OwnClients are the client URLs of this host's own etcd. They are asked, but do not count as given by the
	// operator.
	OwnClients []string
	// Plain allows this and all later requests to use http URLs although this host has TLS files. It is for a
	// cluster that is migrating from http to TLS.
	Plain bool
	// The field Spelled holds the peer URLs that the operator gave with an explicit scheme. They are asked
	// even if they use plain http and this host has TLS files.
	Spelled []string
	// Data is the ID of the cluster in this host's data directory, or 0 if there is no data. Self is the
	// member to which the data belongs, and Known is the member list in the data directory.
	Data, Self joiner.ID
	Known      []joiner.Member
	// Running reports that an etcd is using the data directory. If it is false, the password is not sent to
	// any server on this host, unless that server is in Config.Endpoints.
	Running bool
	// Restore is the marker of the restore that created the data directory, or zero if no restore did.
	Restore joiner.Recovered
	// Restores is true during a restore. Data and Self come from a snapshot that is about to be restored,
	// so the member Self may be on another host.
	Restores bool
	// Resumes is true if the caller only needs to know whether etcd may start with this host's existing
	// data.
	Resumes bool
	// Discovery has the initial members that are registered at this host's discovery token.
	Discovery joiner.Discovery
	// SuccessionKeys verify that a cluster was restored from the one that the discovery token bootstrapped,
	// which makes it that cluster's successor. Without keys, this is not checked.
	SuccessionKeys joiner.SuccessionKeys

	outdated bool // see sourcesOutdated
}

// Look observes the clusters once. It asks all known addresses in parallel:
//
//   - the endpoints of the Config
//   - the URLs in where, and the likely client ports of the peers among them
//   - the members that any answer lists
//   - the addresses that earlier Looks found
//
// It skips URLs that are not valid for a member. Look takes milliseconds if all members answer. The first
// Look in which an address times out takes about one ProbeTimeout. Look changes nothing in a cluster,
// except that it adds one empty entry to the raft log, to see which members replicate it.
func (a *API) Look(ctx context.Context, where Where) Snapshot {
	if where.Plain {
		a.allowPlainHTTP.Store(true)
	}
	a.recordOwn(where)
	l := newLookState(ctx, a, where)
	seen := a.timeLook(func() {
		l.seed(where)
		l.run()
	})
	a.remember(l, seen)
	a.retryTimedOut(l)
	answers := l.answersWithKnownMembers(ctx)
	if l.sourcesOutdated(answers[len(l.answers):]) {
		where.outdated = true
		return a.Look(ctx, where)
	}
	s := Snapshot{Clusters: l.clusters(), Disputes: l.disputes, Views: l.views(), Recoveries: l.recoveries(ctx, answers), Contacts: len(l.depths), Named: len(l.named)}
	s.Failures = l.failures(s.Clusters)
	s.addSuccessors(answers)
	a.updateLedgers(l, s.Clusters)
	return s
}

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
		for _, peer := range own {
			l.named[l.api.guessClient(peer)] = true
		}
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
	l.recordTrusted(ans)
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

// An etcd that starts without a quorum accepts connections on its client port but does
// not answer there. It answers on its peer port. So a thorough Look also asks the usual
// peer ports on the hosts of the given client URLs.

// askGuessedPeers asks the likely peer ports of the client endpoints that the operator gave.
func (l *lookState) askGuessedPeers() {
	if !l.api.thorough {
		return
	}
	for _, client := range l.api.endpoints {
		peer := l.api.guessPeer(client)
		if _, asked := l.depths[peer]; !asked {
			l.peerGuesses[peer] = client
			l.ask(peer, 0)
		}
	}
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

// addTimedOut adds a failed answer for each endpoint that timed out earlier and that this Look did not wait
// for.
func (l *lookState) addTimedOut() {
	for c := range l.pending {
		if why := l.api.timeoutOf(c); why != nil {
			l.answers = append(l.answers, answer{endpoint: c, err: why, slow: true, timedOut: true})
		}
	}
}

// retryTimedOut asks the endpoints that timed out in this Look again, so that an answer is also noticed
// between two Looks.
func (a *API) retryTimedOut(l *lookState) {
	for _, ans := range l.answers {
		if ans.timedOut && !l.pending[ans.endpoint] {
			a.askInBackground(ans.endpoint)
		}
	}
}

const (
	// clockCheckInterval is how often a Look reads the wall clock.
	clockCheckInterval = 250 * time.Millisecond
	// maxClockGap is the longest normal gap between two readings. A longer one means that this process was not
	// running.
	maxClockGap = time.Second
)

// timeLook calls run, which sends the requests of a Look, and returns the timestamp of the results, by the
// wall clock.
//
// The timestamp is normally the end of the Look, because timeouts limit how old the answers can be. If it
// were the start of the Look, an untrusted server could answer slowly and thereby make all results too old
// for a membership change. But timeouts do not help if this host is suspended or frozen during the Look, so
// in that case the timestamp is the start.
func (a *API) timeLook(run func()) time.Time {
	start, ended := a.wallClock(), make(chan struct{})
	timestamp := async(func() time.Time { return a.endUnlessInterrupted(start, ended) })
	run()
	close(ended)
	return timestamp()
}

func (a *API) endUnlessInterrupted(start time.Time, ended <-chan struct{}) time.Time {
	last := start
	for running := true; running; {
		select {
		case <-ended:
			running = false
		case <-time.After(clockCheckInterval):
		}
		now := a.wallClock()
		if now.Sub(last).Abs() > maxClockGap {
			return start
		}
		last = now
	}
	return last
}
