package etcdapi

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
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
	Restore joiner.RecoveryMarker
	// Restores is true during a restore. Data and Self come from a snapshot that is about to be restored,
	// so the member Self may be on another host.
	Restores bool
	// Resumes is true if the caller only needs to know whether etcd may start with this host's existing
	// data.
	Resumes bool
	// OnlyMembers is true if the caller is interested only in this host's cluster, and not in whether a second one
	// exists. Once a quorum has confirmed the members, Look then does not wait for an unreachable address that
	// belongs to none of them.
	OnlyMembers bool
	// RecordsMembers is true if this host still knows the addresses in Known after it has archived its data, as it
	// does when its member was removed. See findings.sourcesOutdated.
	RecordsMembers bool
	// SlowTimeout, if set, replaces the ProbeTimeout for servers that have accepted a connection. The wait ends as soon as
	// a quorum answers. If the quorum has needed that time, all later requests get it too.
	SlowTimeout time.Duration
	// Discovery has the initial members that are registered at this host's discovery token.
	Discovery joiner.Discovery
	// SuccessionKeys verify that a cluster was restored from the one that the discovery token bootstrapped, which
	// makes it that cluster's successor. Without keys, an unsigned marker is accepted, but only for a token of size
	// 1 whose slot a running member has filled (joiner.Discovery.IsTakenBeforeRestore).
	SuccessionKeys joiner.SuccessionKeys

	outdated bool // see sourcesOutdated
	repeated bool // the previous poll was prolonged by a slow login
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
	if where.SlowTimeout == 0 {
		return a.look(ctx, where)
	}

	start := time.Now()
	a.conns.slowTimeout.Store(int64(where.SlowTimeout))
	s := a.look(ctx, where)
	if hasHelped := len(s.Clusters) > 0 && time.Since(start) > a.conns.probeTimeout; !hasHelped {
		a.conns.slowTimeout.Store(0)
	}

	return s
}

func (a *API) look(ctx context.Context, where Where) Snapshot {
	if where.Plain {
		a.addrs.allowPlainHTTP.Store(true)
	}

	a.recordOwn(where)
	p := a.newPoll(ctx, where)
	seen, prolonged := p.runTimed()
	p.forgetUnasked()
	a.cache.remember(p.findings, seen)
	p.retryTimedOut()

	// After a slow login, the results have the timestamp of the start of the poll, and may be too old for a
	// membership change. A second poll is fast, because it needs no login.
	hasOldResults := prolonged && len(p.findings.acceptedLists) > 0
	if hasOldResults && !where.repeated { // the connections now have their tokens
		where.repeated = true
		return a.look(ctx, where)
	}

	search := p.markerSearch()
	answers := search.answersWithKnownMembers(ctx)
	// The search has appended the answers of the members that are known only from the data directory.
	if p.findings.sourcesOutdated(answers[len(p.findings.answers):]) {
		where.outdated = true
		return a.look(ctx, where)
	}

	rb := &resultBuilder{
		where:      where,
		targets:    p.targets,
		findings:   p.findings,
		addrs:      a.addrs,
		cache:      a.cache,
		conns:      a.conns,
		authorizer: a.authorizer,
	}
	s := Snapshot{
		Clusters:   rb.clusters(),
		Disputes:   p.findings.disputes,
		Views:      rb.views(),
		Recoveries: search.recoveries(ctx, answers),
		Contacts:   len(p.targets.depths),
		Named:      len(p.targets.named),
	}
	s.Failures = rb.failures(s.Clusters)
	s.addSuccessors(answers)
	a.cache.updateLedgers(p.findings, s.Clusters)
	return s
}

func (a *API) recordOwn(where Where) {
	a.conns.resolved.setOwn(a.addrs.localMember(where))
	a.password.recordOwn(where)
}

// These bounds limit one poll. Discovery entries and member lists may be forged, and
// must not make this host scan a network.
const (
	maxDepth     = 2   // from a given address to the members that it lists, and on to the members that they list
	maxLearned   = 64  // addresses taken from the answers of one host
	maxEndpoints = 512 // in total; much larger than what one host can contribute
)

// poll sends the requests of one call of Look. It asks an address as soon as an answer lists it, so an address
// that times out delays only the end of the poll, and not the other requests.
type poll struct {
	thorough bool
	where    Where
	addrs    *addressRules
	cache    *cache
	conns    *conns
	prober   *prober
	markers  *markerReader
	evidence *evidenceReader
	targets  *targets
	findings *findings
	wait     *waitRules

	began             time.Time
	ctx               context.Context
	cancel            context.CancelFunc
	tasks             sync.WaitGroup
	results           chan answer
	evidenceResults   chan evidenceResult
	pending           map[endpoint]bool
	listedByHost      map[string]int  // number of addresses that a host was the first to list
	evidenceRequested map[string]bool // the accepted lists whose evidence has been requested, by AcceptedList.Key
}

