package raftsim

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// host runs elastic-etcd and then etcd.
type host struct {
	actor
	cancel         context.CancelFunc
	exited         bool // its task has finished
	etcdStarted    bool // the current command has started etcd
	policy         joiner.Policy
	ledger         joiner.Ledger
	started        time.Time               // when the current run of elastic-etcd started
	witnesses      map[joiner.ID][]*answer // by cluster ID, the witnesses of the last accepted member list, with the leader first
	asked          []*server               // the servers whose addresses the host knew in its last observation
	answers        []answer                // the answers of those servers
	observeStart   time.Time               // when its last observation began
	lastWakeState  wakeState               // the state at observeStart
	observeEnd     time.Time               // when its last observation had all its answers
	discovery      joiner.Discovery        // what the discovery service last answered
	round          uint64                  // the round of a token in a bucket in which it last tried to register
	roundSeen      time.Time               // when it first did
	lastRemoval    time.Time               // when it last requested the removal of a member
	heardMember    bool                    // a member has answered in this run
	sawHangingPort bool                    // a port hung in its last observation
	hasTrouble     bool                    // it had a problem (see trouble) when it started
	isLeaving      bool                    // it is removing its own member, with leave or at a power-off
	hasList        bool                    // it has a list of hosts, whether or not that may still bootstrap
	seed           string                  // see joiner.Observation.Seed
	provers        []string                // the peer URLs that it asks for proofs
	provedBy       []provedHost            // the hosts that have given one in its last observation
	observed       joiner.Observation      // the input of its last decision
	sample         joiner.Divergence       // its last comparison of a few keys of the running voters
	lastReason     joiner.Reason
	log            func(string)
	distort        func(*joiner.Cluster) // lets a test falsify what the host observes; may be nil
	onStep         func(*host)           // called before and after each step
	onDecision     func(joiner.Decision)
	killed         bool // the run ends at the current step, without any cleanup
}

// errKilled ends a run of elastic-etcd as kill -9 does.
var errKilled = errors.New("killed")

// runUnlessKilled runs a command of elastic-etcd, and returns false if it was killed.
func (h *host) runUnlessKilled(command func(*host)) (completed bool) {
	defer func() {
		if p := recover(); p != nil && p != errKilled {
			panic(p)
		}
	}()
	h.killed, h.etcdStarted = false, false
	command(h)
	return true
}

// countStep reports a step to the script, which may trigger an event. It ends the run if the host has been killed.
func (h *host) countStep() {
	h.onStep(h)
	if h.killed {
		panic(errKilled)
	}
}

// runTimeout is the value of --timeout.
const runTimeout = 5 * time.Minute

// boot runs elastic-etcd until it allows etcd to start, and then starts etcd. If the host joined as a learner, it is
// then promoted. A host that is refused needs an operator, and stays down.
func (h *host) boot() {
	for h.ctx.Err() == nil {
		plan := h.command(runTimeout, joiner.Run)
		if plan.Exit == joiner.ExitNeedsHuman {
			h.checkRefusal(plan)
			return
		}
		if plan.Step == joiner.StepEmit && plan.Entry != nil {
			_ = h.writeRegistration(*plan.Entry)
		}
		if plan.Step == joiner.StepEmit {
			h.recordStart()
			if h.observed.Disk.State == joiner.DiskFresh { // see host.Host.ForgetData
				delete(h.c.hostRecords, h.policy.PeerURLs[0])
			}
		}
		if plan.Step == joiner.StepEmit && h.startEtcd(plan.Config) {
			h.etcdStarted = true
			break
		}
		h.sleep(time.Second, maxSleep) // systemd's Restart=
	}

	if h.policy.Promotes {
		h.promote()
	}
}

// promote runs the promotion alongside etcd. If the promotion times out, systemd starts it again for as long as etcd
// runs.
func (h *host) promote() {
	h.awaitEtcdReady()
	plan := h.command(runTimeout, joiner.RunPromotion)
	for plan.Exit == joiner.ExitNotNow && h.ctx.Err() == nil && h.runsEtcd() {
		plan = h.command(runTimeout, joiner.RunPromotion)
	}

	if r := h.c.registry; r != nil && r.bucket != nil && plan.Exit == joiner.ExitDone {
		o, err := h.Observe(h.ctx)
		must(err)
		h.writeHeartbeat(o)
	}

	// The host may have a new address to register. If the discovery service is down, elastic-etcd only warns, and the
	// operator retries until the service is back.
	for plan.Entry != nil && h.writeRegistration(*plan.Entry) == errDown && h.ctx.Err() == nil {
		h.pause(time.Second)
	}
}

