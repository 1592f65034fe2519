package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// TestChaos lets hosts bootstrap a cluster, grow it and replace members during random faults. After the faults, the
// cluster must reach its target size with all members healthy, and no acknowledged write may be lost. "make chaos" runs
// more rounds, and a round can be repeated by giving its seed. Every third round uses a secret, and hosts with a
// realistic network configuration (see untidyRound).
func TestChaos(t *testing.T) {
	slots.Parallel(t)
	rounds, seed := 2, uint64(1)
	if scenario.IsLongChaosRun() {
		rounds, seed = scenario.IntFromEnv(t, scenario.ChaosRoundsEnv), uint64(time.Now().UnixNano()%1e6)
	}
	if os.Getenv(scenario.ChaosSeedEnv) != "" {
		seed = uint64(scenario.IntFromEnv(t, scenario.ChaosSeedEnv))
	}
	for i := range rounds {
		t.Run(fmt.Sprint("seed ", seed+uint64(i)), func(t *testing.T) { chaosRound(t, seed+uint64(i)) })
	}
}

// chaos is one round.
type chaos struct {
	*scenario.Scenario
	net            *cluster.Net
	random         *rand.Rand
	nodes          []*node
	size           int
	learner        string
	auth           bool
	access         []string // flags for the access to the cluster
	load           *scenario.Load
	stopChurn      func()
	undo           []func()
	done           []string // the injected faults, for the log
	timer          maintainTimer
	rollouts       rollouts
	configuredSize int  // the size that stays configured on the hosts after resize, or zero
	floats         bool // a host has the floating address
	*observer
}

// crowd is the number of hosts and the target size of their cluster.
type crowd struct{ hosts, size int }

func chaosRound(t *testing.T, seed uint64) {
	netns.NeedFirewall(t)
	random := rand.New(rand.NewPCG(seed, 0))
	if seed%3 == 2 {
		(&chaos{random: random}).untidyRound(t, seed)
		return
	}

	crowds := []crowd{{3, 3}, {5, 5}, {5, 3}}
	if scenario.IsLongChaosRun() {
		crowds = append(crowds, crowd{12, 5}, crowd{12, 7})
	}

	of := crowds[random.IntN(len(crowds))]
	s, n := scenario.NewWithNetwork(t, of.size)
	c := &chaos{Scenario: s, net: n, random: random, size: of.size}
	c.observer = newObserver()
	version := allVersions[random.IntN(len(allVersions))]
	c.learner = []string{"auto", "always"}[random.IntN(2)]
	if version == "2.3" {
		c.learner = "auto"
	}

	security := []string{"open", "TLS", "auth"}[random.IntN(3)]
	if version == "2.3" && security == "auth" {
		security = "open" // 2.3 hashes the password for each request, which is too slow here
	}

	c.secure(security)
	t.Logf("seed %d (%s): %d hosts with etcd %s, %s, size %d, learner %s", seed, scenario.ChaosSeedEnv, of.hosts, version, security, of.size, c.learner)
	for _, h := range s.Lab.Hosts(of.hosts, version) {
		c.nodes = append(c.nodes, &node{s: s, h: h, flags: c.hostFlags})
	}

	c.live()
}

// secure must be called before the first host is created.
func (c *chaos) secure(how string) {
	switch how {
	case "TLS":
		c.Lab.Secure()
		c.access = scenario.TLSFlags(c.Lab.ClientCerts())
	case "auth":
		c.auth = true
		c.access = scenario.LoginFlags(c.T, cluster.Root)
	}
}

func (c *chaos) hostFlags() []string {
	return append([]string{"-timeout=30s", fmt.Sprint("-cluster-size=", cmp.Or(c.configuredSize, c.size)), "-learner=" + c.learner}, c.access...)
}

func (c *chaos) live() {
	c.Helper()
	defer func() { c.Logf("faults: %s", strings.Join(c.done, ", ")) }()
	c.bootstrap()
	c.during(c.chaosTime())
	c.settle("after the faults")
	if spare := len(c.nodes) - c.size; spare >= 2 {
		c.size += 2
		if c.Lab.Untidy() {
			c.configuredSize = c.size - 2
			c.resize()
		}
		c.during(c.chaosTime() / 2)
		c.settle("grown")
	}

	if c.hasRollouts() {
		c.completeRollout()
	}

	c.end()
}

