package datadir

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

const aheadWarning = "has the data up to entry"

// aheadKeys is the number of keys that are in a member's database but not in its WAL.
const aheadKeys = 20

// putAhead returns a stopped follower whose database has keys that its WAL lacks, as after a kill during a slow WAL
// write. Unlike in that case, the follower has acknowledged the entries, and the current leader knows that for as long
// as it stays the leader.
func putAhead(s *scenario.Scenario, hosts []*cluster.Host) *cluster.Host {
	s.Helper()
	s.Bootstrap(hosts...)
	leader := s.Lab.WaitLeader(hosts...)
	h := scenario.Without(hosts, leader)[0]
	d := &scenario.DataDamager{T: s.T, Lab: s.Lab, Host: h, Old: h.DataDir + ".old"}
	h.Stop()
	copyData(d, h.DataDir, d.Old)
	for i := range aheadKeys {
		leader.Put(fmt.Sprint("ahead", i), "value")
	}

	h.Resume()
	s.Lab.WaitSame(hosts...)
	h.Stop()
	restore(d, d.Files(scenario.WALSegments))
	return h
}

func wantText(s *scenario.Scenario, r cluster.Result, code int, text string) {
	s.Helper()
	if r.Code != code || !strings.Contains(r.Stdout+r.Stderr, text) {
		s.Fatalf("want exit code %d and %q, got %s", code, text, r)
	}
}

// TestDataAhead tests a database that is ahead of its WAL. If the leader knows that the member had these entries, etcd
// crashes. After a power cut of all members, no member knows that, and the member catches up.
func TestDataAhead(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), v3Versions...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			h := putAhead(s, hosts)
			wantText(s, runWithLeader(s, h), 78, "was rolled back")
			lenient := runWithLeader(s, h, "-data-check=warn")
			wantText(s, lenient, 0, "was rolled back")
			h.StartWith(lenient.Stdout)
			if code := h.WaitExit(); code == 0 || !strings.Contains(h.Log(), "is out of range [lastIndex(") {
				t.Fatalf("etcd exited with status %d", code)
			}

			for _, other := range hosts {
				other.Kill()
			}

			wantText(s, s.Command("plan", h).Wait(), 0, aheadWarning)
			wantText(s, s.Elastic(h), 0, aheadWarning)
			bootAll(s, hosts)
			h.Put("key", "value")
			s.Lab.WaitSame(hosts...)
		})
	}
}

// runWithLeader repeats elastic-etcd until it gets an answer from the leader. Without that answer, it only warns.
func runWithLeader(s *scenario.Scenario, h *cluster.Host, more ...string) cluster.Result {
	s.Helper()
	return s.RetryWhileUnsure(func() cluster.Result { return s.Elastic(h, more...) }, func(r cluster.Result) bool {
		return r.Code == 0 && strings.Contains(r.Stderr, aheadWarning) && !strings.Contains(r.Stderr, "was rolled back")
	})
}

// bootAll starts hosts with data at the same moment.
func bootAll(s *scenario.Scenario, hosts []*cluster.Host) {
	s.Helper()
	var flags []string
	for _, h := range hosts {
		r := s.Elastic(h)
		s.Want(r, 0, scenario.ResumeReasons)
		flags = append(flags, r.Stdout)
	}
	for i, h := range hosts {
		h.StartWith(flags[i])
	}
	s.Lab.WaitHealthy(len(hosts), hosts...)
}

// TestRecoverAhead recovers a cluster from a disk whose database is ahead of its WAL. Its directories are symbolic
// links to other disks.
func TestRecoverAhead(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), v3Versions...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			h := putAhead(s, hosts)
			for _, other := range hosts {
				other.Kill()
			}

			d := &scenario.DataDamager{T: t, Lab: s.Lab, Host: h}
			link(d, []string{path(d, "member/wal"), path(d, "member/snap"), h.DataDir})
			l := &scenario.QuorumLoss{Scenario: s, Hosts: hosts, Survivor: h, Survivors: []*cluster.Host{h}}
			if plan := l.MakePlan(); plan.Chosen.LastIndex < aheadKeys {
				t.Errorf("the plan credits the survivor with %d entries", plan.Chosen.LastIndex)
			}

			l.WantApplied(l.Recover())
			h.Put("key", "value")
			h.Stop()
			s.Boot(scenario.ResumeReasons, h)
			s.Lab.WaitHealthy(1, h)
			s.WantKey(h, "value")
			if got := h.Get(fmt.Sprint("ahead", aheadKeys-1)); got != "value" {
				t.Errorf("the last key of the database is %q", got)
			}
		})
	}
}

// TestDataCheckWarn starts etcd on damaged data with -data-check=warn. The flag must never make the host give up its
// data, or start without its log.
func TestDataCheckWarn(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, etcds.Some(t.Name(), v3Versions...)[0])
	h := bootstrapAndCorrupt(s, hosts...)
	const warn = "-data-check=warn"
	wantText(s, s.Elastic(h, "-stale-data=refuse"), 78, "ELASTIC_ETCD_DATA_CHECK=warn")
	wantText(s, s.Command("plan", h, warn).Wait(), 0, "it is truncated")
	r := s.Elastic(h, warn)
	wantText(s, r, 0, "it is truncated")
	wantText(s, r, 0, "-initial-cluster-state=existing")
	if h.StartWith(r.Stdout); h.WaitExit() == 0 {
		t.Error("etcd did not fail")
	}

	s.Lab.WaitHealthy(3, hosts[:2]...)
	former, _ := hosts[0].Membership().Of(h)
	hosts[0].Remove(former.ID)
	s.WantSameMembers(hosts[0], func() {
		s.WantFilesKept(h, func() { s.Elastic(h, warn) })
		(&scenario.DataDamager{T: t}).Each([]string{h.DataDir + "/member/wal"}, os.RemoveAll)
		s.WantFilesKept(h, func() { s.Want(s.Elastic(h, warn), 78, "data-damaged") })
	})
}
