package datadir

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestDiskRolledBack gives a follower an older copy of its disk. etcd panics on it for as long as the leader does not
// change. A repair fixes the host.
func TestDiskRolledBack(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			leader := s.Lab.WaitLeader(hosts...)
			h := scenario.Without(hosts, leader)[0]
			rollBack(s, h, hosts...)
			former, _ := leader.Membership().Of(h)
			if r := s.Elastic(h); r.Code != 78 || !strings.Contains(r.Stderr, "reason=data-damaged ") || !strings.Contains(r.Stderr, "was rolled back: its log ends with entry") {
				t.Fatalf("with an older copy of the disk: %s", r)
			}

			h.Start(h.IdentityFlags()...)
			if code := h.WaitExit(); code == 0 || !strings.Contains(h.Log(), "is out of range [lastIndex(") {
				t.Errorf("etcd exited with %d", code)
			}

			s.WantExit(s.Repair(h, "--yes"), 0, "repair-done")
			rejoined(s, hosts, h, former)
		})
	}
}

// rollBack replaces a host's disk with an older copy, which lacks acknowledged entries.
func rollBack(s *scenario.Scenario, h *cluster.Host, hosts ...*cluster.Host) {
	s.Helper()
	d := &scenario.DataDamager{T: s.T, Lab: s.Lab, Host: h}
	before := h.DataDir + ".before"
	h.Stop()
	copyData(d, h.DataDir, before)
	h.Start(h.IdentityFlags()...)
	s.Lab.WaitHealthy(len(hosts), hosts...)
	// etcd 2.3 may win an election right after its start. A later leader would not know what this host has acknowledged.
	for s.Lab.WaitLeader(hosts...) == h {
		h.Stop()
		s.Lab.WaitLeader(scenario.Without(hosts, h)...)
		h.Resume()
		s.Lab.WaitHealthy(len(hosts), hosts...)
	}

	hosts[0].Put("key", "value")
	h.Get("key") // waits until the host has the entry
	h.Stop()
	h.Wipe()
	copyData(d, before, h.DataDir)
}