// evidenceResult is the evidence that was gathered for the accepted member list with this key.
type evidenceResult struct {
	key string
	evidence
}

func (a *API) newPoll(ctx context.Context, where Where) *poll {
	t := newTargets(a.thorough, a.addrs, a.conns.resolved)
	f := &findings{where: where, targets: t, acceptedLists: map[joiner.ID]acceptedList{}, evidence: map[string]evidence{}}
	ctx, cancel := context.WithCancel(ctx)
	return &poll{
		thorough: a.thorough,
		where:    where,
		targets:  t,
		findings: f,
		began:    time.Now(),
		ctx:      ctx,
		cancel:   cancel,
		addrs:    a.addrs,
		cache:    a.cache,
		conns:    a.conns,
		prober:   a.prober,
		markers:  &markerReader{where: where, addrs: a.addrs, conns: a.conns},
		wait:     &waitRules{where: where, addrs: a.addrs, cache: a.cache, targets: t, findings: f},
		evidence: &evidenceReader{
			thorough:   a.thorough,
			addrs:      a.addrs,
			conns:      a.conns,
			authorizer: a.authorizer,
			metrics:    a.metrics,
			locks:      a.locks,
			downSince:  a.downSince,
			progress:   &progressReader{thorough: a.thorough, addrs: a.addrs, cache: a.cache, conns: a.conns},
		},
		results:           make(chan answer, maxEndpoints),
		evidenceResults:   make(chan evidenceResult, maxEndpoints),
		pending:           map[endpoint]bool{},
		listedByHost:      map[string]int{},
		evidenceRequested: map[string]bool{},
	}
}

func (p *poll) markerSearch() *markerSearch {
	return &markerSearch{where: p.where, addrs: p.addrs, prober: p.prober, targets: p.targets, findings: p.findings, reader: p.markers}
}

// seed asks all known addresses, those of the operator first.
func (p *poll) seed() {
	for _, c := range append(parseEndpoints(peerPort, p.where.Spelled), p.addrs.endpoints...) {
		p.targets.explicit[c] = true
	}

	p.askNamed(p.addrs.endpoints)
	p.askNamed(parseEndpoints(clientPort, p.where.Clients))
	peers := parseEndpoints(peerPort, p.where.Peers)
	p.askNamed(peers)
	p.askGuessedClients(peers)
	own := parseEndpoints(peerPort, p.addrs.ownPeerURLs)
	if p.thorough && len(p.targets.named)+len(p.where.Registered) == 0 {
		p.askNamed(own) // without any other address, the command is about this host
		for _, peer := range own {
			p.targets.named[p.addrs.guessClient(peer)] = true
		}
	}

	for _, c := range append(own, parseEndpoints(peerPort, p.where.Registered)...) {
		p.ask(c, 0)
		p.askGuessedClients([]endpoint{c})
	}

	p.askGuessedPeers()
	for _, c := range append(p.cache.rememberedEndpoints(), parseEndpoints(clientPort, p.where.OwnClients)...) {
		p.ask(c, 0)
	}

	if p.thorough || p.where.outdated || len(p.targets.named)+len(p.where.Registered) == 0 {
		p.askKnownMembers()
	}
}

// askKnownMembers asks the other members that this host's data directory lists. That finds the cluster even if no
// discovery source is available.
func (p *poll) askKnownMembers() {
	others := filter.Drop(p.where.Known, func(m joiner.Member) bool { return m.ID == p.where.Self })
	for _, c := range sortedFirstN(p.addrs.remoteEndpoints(others), maxRemembered) {
		p.ask(c, 0)
		if c.port == peerPort {
			p.askGuessedClients([]endpoint{c})
		}
	}
}

func (p *poll) askNamed(list []endpoint) {
	for _, c := range list {
		p.targets.named[c], p.targets.givenOrListed[c] = true, true
		p.ask(c, 0)
	}
}

func (p *poll) askGuessedClients(peers []endpoint) {
	for _, peer := range peers {
		guess := p.addrs.guessClient(peer)
		onlyClientsUseTLS := p.targets.named[peer] && p.addrs.verifies(guess)
		if p.targets.refusesPlain(peer) && !onlyClientsUseTLS {
			continue
		}
		p.targets.guesses[guess] = append(p.targets.guesses[guess], peer)
		p.ask(guess, 0)
	}
}

// ask starts a request to an endpoint, unless this poll has asked it already.
func (p *poll) ask(c endpoint, depth int) {
	if p.targets.refusesPlain(c) {
		p.targets.skippedPlainHTTP[c] = true
		return
	}
	if _, asked := p.targets.depths[c]; asked || depth > maxDepth || len(p.targets.depths) >= maxEndpoints || p.cache.isRemoved(c) {
		return
	}
	p.targets.depths[c] = depth
	p.start(c)
}

