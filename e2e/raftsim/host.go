package raftsim

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

// host runs elastic-etcd and then etcd.
type host struct {
	actor
	cancel    context.CancelFunc
	ended     bool // its run
	up        bool // its etcd has started
	policy    joiner.Policy
	ledger    joiner.Ledger
	started   time.Time               // of its run
	reporters map[joiner.ID][]*answer // the witnesses of the last believed lists, each leader first
	asked     []*server               // those whose addresses it knew when it last observed the cluster
	answers   []answer                // those of these servers
	began     time.Time               // when it last began to observe the cluster
	news      news                    // at that time
	looked    time.Time               // when it had done so
	discovery joiner.Discovery        // what the discovery service last answered
	removed   time.Time               // when it last removed a member
	heard     bool                    // a member has answered in this run
	hung      bool                    // a port hung in its last observation
	troubled  bool                    // it had a trouble at its start
	leaves    bool                    // it runs the command leave
	said      joiner.Reason
	log       func(string)
	distort   func(*joiner.Cluster) // how a test breaks what the host observes; nil for nothing
	step      func(*host)           // gets each step, before and after it
	decided   func(joiner.Decision)
	killed    bool // its run ends with the present step, without any cleanup
}

// errKilled ends a run of elastic-etcd as kill -9 does.
var errKilled = errors.New("killed")

// survives runs a command of elastic-etcd, and reports whether it was not killed.
func (h *host) survives(command func(*host)) (whole bool) {
	defer func() {
		if p := recover(); p != nil && p != errKilled {
			panic(p)
		}
	}()
	h.killed, h.up = false, false
	command(h)
	return true
}

func (h *host) take() {
	h.step(h)
	if h.killed {
		panic(errKilled)
	}
}

// runTime is -timeout.
const runTime = 5 * time.Minute

// boot runs elastic-etcd until it allows etcd to start, and starts it. A host that joined
// as a learner becomes a voter. A host that needs a human stays down.
func (h *host) boot() {
	for h.stop.Err() == nil {
		plan := h.command(runTime, joiner.Run)
		if plan.Exit == joiner.ExitNeedsHuman {
			h.watchRefusal(plan)
			return
		}
		if plan.Step == joiner.StepEmit && plan.Entry != nil {
			_ = h.c.registry.register(*plan.Entry)
		}
		if plan.Step == joiner.StepEmit && h.start(plan.Config) {
			h.up = true
			break
		}
		h.rest(time.Second, longestRest) // Restart=
	}
	if h.policy.Promotes {
		h.promote()
	}
}

// promote runs beside etcd. Its unit starts again after its timeout, while etcd runs.
func (h *host) promote() {
	h.awaitsEtcd()
	plan := h.command(runTime, joiner.RunPromotion)
	for plan.Exit == joiner.ExitNotNow && h.stop.Err() == nil && h.runsEtcd() {
		plan = h.command(runTime, joiner.RunPromotion)
	}
	// It may have moved. After a warning, the operator tries again once the service is up.
	for plan.Entry != nil && h.c.registry.register(*plan.Entry) == errDown && h.stop.Err() == nil {
		h.pause(time.Second)
	}
}

func (h *host) runsEtcd() bool {
	s := h.c.at(h.policy.PeerURLs[0])
	return s != nil && s.runs()
}

// begin starts a run of elastic-etcd.
func (h *host) begin() {
	h.c.follow()
	h.ledger, h.started, h.heard = joiner.Ledger{}, h.c.now, false
}

// bootTwice starts another unit of etcd on the data dir of a server that runs.
func (h *host) bootTwice() {
	h.policy.StartsEtcd = true
	if h.command(time.Second, joiner.Run).Reason != joiner.DataInUse { // the server has ended meanwhile
		h.policy.StartsEtcd = false
		h.boot()
	}
}

// command runs a command of elastic-etcd, at most for a time.
func (h *host) command(limit time.Duration, run func(context.Context, joiner.Policy, joiner.World) (joiner.Plan, error)) joiner.Plan {
	h.begin()
	ctx, cancel := context.WithTimeout(h.stop, limit)
	defer cancel()
	plan, err := run(ctx, h.policy, h)
	h.say(plan, err)
	return plan
}