// hasRollouts reports whether the round includes rolling restarts. Only "make chaos" runs them, because each takes half
// a minute, and only in rounds with a secret, which they require.
func (c *chaos) hasRollouts() bool { return scenario.IsLongChaosRun() && c.Lab.Untidy() }

func (c *chaos) chaosTime() time.Duration {
	if scenario.IsLongChaosRun() {
		return 30 * time.Second
	}
	return 8 * time.Second
}

// bootstrap forms the cluster, and meanwhile injects only faults that keep all data. The loss of a disk before the
// cluster exists needs an operator.
func (c *chaos) bootstrap() {
	c.Helper()
	c.loop(3*time.Second, func() bool { c.maybe(c.gentle()); return false })
	c.settle("bootstrapped")
	if c.auth {
		c.members()[0].EnableAuth()
	}
	c.load = c.StartLoad(c.hosts())
	c.stopChurn = scenario.StartChurn(c.T, withoutLearners(c.Context(), c.members()))
}

func (c *chaos) during(d time.Duration) {
	c.Helper()
	faults := append(c.gentle(), c.wipe)
	if c.hasRollouts() {
		faults = append(faults, c.startOrInterruptRollout, c.startOrInterruptRollout, c.killMaintain)
	}
	c.loop(d, func() bool { c.maybe(faults); return false })
}

// loop steps all nodes until f returns true or d has passed. It reports whether f returned true.
func (c *chaos) loop(d time.Duration, f func() bool) bool {
	c.Helper()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(d); time.Now().Before(end); <-tick.C {
		for _, m := range c.nodes {
			m.step()
		}
		c.timer.step(c.nodes)
		c.stepRollouts()
		c.record(c.nodes)
		if f() {
			return true
		}
	}

	return false
}

// settleTime is longer than an abandoned membership lock takes to expire, with a margin for a busy machine.
const settleTime = 10 * time.Minute

// settle ends all faults and waits until the cluster has its target state.
func (c *chaos) settle(when string) {
	c.Helper()
	c.undoFaults()
	start := time.Now()
	err := errors.New("not checked yet")
	next := start
	if c.loop(settleTime, func() bool {
		if now := time.Now(); now.After(next) {
			err = c.check()
			next = time.Now().Add(4 * time.Since(now)) // leave CPU time for the members
		}
		return err == nil
	}) {
		c.Logf("%s: settled within %v", when, time.Since(start).Round(time.Second/10))
		return
	}

	for _, m := range c.nodes {
		c.Logf("%s", m)
	}

	c.Fatalf("%s: the cluster does not settle: %v", when, err)
}

func (c *chaos) undoFaults() {
	for _, undo := range c.undo {
		undo()
	}
	c.undo = nil
	c.net.Heal()
	for _, m := range c.nodes {
		m.faulty = false
	}
}

// check queries all running members, and returns nil if the cluster has its target state. A learner may remain: if a
// dead member returns, the host that was added to replace it waits for a free slot. The timeout is long because, with
// auth, a member hashes the password for each client, which takes seconds if nine of them share a busy machine.
func (c *chaos) check() error {
	ctx, cancel := context.WithTimeout(c.Context(), 20*time.Second)
	defer cancel()
	members := c.members()
	// Do not query too early: a lone initial member would not answer, and waiting for it would keep the others from
	// starting.
	if len(members) < c.size {
		return fmt.Errorf("%d members are running", len(members))
	}

	voters := withoutLearners(ctx, members)
	if len(voters) < c.size {
		return fmt.Errorf("%d voters are running", len(voters))
	}

	if err := cluster.CheckHealthy(ctx, len(members), voters...); err != nil {
		return err
	}

	list, err := voters[0].TryMembership(ctx)
	if voters := len(list.Members) - scenario.CountLearners(list.Members); err == nil && voters != c.size {
		return fmt.Errorf("%d of %d members are voters", voters, len(list.Members))
	}

	return err
}

// withoutLearners leaves out the learners, which answer no client. With auth they even
// refuse the login.
func withoutLearners(ctx context.Context, members []*cluster.Host) []*cluster.Host {
	return filter.Drop(members, func(h *cluster.Host) bool {
		status, err := h.TryStatus(ctx)
		return err == nil && status.Learner || err != nil && strings.Contains(err.Error(), "not supported for learner")
	})
}

