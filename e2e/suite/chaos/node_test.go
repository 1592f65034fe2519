package chaos

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// node is a host that runs what its systemd units would run: first elastic-etcd, then etcd with promote alongside it.
// It restarts each of them after it exits. The test calls step repeatedly.
type node struct {
	s           *scenario.Scenario
	h           *cluster.Host
	flags       func() []string
	secretGroup *scenario.SecretGroup // nil if the host gets its name, URLs and certificates as flags

	run, promotion *cluster.Running
	again          time.Time // time of the next attempt
	said           string    // log of the last refusal
	starts         int       // how often etcd has been started
	repairHints    int       // how many consecutive runs of elastic-etcd advised a repair
	repairs        bool      // the current run is the repair that an operator would then start
	faulty         bool      // its etcd is frozen, or its network has faults
	unleased       bool      // it has lost its IP address
}

const restartAfter = 3 * time.Second

func (m *node) step() {
	m.s.Helper()
	switch {
	case m.h.Running():
		m.runPromotion()
	case m.run == nil && time.Now().After(m.again):
		m.run = m.next()
	case m.run != nil && !m.run.Running():
		m.decided(m.run.Wait())
		m.run = nil
	}
}

// next runs elastic-etcd to start etcd again. If the log has advised a repair ten times in a row, it runs the repair
// instead, as an operator would. That can be necessary because elastic-etcd does not archive data on the evidence of
// members of which the data lists too few (docs/internals/strategies.md).
func (m *node) next() *cluster.Running {
	m.s.Helper()
	if m.repairs = m.repairHints >= 10; m.repairs {
		return m.command("repair", "--yes")
	}
	return m.command("-o=flags")
}

func (m *node) decided(r cluster.Result) {
	m.s.Helper()
	if strings.Contains(r.Stderr, "panic") || r.Code != 0 && r.Code != 75 && r.Code != -1 {
		m.s.Fatalf("%s has a final failure: %s", m.h.Name, r)
	}

	if r.Code != 0 {
		m.said, m.again = r.Stderr, time.Now().Add(restartAfter)
		return
	}

	if m.repairs {
		m.repairHints = 0
		return
	}

	if m.repairHints++; !strings.Contains(r.Stderr, "stop etcd and run: elastic-etcd repair") {
		m.repairHints = 0
	}

	m.starts++
	if m.secretGroup != nil {
		m.h.Launch(scenario.AdvisedEnv(r), strings.Fields(r.Stdout)...)
	} else {
		m.h.StartWith(r.Stdout)
	}

	m.promotion = nil
}

// runPromotion runs promote until it succeeds.
func (m *node) runPromotion() {
	m.s.Helper()
	if strings.HasPrefix(m.h.Version, "2.") || m.promotion != nil && m.promotion.Running() {
		return
	}
	if m.promotion == nil || m.promotion.Wait().Code != 0 && time.Now().After(m.again) {
		m.again = time.Now().Add(restartAfter)
		m.promotion = m.command("promote")
	}
}

// command starts a command on the host, so that the host's faults affect it too.
func (m *node) command(name string, more ...string) *cluster.Running {
	m.s.Helper()
	if m.secretGroup != nil {
		m.h.Unitless = name == "maintain" || name == "restart"
		defer func() { m.h.Unitless = false }()
		return m.secretGroup.StartElastic(m.h, slices.Concat([]string{name, "-v=2"}, m.flags(), more)...)
	}
	return m.h.ElasticBare(slices.Concat([]string{name}, m.h.IdentityFlags(), m.s.Flags(m.h, m.flags()...), more)...)
}

// String formats the state for failure messages.
func (m *node) String() string {
	state := "waiting"
	switch {
	case m.h.Running():
		state = "running etcd"
	case m.run != nil:
		state = "deciding: " + endOf(m.run.Log())
	case m.said != "":
		state = "refused: " + endOf(m.said)
	}
	return fmt.Sprintf("%s, etcd started %d times: %s", m.h.Name, m.starts, state)
}

func endOf(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-2):], " / ")
}