func (h *host) runsEtcd() bool {
	s := h.c.serverAt(h.policy.PeerURLs[0])
	return s != nil && s.isRunning()
}

// beginRun resets the state that lasts for one run of elastic-etcd.
func (h *host) beginRun() {
	h.c.syncTime()
	h.ledger = joiner.Ledger{}
	h.started = h.c.now
	h.heardMember, h.sample = false, joiner.Divergence{}
	if h.hasList {
		h.seed = strconv.FormatUint(h.c.random.Uint64(), 16)
		h.policy.WhenEmpty = h.c.list != nil
	}
}

// bootTwice starts a second etcd unit on the data directory of a running server.
func (h *host) bootTwice() {
	h.policy.StartsEtcd = true
	if h.command(time.Second, joiner.Run).Reason != joiner.DataInUse { // the first server has exited in the meantime
		h.policy.StartsEtcd = false
		h.boot()
	}
}

// command runs a command of elastic-etcd with a timeout, and logs its last plan.
func (h *host) command(limit time.Duration, run func(context.Context, joiner.Policy, joiner.World) (joiner.Plan, error)) joiner.Plan {
	h.beginRun()
	ctx, cancel := context.WithTimeout(h.ctx, limit)
	defer cancel()
	defer h.endProofOffer()
	plan, err := run(ctx, h.policy, h)
	h.logPlan(plan, err)
	if plan.Reason == joiner.Found {
		h.finishProofOffer()
	}
	return plan
}

// leave removes the member of this host from the cluster, and reports whether it succeeded.
func (h *host) leave() bool { return h.command(time.Minute, joiner.RunLeave).Step == joiner.StepDone }

// tryCommandsBlindly does what an operator who does not know the cluster might try: evict a member that may be alive
// or may not exist, promote this host, and repair it without confirming. Then it boots the host.
func (h *host) tryCommandsBlindly(n int) {
	h.policy.Evicts = "n" + strconv.Itoa(n%7)
	h.evict()
	h.policy.Evicts = ""
	h.command(5*time.Second, joiner.RunPromotion)
	h.command(5*time.Second, joiner.RunRepair)
	h.boot()
}

// evict removes all dead members from the cluster.
func (h *host) evict() { h.command(30*time.Second, joiner.RunEvict) }

// reboot takes the restart lock, stops etcd for two seconds, and boots again. It does nothing if it does not get the
// lock.
func (h *host) reboot() {
	if h.stopUnderLock() {
		h.pause(2 * time.Second)
		h.boot()
	}
}

// stopOutvoted is repair.Repair.Restart. The start may keep the member down, so the lock is released before it.
func (h *host) stopOutvoted() {
	if h.stopUnderLock() {
		joiner.EndRestartLock(h.ctx, h.policy, h.observed, h)
		h.boot()
	}
}

func (h *host) stopUnderLock() (hasStopped bool) {
	plan := h.command(time.Minute, joiner.RunHold)
	s := h.c.serverAt(h.policy.PeerURLs[0])
	if plan.Reason != joiner.HoldDone || s == nil {
		return false
	}
	h.c.checkStop(s, h.observeStart)
	s.node = nil
	return true
}

func (h *host) logPlan(plan joiner.Plan, err error) {
	if plan.Reason == joiner.StepFailed { // this reason ends a run without a call of Decided
		h.onDecision(joiner.Decision{Plan: plan})
	}

	if h.c.noLog {
		return
	}

	text := h.policy.Name + ": " + string(plan.Step) + " " + string(plan.Reason) + ": " + plan.Text
	if err != nil {
		text += ": " + err.Error()
	}

	if plan.Cause != nil {
		text += " (before: " + plan.Cause.Error + ")"
	}

	h.log(text)
}