func (c *chaos) hosts() []*cluster.Host {
	var list []*cluster.Host
	for _, m := range c.nodes {
		list = append(list, m.h)
	}
	return list
}

func (c *chaos) members() []*cluster.Host {
	var list []*cluster.Host
	for _, h := range c.hosts() {
		if h.Running() {
			list = append(list, h)
		}
	}
	return list
}

func (c *chaos) end() {
	c.Helper()
	members := c.members()
	voters := withoutLearners(c.Context(), members)
	c.Lab.WaitHealthy(len(members), voters...)
	c.stopChurn()
	c.load.Verify(voters...)
	for _, h := range c.hosts() {
		if strings.Contains(h.Log(), "is out of range [lastIndex") {
			c.Fatalf("%s restarted without its log", h.Name)
		}
		c.ExplainRemovals(h)
	}
	c.conforms(voters[0])
}

// maybe injects a fault about twice a second.
func (c *chaos) maybe(faults []func(*node) string) {
	if c.random.IntN(10) > 0 {
		return
	}
	if c.random.IntN(3) == 0 {
		c.undoFaults()
	}
	m := c.nodes[c.random.IntN(len(c.nodes))]
	if what := faults[c.random.IntN(len(faults))](m); what != "" {
		c.done = append(c.done, m.h.Name+" "+what)
	}
}

func (c *chaos) gentle() []func(*node) string {
	faults := []func(*node) string{c.kill, c.killElastic, c.freeze, c.cut, c.lossy, c.firewall}
	if c.Lab.Untidy() { // each is listed twice, because only these rounds have them
		faults = append(faults, c.float, c.float, c.shiftClock, c.shiftClock, c.powerCut, c.powerCut)
	}
	return faults
}

func (c *chaos) kill(m *node) string {
	if !m.h.Running() {
		return ""
	}
	m.h.Kill()
	return "killed"
}

func (c *chaos) killElastic(m *node) string {
	for _, run := range []*cluster.Running{m.run, m.promotion} {
		if run != nil && run.Running() {
			_ = syscall.Kill(run.Pid(), syscall.SIGKILL)
			return "elastic-etcd killed"
		}
	}
	return ""
}

// freeze freezes etcd, or elastic-etcd if that runs.
func (c *chaos) freeze(m *node) string {
	what, p := "frozen", m.h.Etcd()
	if m.run != nil {
		what, p = "elastic-etcd frozen", m.run.Process
	}
	if p == nil || p.TryFreeze() != nil {
		return ""
	}
	c.undo = append(c.undo, func() { _ = p.TryThaw() })
	m.faulty = m.faulty || m.run == nil
	return what
}

func (c *chaos) cut(m *node) string {
	p := c.net.Port(m.h)
	m.faulty = true
	switch c.random.IntN(3) {
	case 0:
		c.net.Into(p, netns.Cut)
		return "deaf"
	case 1:
		c.net.OutOf(p, netns.Cut)
		return "mute"
	}
	c.net.Around(p, netns.Cut)
	return "cut off"
}

// firewall rejects new inbound connections. Half of the time it also kills etcd, which then loses its established
// connections too.
func (c *chaos) firewall(m *node) string {
	c.Helper()
	p := c.net.Port(m.h)
	if err := p.CloseFirewall(); err != nil {
		c.Fatal(err)
	}

	c.undo = append(c.undo, func() {
		if err := p.OpenFirewall(); err != nil {
			c.Fatal(err)
		}
	})

	m.faulty = true
	if c.random.IntN(2) == 0 && c.kill(m) != "" {
		return "killed behind a firewall"
	}

	return "behind a firewall"
}

func (c *chaos) lossy(m *node) string {
	m.faulty = true
	c.net.Around(c.net.Port(m.h), netns.Link{Loss: 0.3, Delay: 5 * time.Millisecond})
	return "loses packets"
}

// wipe deletes the data of one host, if the cluster is healthy. A cluster of three
// cannot survive two lost disks.
func (c *chaos) wipe(m *node) string {
	if !m.h.Running() {
		return ""
	}
	c.undoFaults()
	if c.check() != nil {
		return ""
	}
	m.h.Kill()
	m.h.Wipe()
	return "wiped"
}
