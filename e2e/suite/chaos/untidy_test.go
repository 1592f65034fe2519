package chaos

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// untidyRound runs a round whose hosts get only the flags from the README. They detect their addresses, and derive
// their names and certificates, while addresses come and go and clocks jump.
func (c *chaos) untidyRound(t *testing.T, seed uint64) {
	// With more hosts, all those that --hosts lists could end up being replaced.
	of := []crowd{{3, 3}, {5, 5}, {5, 3}}[c.random.IntN(3)]
	versions := etcds.Since("3.4")
	version := versions[c.random.IntN(len(versions))]
	c.Scenario, c.net = scenario.NewWithUntidyNetwork(t)
	c.size, c.learner = of.size, "auto"
	hosts := c.Lab.Hosts(of.hosts, version)
	initialMembers := hosts[:of.size]
	if seed%2 == 0 {
		scenario.UseDNSNames(initialMembers)
	}

	secretGroup := scenario.NewSecretGroup(c.Scenario, initialMembers)
	c.Lab.UseSecret(secretGroup.CAs().ClientTLS(secret.Admin()))
	c.Lab.BuildClocks()
	c.observer = newObserver()
	t.Logf("seed %d (%s): %d untidy hosts with etcd %s and a secret, %s", seed, scenario.ChaosSeedEnv, of.hosts, version, scenario.HostsFlag(initialMembers))
	for _, h := range hosts {
		flags := func() []string {
			if c.load == nil && slices.Contains(initialMembers, h) { // until the cluster is bootstrapped
				return append(c.hostFlags(), "--new")
			}
			return c.hostFlags()
		}
		c.nodes = append(c.nodes, &node{s: c.Scenario, h: h, flags: flags, secretGroup: secretGroup})
	}

	c.live()
}

// float gives a host the floating address, as keepalived does.
func (c *chaos) float(m *node) string {
	if c.floats || m.unleased {
		return ""
	}

	addr := m.h.Addr[:strings.LastIndex(m.h.Addr, ".")] + ".200"
	prefix := addr + []string{"/32", "/24"}[c.random.IntN(2)]
	port := c.net.Port(m.h)
	if err := port.AddAddress(prefix); err != nil {
		c.Fatal(err)
	}

	c.floats = true
	c.undo = append(c.undo, func() {
		c.floats = false
		if err := port.DropAddress(addr); err != nil {
			c.Fatal(err)
		}
	})

	return "has " + prefix + c.sometimesReboot(m)
}

// powerCut reboots a host, which comes up without its IP address.
func (c *chaos) powerCut(m *node) string {
	m.reboot()
	c.net.LoseAddress(m.h)
	m.unleased, m.faulty = true, true
	c.undo = append(c.undo, func() {
		m.unleased = false
		c.net.Lease(m.h)
	})
	return "boots without its address"
}

// wrongClocks are offsets of whole hours, so that observer.at can remove them again.
var wrongClocks = []time.Duration{2 * time.Hour, -2 * time.Hour, 400 * 24 * time.Hour, -400 * 24 * time.Hour}

// shiftClock sets the clock of a host to a wrong time. A process keeps the clock offset that it started with, so
// processes that have started in the meantime are killed when the clock is corrected.
func (c *chaos) shiftClock(m *node) string {
	if m.h.Clock != 0 {
		return ""
	}
	m.h.Clock, m.faulty = wrongClocks[c.random.IntN(len(wrongClocks))], true
	starts := m.starts
	c.undo = append(c.undo, func() {
		m.h.Clock = 0
		if m.starts != starts || !m.h.Running() {
			m.reboot()
		}
	})
	return fmt.Sprint("has a clock off by ", m.h.Clock, c.sometimesReboot(m))
}

// sometimesReboot reboots a host at random, so that the fault also affects a start, and not only maintain.
func (c *chaos) sometimesReboot(m *node) string {
	if c.random.IntN(3) == 0 {
		return ""
	}
	m.reboot()
	return " and boots"
}

// reboot kills etcd and the elastic-etcd commands that start and promote it. The next start follows immediately.
func (m *node) reboot() {
	for _, run := range []*cluster.Running{m.run, m.promotion} {
		if run != nil {
			_ = run.TryKill() // it may have exited
		}
	}
	if m.h.Running() {
		m.h.Kill()
	}
	m.run, m.again = nil, time.Time{}
}