// startEtcd starts a server as etcd would, and reports whether it runs. If the host has data, the server uses it.
// Otherwise it bootstraps, or joins as the member that the others list for its peer URL. To join, its initial cluster
// must have as many members as their list.
func (h *host) startEtcd(config *joiner.EtcdConfig) bool {
	url := h.policy.PeerURLs[0]
	if s := h.c.serverAt(url); s != nil && s.isRunning() {
		return true
	}

	h.pause(time.Duration(h.c.random.IntN(1500)) * time.Millisecond)
	etcdTooOld := h.c.versionRaised && !h.c.upgraded[url]
	if h.ctx.Err() != nil || h.c.troubles[url].fatal || etcdTooOld {
		return false
	}

	if s := h.c.serverAt(url); s != nil {
		h.checkStartOnExcludedData(s)
		h.checkSplitBrain(s)
		s.boot()
		return true
	}

	other := h.firstAnswering(config.InitialCluster)
	if config.InitialClusterState == joiner.StateNew {
		return h.startInitialMember(config, other)
	}

	if other == nil {
		return false
	}

	list := other.memberList()
	i := slices.IndexFunc(list, func(m joiner.Member) bool { return slices.Contains(m.PeerURLs, url) })
	if i < 0 || len(list) != len(config.InitialCluster) {
		return false
	}

	s := &server{c: h.c, cluster: other.cluster, id: uint64(list[i].ID), name: h.policy.Name, url: url, disk: newDisk()}
	s.isOld = other.isOld // etcd takes all IDs from the peer that answers first
	s.boot()
	h.c.servers = append(h.c.servers, s)
	h.c.records[url] = spentCopy(h.c.records[url])
	return true
}

// checkStartOnExcludedData checks that a host does not start etcd on data that a recovery or a restore has left
// behind, provided that the new cluster could have told it so during its last observation.
func (h *host) checkStartOnExcludedData(s *server) {
	if h.observeEnd.Sub(h.c.lastEvent) < noticeDelay || strings.Contains(h.c.troubles[s.url].name, noReadPermission.name) {
		return
	}
	witnesses := filter.Drop(h.asked, func(o *server) bool {
		available := o.isAnswering() && h.reaches(o) && h.observeEnd.Sub(o.startedAt) > noticeDelay
		return !available || !o.hasExcluded(joiner.ID(s.id), s.cluster) || o.disk.keys.alarm || s.sharesRecovery(o)
	})
	hasOneTrustedWitness := len(witnesses) == 1 && h.trustsURL(witnesses[0].url, s)
	if len(witnesses) > 1 || hasOneTrustedWitness {
		h.c.violation("etcd starts on the data of member %x, although member %x knows that a recovery or a restore left it behind", s.id, witnesses[0].id)
	}
}

// checkSplitBrain checks that a host does not start etcd on data that could form the old cluster again, if a
// recovered cluster with a quorum has answered it. Unlike checkStartOnExcludedData, it ignores which members the
// recovery marker excludes, so it also detects a mistake in the marker.
func (h *host) checkSplitBrain(s *server) {
	for _, a := range h.answers {
		recovered := a.Cluster == s.cluster && a.from.disk.keys.marker != nil && !s.sharesRecovery(a.from)
		heard := !a.Alone && !a.learner && h.trustsURL(a.from.url, s) && !strings.Contains(h.c.troubles[s.url].name, otherCA.name)
		if recovered && heard && s.canSplitFrom(a.Members) {
			h.c.violation("etcd starts on the data of member %x, which can form a second cluster next to the recovered cluster of member %x", s.id, a.Member)
		}
	}
}

// canSplitFrom reports whether the server could form a cluster apart from the members in list: neither the server nor
// a quorum of the voters that it knows is in the list.
func (s *server) canSplitFrom(list []joiner.Member) bool {
	listed := func(id uint64) bool { return memberIn(list, joiner.ID(id)) != nil }
	all := voters(s)
	return !listed(s.id) && len(filter.Drop(all, listed)) >= quorum(len(all))
}

// trustsURL reports whether this host can trust a peer URL: because of TLS, because the URL is configured, or because
// the data of its own server lists it. A single host at any other address may be a stranger (docs/internals/strategies.md).
func (h *host) trustsURL(url string, own *server) bool {
	return h.c.tls || h.isConfigured(url) || slices.ContainsFunc(own.memberList(), func(m joiner.Member) bool { return slices.Contains(m.PeerURLs, url) })
}