// leave takes the member of this host out of the cluster. It reports whether that was done.
func (h *host) leave() bool { return h.command(time.Minute, joiner.RunLeave).Step == joiner.StepDone }

// unsure is what an operator tries who does not know the cluster: to evict a member by a name,
// which may be alive or not there, to promote this host, and to repair it without a confirmation.
func (h *host) unsure(n int) {
	h.policy.Evicts = "n" + strconv.Itoa(n%7)
	h.evict()
	h.policy.Evicts = ""
	h.command(5*time.Second, joiner.RunPromotion)
	h.command(5*time.Second, joiner.RunRepair)
	h.boot()
}

// evict takes all dead members out of the cluster.
func (h *host) evict() { h.command(30*time.Second, joiner.RunEvict) }

// reboot stops etcd for a while, once the others can do without it.
func (h *host) reboot() {
	plan, s := h.command(time.Minute, joiner.RunHold), h.c.at(h.policy.PeerURLs[0])
	if plan.Reason != joiner.HoldDone || s == nil {
		return
	}
	h.c.watchStop(s, h.began)
	s.node = nil
	h.pause(2 * time.Second)
	h.boot()
}

func (h *host) say(plan joiner.Plan, err error) {
	if plan.Reason == joiner.StepFailed { // what ends a run without a decision
		h.decided(joiner.Decision{Plan: plan})
	}
	if h.c.unread {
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

// start starts etcd like etcd itself: with its data, as a founder, or as the member that the
// others list, if its list is theirs.
func (h *host) start(config *joiner.EtcdConfig) bool {
	url := h.policy.PeerURLs[0]
	if s := h.c.at(url); s != nil && s.runs() {
		return true
	}
	h.pause(time.Duration(h.c.random.IntN(1500)) * time.Millisecond)
	if h.stop.Err() != nil || h.c.troubles[url].fatal || h.c.raised && !h.c.upgraded[url] {
		return false
	}
	if s := h.c.at(url); s != nil {
		h.watchStart(s)
		h.watchSplit(s)
		s.boot()
		return true
	}
	other := h.firstOf(config.InitialCluster)
	if config.InitialClusterState == joiner.StateNew {
		return h.founds(config, other)
	}
	if other == nil {
		return false
	}
	list := other.list()
	i := slices.IndexFunc(list, func(m joiner.Member) bool { return slices.Contains(m.PeerURLs, url) })
	if i < 0 || len(list) != len(config.InitialCluster) {
		return false
	}
	s := &server{c: h.c, cluster: other.cluster, id: uint64(list[i].ID), name: h.policy.Name, url: url, disk: newDisk()}
	s.boot()
	h.c.servers = append(h.c.servers, s)
	h.c.records[url] = spent(h.c.records[url])
	return true
}

// watchStart wants that a host does not start the data that a recovery left behind, if a member
// of the recovered cluster could tell it when it looked.
func (h *host) watchStart(s *server) {
	if h.looked.Sub(h.c.disturbed) < recently || strings.Contains(h.c.troubles[s.url].name, unread.name) {
		return
	}
	tell := slices.DeleteFunc(slices.Clone(h.asked), func(o *server) bool {
		there := o.answers() && h.reaches(o) && h.looked.Sub(o.since) > recently
		return !there || !o.leavesBehind(joiner.ID(s.id), s.cluster) || o.disk.keys.alarm || s.sharesRecovery(o)
	})
	if len(tell) > 1 || len(tell) == 1 && h.vouchesFor(tell[0].url, s) {
		h.c.fault("etcd starts on the data of member %x, which member %x left behind", s.id, tell[0].id)
	}
}

// watchSplit wants that a host does not start data that can form the old cluster again, if a
// recovered cluster with a quorum has answered it. Unlike watchStart, it does not ask whom the mark
// bars, so it does not share a mistake in that.
func (h *host) watchSplit(s *server) {
	for _, a := range h.answers {
		recovered := a.Cluster == s.cluster && a.from.disk.keys.mark != nil && !s.sharesRecovery(a.from)
		heard := !a.Alone && !a.learner && h.vouchesFor(a.from.url, s) && !strings.Contains(h.c.troubles[s.url].name, otherCA.name)
		if recovered && heard && s.splitsFrom(a.Members) {
			h.c.fault("etcd starts on the data of member %x, which can form a cluster beside that of member %x", s.id, a.Member)
		}
	}
}

// splitsFrom reports whether a list lacks the server, and a quorum of the voters that it knows.
func (s *server) splitsFrom(list []joiner.Member) bool {
	listed := func(id uint64) bool { return memberIn(list, joiner.ID(id)) != nil }
	all := voters(s)
	return !listed(s.id) && len(slices.DeleteFunc(slices.Clone(all), listed)) >= quorum(len(all))
}

// vouchesFor reports whether TLS, the administrator or the data of this host speaks for a peer URL. One
// host at another address may be a stranger (docs/strategies.md).
func (h *host) vouchesFor(url string, own *server) bool {
	return h.c.tls || h.names(url) || slices.ContainsFunc(own.list(), func(m joiner.Member) bool { return slices.Contains(m.PeerURLs, url) })
}

// sharesRecovery reports whether two servers have the mark of the same recovery.
func (s *server) sharesRecovery(o *server) bool {
	own, other := s.disk.keys.mark, o.disk.keys.mark
	return own != nil && other != nil && own.Plan == other.Plan
}

// firstOf returns the first other server of a list that answers. etcd asks no more.
func (h *host) firstOf(list []joiner.Peer) *server {
	for _, p := range list {
		if s := h.c.at(p.URLs[0]); s != nil && p.URLs[0] != h.policy.PeerURLs[0] && s.answers() && h.reaches(s) {
			return s
		}
	}
	return nil
}

// founds starts a founder, unless its member has run: etcd asks another one for that.
func (h *host) founds(config *joiner.EtcdConfig, other *server) bool {
	var founders []membership.Member
	var ids []joiner.ID
	for _, p := range config.InitialCluster {
		id := joiner.FounderID(p.URLs, config.InitialClusterToken)
		ids = append(ids, id)
		founders = append(founders, membership.Member{ID: types.ID(id), Attributes: membership.Attributes{Name: p.Name}, RaftAttributes: membership.RaftAttributes{PeerURLs: p.URLs}})
	}
	slices.SortFunc(founders, func(a, b membership.Member) int { return cmp.Compare(a.ID, b.ID) })
	mine := founders[slices.IndexFunc(founders, func(m membership.Member) bool { return m.Name == config.Name })]
	if other != nil && slices.ContainsFunc(other.list(), func(m joiner.Member) bool { return m.ID == joiner.ID(mine.ID) && m.Started() }) {
		return false
	}
	h.c.bootstrap(joiner.FoundingID(ids), mine, founders)
	h.c.records[h.policy.PeerURLs[0]] = spent(h.c.records[h.policy.PeerURLs[0]])
	return true
}

// Decided implements joiner.World.
func (h *host) Decided(d joiner.Decision) {
	h.leaves = d.Rules == joiner.RulesLeave || d.Rules == joiner.RulesPowerOff
	h.heard = h.heard || len(d.Observation.Clusters) > 0 || slices.ContainsFunc(d.Observation.Views, hasRun)
	h.hung = slices.ContainsFunc(d.Observation.Failures, func(f joiner.Failure) bool { return f.Hangs })
	if d.Policy.StartsEtcd && d.Observation.Disk.Running && d.Plan.Step == joiner.StepEmit {
		h.c.fault("a second etcd starts on the data of %s", d.Policy.Name)
	}
	h.decided(d)
	if d.Plan.Reason != h.said || d.Plan.Step.Changes() {
		h.take()
	}
}

func hasRun(v joiner.View) bool { return slices.ContainsFunc(v.Members, joiner.Member.Started) }

// Report implements joiner.World.
func (h *host) Report(plan joiner.Plan) {
	if plan.Step.Changes() || plan.Reason != h.said {
		h.say(plan, nil)
	}
	h.said = plan.Reason
}

// Wait implements joiner.World.
func (h *host) Wait(ctx context.Context, d time.Duration) bool {
	h.rests(max(d, time.Millisecond))
	h.c.follow()
	return ctx.Err() == nil
}

// reaches reports whether a server answers this host, if it answers at all.
func (h *host) reaches(s *server) bool {
	url := h.policy.PeerURLs[0]
	return h.c.accepts(url, s.url) && !h.c.unseen[link{url, s.url}]
}
