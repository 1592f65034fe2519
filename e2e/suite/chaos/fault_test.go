package chaos

import (
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// fault is a fault of a host, and how to end it.
type fault struct {
	name         string
	inject, heal func(*scenario.Scenario, *cluster.Net, *cluster.Host)
}

var faults = []fault{
	{"kill", func(_ *scenario.Scenario, _ *cluster.Net, h *cluster.Host) { h.Kill() }, restart},
	{"freeze", func(_ *scenario.Scenario, _ *cluster.Net, h *cluster.Host) { h.Freeze() },
		func(_ *scenario.Scenario, _ *cluster.Net, h *cluster.Host) { h.Thaw() }},
	{"cut off", cutOff, reconnect},
	{"deaf", deaf, reconnect},
	{"mute", mute, reconnect},
}

func restart(s *scenario.Scenario, _ *cluster.Net, h *cluster.Host) {
	s.Boot(scenario.ResumeReasons, h)
}

// cutOff cuts all connections of a host except those to the test.
func cutOff(_ *scenario.Scenario, n *cluster.Net, h *cluster.Host) {
	n.Around(n.Port(h), netns.Cut, n.Observer)
}

func deaf(_ *scenario.Scenario, n *cluster.Net, h *cluster.Host) {
	n.Into(n.Port(h), netns.Cut, n.Observer)
}

func mute(_ *scenario.Scenario, n *cluster.Net, h *cluster.Host) {
	n.OutOf(n.Port(h), netns.Cut, n.Observer)
}

func reconnect(_ *scenario.Scenario, n *cluster.Net, _ *cluster.Host) { n.Heal() }

// TestFaults makes a member fail in each of several ways. It must not be replaced before it is considered dead, and
// must be replaced after that. A client writes all the time, and no acknowledged write may be lost.
func TestFaults(t *testing.T) {
	slots.Parallel(t)
	for versionIndex, version := range allVersions {
		t.Run(version, func(t *testing.T) {
			s, n := scenario.NewWithNetwork(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Lab.Found(hosts...)
			load := s.StartLoad(hosts)
			passing, lasting := faultsOf(versionIndex)
			for i, f := range passing {
				healed(s, n, f, hosts, (versionIndex+i)%2 == 0)
			}

			for _, f := range lasting {
				hosts = failedOver(s, n, f, hosts)
				load.Use(hosts)
			}

			load.Verify(hosts...)
		})
	}
}

// faultsOf selects some faults for a version. Only "make chaos" runs all faults with
// all versions, because that takes minutes.
func faultsOf(versionIndex int) (passing, lasting []fault) {
	if scenario.IsLongChaosRun() {
		return faults, faults
	}
	i := versionIndex % len(faults)
	j := (versionIndex + 2) % len(faults)
	return []fault{faults[i], faults[j]}, []fault{faults[j], faults[(versionIndex+4)%len(faults)]}
}

// healed injects a fault, and removes it before the member is considered dead.
func healed(s *scenario.Scenario, n *cluster.Net, f fault, hosts []*cluster.Host, leader bool) {
	s.Helper()
	victim, others := s.PickVictim(hosts, leader)
	s.WantSameMembers(others[0], func() {
		fresh := s.Lab.Host(victim.Version)
		n.Port(fresh) // the fault also cuts this port
		f.inject(s, n, victim)
		run := s.Start(fresh, scenario.EndpointsFlag(others), "-dead-after=80s")
		s.Lab.WaitFor("elastic-etcd to watch after "+f.name, scenario.Logged(run, "reason=watch-members"))
		s.Lab.WaitLeader(others...)
		s.WantQuorum(others...)
		f.heal(s, n, victim)
		s.Lab.WaitHealthy(3, hosts...)
		s.Want(run.Wait(), 75, "full")
	})
}

// failedOver lets a new host replace the failed member. When that member's host returns, the cluster has no free slot
// for it.
func failedOver(s *scenario.Scenario, n *cluster.Net, f fault, hosts []*cluster.Host) []*cluster.Host {
	s.Helper()
	victim, others := s.PickVictim(hosts, f.name == "kill")
	fresh := s.Lab.Host(victim.Version)
	n.Port(fresh) // the fault also cuts this port
	f.inject(s, n, victim)
	s.Boot("join-listed", fresh, scenario.EndpointsFlag(others))
	members := append(slices.Clone(others), fresh)
	s.Lab.WaitHealthy(3, members...)
	ousted(s, n, f, victim, members)
	return members
}

// ousted checks that the replaced member stops, and that its host is refused.
func ousted(s *scenario.Scenario, n *cluster.Net, f fault, victim *cluster.Host, members []*cluster.Host) {
	s.Helper()
	n.Heal()
	if f.name == "freeze" {
		victim.Thaw()
	}
	victim.WaitExit()
	s.WantSameMembers(members[0], func() { s.Want(s.Elastic(victim, scenario.EndpointsFlag(members)), 75, "full") })
}

// TestBadNetwork runs with lost and delayed packets. Everything is slower, but the
// decisions are the same.
func TestBadNetwork(t *testing.T) {
	s, n := scenario.NewWithNetwork(t, 3)
	hosts := s.Lab.Hosts(4, "3.6")
	s.Lab.Found(hosts[:3]...)
	load := s.StartLoad(hosts[:3])
	for _, h := range hosts {
		n.Around(n.Port(h), netns.Link{Loss: 0.05, Delay: 2 * time.Millisecond})
	}

	s.WantSameMembers(hosts[0], func() { s.Want(s.Elastic(hosts[3], scenario.EndpointsFlag(hosts)), 75, "full") })
	hosts[2].Kill()
	s.Boot("join-listed", hosts[3], scenario.EndpointsFlag(hosts))
	n.Heal()
	members := scenario.Without(hosts, hosts[2])
	s.Lab.WaitHealthy(3, members...)
	load.Verify(members...)
}