// sharesRecovery reports whether two servers have the marker of the same recovery.
func (s *server) sharesRecovery(o *server) bool {
	own := s.disk.keys.marker
	other := o.disk.keys.marker
	return own != nil && other != nil && own.Plan == other.Plan
}

// firstAnswering returns the first server in the list that answers, other than this host's own, or nil. A starting
// etcd asks no further peers.
func (h *host) firstAnswering(list []joiner.Peer) *server {
	for _, p := range list {
		if s := h.c.serverAt(p.URLs[0]); s != nil && p.URLs[0] != h.policy.PeerURLs[0] && s.isAnswering() && h.reaches(s) {
			return s
		}
	}
	return nil
}

// startInitialMember starts this host's etcd as an initial member. Like etcd, it fails if the peer other reports that
// this member has already run.
func (h *host) startInitialMember(config *joiner.EtcdConfig, other *server) bool {
	var founders []membership.Member
	var ids []joiner.ID
	for _, p := range config.InitialCluster {
		id := joiner.InitialMemberID(p.URLs, config.InitialClusterToken)
		ids = append(ids, id)
		founders = append(founders, membership.Member{ID: types.ID(id), Name: p.Name, PeerURLs: p.URLs})
	}

	slices.SortFunc(founders, func(a, b membership.Member) int { return cmp.Compare(a.ID, b.ID) })
	mine := founders[slices.IndexFunc(founders, func(m membership.Member) bool { return m.Name == config.Name })]
	if other != nil && slices.ContainsFunc(other.memberList(), func(m joiner.Member) bool { return m.ID == joiner.ID(mine.ID) && m.Started() }) {
		return false
	}

	url, cluster := h.policy.PeerURLs[0], joiner.InitialClusterID(ids)
	h.c.records[url] = spentCopy(h.c.records[url])
	isOld := h.c.continuesOldCluster(cluster)
	switch {
	case !h.hasList:
		h.c.checkBootstrap(cluster)
	case !isOld:
		h.c.checkOneToken(cluster, joiner.ID(mine.ID))
	}

	s := h.c.addInitialMember(cluster, mine)
	s.isOld = isOld
	if aborts := &h.c.abortsStart[hostNumber(url)]; *aborts {
		*aborts = false
		s.load()
		return false
	}

	h.c.bootstrapped[joiner.ID(mine.ID)] = true
	s.bootAsInitialMember(founders)
	return true
}

// Decided implements joiner.World.
func (h *host) Decided(d joiner.Decision) {
	h.isLeaving = d.Rules == joiner.RulesLeave || d.Rules == joiner.RulesPowerOff
	h.heardMember = h.heardMember || len(d.Observation.Clusters) > 0 || slices.ContainsFunc(d.Observation.Views, listsStartedMember)
	h.sawHangingPort = slices.ContainsFunc(d.Observation.Failures, func(f joiner.Failure) bool { return f.Hangs })
	if d.Policy.StartsEtcd && d.Observation.Disk.Running && d.Plan.Step == joiner.StepEmit {
		h.c.violation("a second etcd starts on the data directory of %s", d.Policy.Name)
	}
	h.observed = d.Observation
	h.recordMembership(d.Observation)
	h.recordOtherHistory(d)
	if h.c.comparesData {
		h.checkUseOfData(d)
	}
	h.updateProofOffer(d)
	h.onDecision(d)
	if d.Plan.Reason != h.lastReason || d.Plan.Step.Changes() {
		h.countStep()
	}
}

func listsStartedMember(v joiner.View) bool {
	return slices.ContainsFunc(v.Members, joiner.Member.Started)
}

// Report implements joiner.World.
func (h *host) Report(plan joiner.Plan) {
	if plan.Step.Changes() || plan.Reason != h.lastReason {
		h.logPlan(plan, nil)
	}
	h.lastReason = plan.Reason
}

// Wait implements joiner.World.
func (h *host) Wait(ctx context.Context, d time.Duration) bool {
	h.sleepBetweenProbes(max(d, time.Millisecond))
	h.c.syncTime()
	return ctx.Err() == nil
}

// reaches reports whether the network lets this host connect to a server. The server may still be down.
func (h *host) reaches(s *server) bool {
	url := h.policy.PeerURLs[0]
	return h.c.canConnect(url, s.url) && !h.c.hidden[link{url, s.url}]
}