func (p *poll) start(c endpoint) {
	p.pending[c], p.targets.requestTimes[c] = true, time.Now()
	p.tasks.Go(func() { p.results <- p.markers.withMarker(p.ctx, p.prober.askOrContinueInBackground(p.ctx, c)) })
}

// runTimed runs the poll, and returns the timestamp of its results. If a slow login has prolonged the poll, that is its
// start, because a member that was down then may have come back since.
func (p *poll) runTimed() (seen time.Time, prolonged bool) {
	start := time.Now()
	slowLogins := p.conns.slowLogins.Load()
	seen = timePoll(p.cache.wallClock, func() {
		p.seed()
		p.run()
	})

	if p.conns.slowLogins.Load() != slowLogins {
		return seen.Add(-time.Since(start)), true
	}
	return seen, false
}

// run collects answers until the pending ones can no longer affect the result.
func (p *poll) run() {
	late := time.NewTimer(resumeTimeout)
	defer late.Stop()
	for !p.isDone() {
		select {
		case <-late.C:
			p.wait.resumeTimeoutExpired = true
		case ans := <-p.results:
			p.receive(ans)
		case v := <-p.evidenceResults:
			p.findings.evidence[v.key] = v.evidence
		}
	}

	p.identifyPeerPorts()
	p.addTimedOut()
	p.cancel()
	p.tasks.Wait()
	p.findings.lateAnswers = p.cache.takeLateAnswers()
	// Sort by address, so that the result does not depend on the order of arrival.
	slices.SortFunc(p.findings.answers, func(a, b answer) int { return compareEndpoints(a.endpoint, b.endpoint) })
}

// isDone reports whether the pending answers can no longer affect the result.
func (p *poll) isDone() bool {
	for id := range p.findings.acceptedLists {
		if _, known := p.findings.evidenceOn(id); !known {
			return false
		}
	}
	for c := range p.pending {
		if p.wait.mustWaitFor(c) {
			return false
		}
	}
	return true
}

func (p *poll) receive(ans answer) {
	delete(p.pending, ans.endpoint)
	p.consider(ans)
	p.recordTrusted(ans)
	p.retryWithPassword()
	p.evaluate()
}

// consider adds an answer to the results if it may be used (see mayUse), and otherwise sets it aside in
// findings.unconfirmed. Each added answer may confirm answers that were set aside, so they are checked again.
func (p *poll) consider(ans answer) {
	if !p.findings.mayUse(ans) {
		p.findings.unconfirmed = append(p.findings.unconfirmed, ans)
		return
	}
	p.addAnswer(ans)
	for i, other := range p.findings.unconfirmed {
		if p.findings.mayUse(other) {
			p.findings.unconfirmed = slices.Delete(p.findings.unconfirmed, i, i+1)
			p.consider(other)
			return
		}
	}
}

// addAnswer adds an answer to the results, and asks the addresses that it lists.
func (p *poll) addAnswer(ans answer) {
	p.findings.answers = append(p.findings.answers, ans)
	from := p.conns.resolved.host(ans.url)
	for _, c := range p.addrs.remoteEndpoints(ans.list) {
		if !p.targets.mayAskListed(c, ans) {
			p.targets.skippedPlainHTTP[c] = true
			continue
		}
		if _, asked := p.targets.depths[c]; !asked && p.listedByHost[from] >= maxLearned {
			continue // a host that lists too many addresses must not crowd out the others
		} else if !asked {
			p.listedByHost[from]++
		}
		p.targets.givenOrListed[c] = true
		p.ask(c, p.targets.depths[ans.endpoint]+1)
	}
}

// An etcd that starts without a quorum accepts connections on its client port but does
// not answer there. It answers on its peer port. So a thorough poll also asks the usual
// peer ports on the hosts of the given client URLs.

// askGuessedPeers asks the likely peer ports of the client endpoints that the operator gave.
func (p *poll) askGuessedPeers() {
	if !p.thorough {
		return
	}
	for _, client := range p.addrs.endpoints {
		peer := p.addrs.guessPeer(client)
		if _, asked := p.targets.depths[peer]; !asked {
			p.targets.peerGuesses[peer] = client
			p.ask(peer, 0)
		}
	}
}

