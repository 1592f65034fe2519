package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// TestMovedAlone moves the data of the only voter to another address. It resumes, the
// promotion updates its peer URLs in the cluster, and a new host finds it.
func TestMovedAlone(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 1)
			old := s.lab.Host(version)
			s.found(old)
			old.Put("key", "value")
			old.Stop()
			moved := s.lab.Host(version)
			moved.TakeDisk(old)
			s.boot(resume, moved)
			s.wantPromoted(s.promote(moved))
			if m := moved.Members()[0]; strings.Join(m.PeerURLs, " ") != moved.PeerURL() {
				t.Fatalf("peer URLs are %q, want %q", m.PeerURLs, moved.PeerURL())
			}
			s.wantKey(moved, "value")
			s.leadsTo(moved)
		})
	}
}

// leadsTo checks that the token leads to a host, with exactly one registration.
func (s *site) leadsTo(h *cluster.Host) {
	s.Helper()
	s.wantPromoted(s.promote(h))
	if dump := s.disco.Dump(s.token); strings.Count(dump, h.PeerURL()) != 1 {
		s.Errorf("the token does not lead to %s once: %s", h.PeerURL(), dump)
	}
}

// TestMovedAloneFound joins a single member that has moved twice, with only the token.
func TestMovedAloneFound(t *testing.T) {
	s := newSite(t, 1)
	at := s.lab.Host("3.6")
	s.found(at)
	for range 2 {
		moved := s.lab.Host("3.6")
		at.Stop()
		moved.TakeDisk(at)
		s.boot(resume, moved)
		s.wantPromoted(s.promote(moved))
		at = moved
	}
	fresh := s.lab.Host("3.6")
	s.boot("join-listed", fresh, "-cluster-size=3")
	s.wantPromoted(s.promote(fresh))
	s.lab.WaitHealthy(2, at, fresh)
}

// TestMovedWithoutQuorum starts a voter at another address while the others are down. When they are
// back, its etcd does not answer at first. promote waits for it, and updates its address.
func TestMovedWithoutQuorum(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), "3.5", "3.6", "3.7") {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts, moved := s.lab.Hosts(3, version), s.lab.Host(version)
			s.found(hosts...)
			for _, h := range hosts {
				h.Stop()
			}
			moved.TakeDisk(hosts[0])
			s.boot("resume-unconfirmed", moved)
			waitLogged(s.lab, moved, "serving peer traffic")
			moved.Freeze()
			s.boot(resume, hosts[1])
			s.boot(resume, hosts[2])
			promote := s.command("promote", moved)
			s.lab.WaitFor("promote to wait", logged(promote, "this host's etcd does not answer yet"))
			moved.Thaw()
			s.wantPromoted(promote.Wait())
			s.lab.WaitHealthy(3, moved, hosts[1], hosts[2])
			if _, listed := hosts[1].Membership().Of(moved); !listed {
				t.Errorf("no member has the peer URL %s", moved.PeerURL())
			}
		})
	}
}

// TestMovedOnto moves the disk of a dead member to the host of another dead member.
// etcd rejects peer URLs that another member has, so a retry would not help.
func TestMovedOnto(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"2.3", "3.6"} {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 5)
			hosts := s.lab.Hosts(5, version)
			s.found(hosts...)
			hosts[3].Kill()
			hosts[4].Kill()
			hosts[4].Wipe()
			hosts[4].TakeDisk(hosts[3])
			s.lab.WaitLeader(hosts[:3]...)
			s.unchanged(hosts[0], func() { s.want(s.elastic(hosts[4]), 78, "urls-held") })
		})
	}
}

// TestMovedPrepared moves a member with strategy prepare, which does not change the
// membership. So the peer URLs are not updated.
func TestMovedPrepared(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, "3.6")
	s.found(hosts...)
	hosts[2].Kill()
	moved := s.lab.Host("3.6")
	moved.TakeDisk(hosts[2])
	s.unchanged(hosts[0], func() { s.want(s.elastic(moved, "-join-strategy=prepare"), 78, "not-prepared") })
}

// TestArchivesEnough reaches the maximum number of archives. The plan already reports
// that.
func TestArchivesEnough(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, "3.6")
	s.found(hosts...)
	m, _ := hosts[0].Membership().Of(hosts[2])
	hosts[0].Remove(m.ID)
	hosts[2].WaitExit()
	for i := range 3 {
		if err := os.Mkdir(filepath.Join(hosts[2].DataDir, fmt.Sprintf("member.removed-2026010%dT000000Z", i+1)), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if steps, code := s.plan(hosts[2]); code != 78 || !slices.Equal(steps, []string{"refuse data-unarchivable"}) {
		t.Errorf("plan: %q, exit code %d", steps, code)
	}
	s.unchanged(hosts[0], func() { s.want(s.elastic(hosts[2]), 78, "data-unarchivable") })
}
