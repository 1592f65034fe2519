package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

const aheadWarning = "has the data up to entry"

// aheadKeys is how many keys only the database of a member has.
const aheadKeys = 20

// putAhead leaves a stopped follower with a database that has keys which its WAL lacks, as a kill
// does before a slow write. But it has acknowledged them, as long as this leader leads.
func (s *site) putAhead(hosts []*cluster.Host) *cluster.Host {
	s.Helper()
	s.found(hosts...)
	leader := s.lab.WaitLeader(hosts...)
	h := without(hosts, leader)[0]
	d := &damaging{t: s.T, lab: s.lab, h: h, old: h.DataDir + ".old"}
	h.Stop()
	d.copy(h.DataDir, d.old)
	for i := range aheadKeys {
		leader.Put(fmt.Sprint("ahead", i), "value")
	}
	h.Resume()
	s.lab.WaitSame(hosts...)
	h.Stop()
	d.restore(d.files(walSegments))
	return h
}

func (s *site) wantText(r cluster.Result, code int, text string) {
	s.Helper()
	if r.Code != code || !strings.Contains(r.Stdout+r.Stderr, text) {
		s.Fatalf("want exit code %d and %q, got %s", code, text, r)
	}
}

// TestDataAhead has a database that is ahead of its WAL. If the leader knows that the member had
// these entries, etcd ends. After a power cut of all members nobody does, and the member catches up.
func TestDataAhead(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), minors3...) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			h := s.putAhead(hosts)
			s.wantText(s.besideLeader(h), 78, "was rolled back")
			lenient := s.besideLeader(h, "-data-check=warn")
			s.wantText(lenient, 0, "was rolled back")
			h.StartWith(lenient.Stdout)
			if code := h.WaitExit(); code == 0 || !strings.Contains(h.Log(), "is out of range [lastIndex(") {
				t.Fatalf("etcd ended with %d", code)
			}
			for _, other := range hosts {
				other.Kill()
			}
			s.wantText(s.command("plan", h).Wait(), 0, aheadWarning)
			s.wantText(s.elastic(h), 0, aheadWarning)
			s.bootAll(hosts)
			h.Put("key", "value")
			s.lab.WaitSame(hosts...)
		})
	}
}

// besideLeader runs elastic-etcd until it has heard the leader. Without that, it only warns.
func (s *site) besideLeader(h *cluster.Host, more ...string) cluster.Result {
	s.Helper()
	return s.answered(func() cluster.Result { return s.elastic(h, more...) }, func(r cluster.Result) bool {
		return r.Code == 0 && strings.Contains(r.Stderr, aheadWarning) && !strings.Contains(r.Stderr, "was rolled back")
	})
}

// bootAll starts hosts with data at the same moment.
func (s *site) bootAll(hosts []*cluster.Host) {
	s.Helper()
	var flags []string
	for _, h := range hosts {
		r := s.elastic(h)
		s.want(r, 0, resume)
		flags = append(flags, r.Stdout)
	}
	for i, h := range hosts {
		h.StartWith(flags[i])
	}
	s.lab.WaitHealthy(len(hosts), hosts...)
}

// TestRecoverAhead recovers a cluster from a disk whose database is ahead of its WAL. Its
// directories are links to other disks.
func TestRecoverAhead(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), minors3...) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			h := s.putAhead(hosts)
			for _, other := range hosts {
				other.Kill()
			}
			d := &damaging{t: t, lab: s.lab, h: h}
			d.link([]string{d.path("member/wal"), d.path("member/snap"), h.DataDir})
			l := &loss{site: s, hosts: hosts, survivor: h, survivors: []*cluster.Host{h}}
			if plan := l.planned(); plan.Chosen.LastIndex < aheadKeys {
				t.Errorf("the survivor counts with %d entries", plan.Chosen.LastIndex)
			}
			l.wantApplied(l.recovered())
			h.Put("key", "value")
			h.Stop()
			s.boot(resume, h)
			s.lab.WaitHealthy(1, h)
			s.wantKey(h, "value")
			if got := h.Get(fmt.Sprint("ahead", aheadKeys-1)); got != "value" {
				t.Errorf("the last key of the database is %q", got)
			}
		})
	}
}

// TestDataCheckWarn starts etcd on damaged data. That never lets the host give up its data, nor
// start without its log.
func TestDataCheckWarn(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, etcds.Some(t.Name(), minors3...)[0])
	h := s.ruined(hosts...)
	const warn = "-data-check=warn"
	s.wantText(s.elastic(h), 78, "ELASTIC_ETCD_DATA_CHECK=warn")
	s.wantText(s.command("plan", h, warn).Wait(), 0, "it is truncated")
	r := s.elastic(h, warn)
	s.wantText(r, 0, "it is truncated")
	s.wantText(r, 0, "-initial-cluster-state=existing")
	if h.StartWith(r.Stdout); h.WaitExit() == 0 {
		t.Error("etcd did not fail")
	}

	s.lab.WaitHealthy(3, hosts[:2]...)
	former, _ := hosts[0].Membership().Of(h)
	hosts[0].Remove(former.ID)
	s.unchanged(hosts[0], func() {
		s.kept(h, func() { s.elastic(h, warn) })
		(&damaging{t: t}).each([]string{h.DataDir + "/member/wal"}, os.RemoveAll)
		s.kept(h, func() { s.want(s.elastic(h, warn), 78, "data-damaged") })
	})
}