// evaluate decides which member lists are accepted, given the answers received so far. For each newly
// accepted list, it starts to gather evidence as soon as the leader has answered, or immediately if no
// request to the leader is pending.
func (p *poll) evaluate() {
	accepted, disputes := joiner.AcceptLists(p.findings.memberLists(), p.where.Known, p.where.Discovery)
	p.findings.disputes = disputes
	p.findings.acceptedLists = map[joiner.ID]acceptedList{}
	for _, b := range accepted {
		found := p.findings.withAnswers(b)
		p.findings.acceptedLists[b.Cluster] = found
		ready := len(found.leaderAnswers) > 0 || !p.awaitsLeader(b)
		if key := b.Key(); ready && !p.evidenceRequested[key] {
			p.evidenceRequested[key] = true
			p.dropUnneededSlowTimeout()
			more := p.moreLeaderURLs(b)
			p.tasks.Go(func() { p.evidenceResults <- evidenceResult{key, p.evidence.gather(p.ctx, found, more)} })
		}
	}
}

// dropUnneededSlowTimeout returns to the ProbeTimeout if the quorum has answered promptly, as it does after an election.
// Otherwise each later request would wait longer for a frozen member.
func (p *poll) dropUnneededSlowTimeout() {
	isPrompt := !p.where.repeated && time.Since(p.began) < p.conns.probeTimeout/2
	if p.where.SlowTimeout > 0 && isPrompt {
		p.conns.slowTimeout.Store(0)
	}
}

func (p *poll) awaitsLeader(b joiner.AcceptedList) bool {
	leader, _ := memberOf(b.Members, b.Leader)
	for c := range p.pending {
		if c.port == clientPort && p.targets.leadsTo(c, leader) {
			return true
		}
	}
	return false
}

// moreLeaderURLs returns further client URLs on the leader's hosts: the ones that the operator gave, and
// the guessed ones. They are needed because etcd may serve /debug/vars on a different port than gRPC.
func (p *poll) moreLeaderURLs(b joiner.AcceptedList) []string {
	leader, _ := memberOf(b.Members, b.Leader)
	var urls []string
	for c := range p.targets.named {
		if c.port == clientPort && c.sameHost(endpointsOf(leader)) && !p.cache.isRemoved(c) {
			urls = append(urls, c.url)
		}
	}
	for _, peer := range parseEndpoints(peerPort, leader.PeerURLs) {
		urls = append(urls, p.addrs.guessClient(peer).url)
	}
	slices.Sort(urls)
	return slices.Compact(urls)
}

// addTimedOut adds a failed answer for each endpoint that timed out earlier and that this poll did not wait
// for.
func (p *poll) addTimedOut() {
	for c := range p.pending {
		if why := p.cache.timeoutOf(c); why != nil {
			p.findings.answers = append(p.findings.answers, answer{endpoint: c, err: why, slow: true, timedOut: true})
		}
	}
}

// retryTimedOut asks the endpoints that timed out in this poll again, so that an answer is also noticed
// between two polls.
func (p *poll) retryTimedOut() {
	for _, ans := range p.findings.answers {
		if ans.timedOut && !p.pending[ans.endpoint] {
			p.prober.askInBackground(ans.endpoint)
		}
	}
}

// forgetUnasked drops all state for the addresses that this poll did not ask. Otherwise memory would grow
// without limit: a spare host polls for months, and anyone who knows the discovery token can keep
// registering new addresses.
func (p *poll) forgetUnasked() {
	urls := map[string]bool{}
	for c := range p.targets.depths {
		urls[c.url] = true
	}
	p.conns.grpc.closeAllExcept(urls)
	p.conns.resolved.expire(urls, time.Now(), idleTimeout+p.conns.probeTimeout)
	p.conns.password.keepOnly(urls)
}

const (
	// clockCheckInterval is how often a poll reads the wall clock.
	clockCheckInterval = 250 * time.Millisecond
	// maxClockGap is the longest normal gap between two readings. A longer one means that this process was not
	// running.
	maxClockGap = time.Second
)

// timePoll calls run, which sends the requests of a poll, and returns the timestamp of the results, by the
// wall clock.
//
// The timestamp is normally the end of the poll, because timeouts limit how old the answers can be. If it
// were the start of the poll, an untrusted server could answer slowly and thereby make all results too old
// for a membership change. But timeouts do not help if this host is suspended or frozen during the poll, so
// in that case the timestamp is the start.
func timePoll(wallClock func() time.Time, run func()) time.Time {
	start := wallClock()
	ended := make(chan struct{})
	timestamp := async(func() time.Time { return endUnlessInterrupted(wallClock, start, ended) })
	run()
	close(ended)
	return timestamp()
}

func endUnlessInterrupted(wallClock func() time.Time, start time.Time, ended <-chan struct{}) time.Time {
	last := start
	for running := true; running; {
		select {
		case <-ended:
			running = false
		case <-time.After(clockCheckInterval):
		}
		now := wallClock()
		if now.Sub(last).Abs() > maxClockGap {
			return start
		}
		last = now
	}

	return last
}
