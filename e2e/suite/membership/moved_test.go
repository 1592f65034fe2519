package membership

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestMovedAlone moves the data of the only voter to another address. It resumes, the
// promotion updates its peer URLs in the cluster, and a new host finds it.
func TestMovedAlone(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			old := s.Lab.Host(version)
			s.Bootstrap(old)
			old.Put("key", "value")
			old.Stop()
			moved := s.Lab.Host(version)
			moved.TakeDisk(old)
			s.Boot(scenario.ResumeReasons, moved)
			s.WantPromoted(s.Promote(moved))
			if m := moved.Members()[0]; strings.Join(m.PeerURLs, " ") != moved.PeerURL() {
				t.Fatalf("peer URLs are %q, want %q", m.PeerURLs, moved.PeerURL())
			}

			s.WantKey(moved, "value")
			leadsTo(s, moved)
		})
	}
}

// leadsTo checks that the token leads to a host, with exactly one registration.
func leadsTo(s *scenario.Scenario, h *cluster.Host) {
	s.Helper()
	s.WantPromoted(s.Promote(h))
	if dump := s.Discovery.Dump(s.Token); strings.Count(dump, h.PeerURL()) != 1 {
		s.Errorf("the token does not lead to %s once: %s", h.PeerURL(), dump)
	}
}

// TestMovedAloneFound joins a single member that has moved twice. The new host has only the token to find it.
func TestMovedAloneFound(t *testing.T) {
	s := scenario.New(t, 1)
	at := s.Lab.Host("3.6")
	s.Bootstrap(at)
	for range 2 {
		moved := s.Lab.Host("3.6")
		at.Stop()
		moved.TakeDisk(at)
		s.Boot(scenario.ResumeReasons, moved)
		s.WantPromoted(s.Promote(moved))
		at = moved
	}

	fresh := s.Lab.Host("3.6")
	s.Boot("join-listed", fresh, "-cluster-size=3")
	s.WantPromoted(s.Promote(fresh))
	s.Lab.WaitHealthy(2, at, fresh)
}

// TestMovedWithoutQuorum starts a voter at another address while the others are down. When they are
// back, its etcd does not answer at first. promote waits for it, and updates its address.
func TestMovedWithoutQuorum(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), "3.5", "3.6", "3.7") {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts, moved := s.Lab.Hosts(3, version), s.Lab.Host(version)
			s.Bootstrap(hosts...)
			for _, h := range hosts {
				h.Stop()
			}

			moved.TakeDisk(hosts[0])
			s.Boot("resume-unconfirmed", moved)
			scenario.WaitLogged(s.Lab, moved, "serving peer traffic")
			moved.Freeze()
			s.Boot(scenario.ResumeReasons, hosts[1])
			s.Boot(scenario.ResumeReasons, hosts[2])
			promote := s.Command("promote", moved)
			s.Lab.WaitFor("promote to wait", scenario.Logged(promote, "this host's etcd does not answer yet"))
			moved.Thaw()
			s.WantPromoted(promote.Wait())
			s.Lab.WaitHealthy(3, moved, hosts[1], hosts[2])
			if _, listed := hosts[1].Membership().Of(moved); !listed {
				t.Errorf("no member has the peer URL %s", moved.PeerURL())
			}
		})
	}
}

// TestMovedOnto moves the disk of a dead member to the host of another dead member.
// etcd rejects peer URLs that another member has, so a retry would not help.
func TestMovedOnto(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"2.3", "3.6"} {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 5)
			hosts := s.Lab.Hosts(5, version)
			s.Bootstrap(hosts...)
			hosts[3].Kill()
			hosts[4].Kill()
			hosts[4].Wipe()
			hosts[4].TakeDisk(hosts[3])
			s.Lab.WaitLeader(hosts[:3]...)
			s.WantSameMembers(hosts[0], func() { s.Want(s.Elastic(hosts[4]), 78, "urls-held") })
		})
	}
}

// TestMovedPrepared moves a member with the join strategy prepare, which never changes the membership, so the peer URLs
// are not updated.
func TestMovedPrepared(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	hosts[2].Kill()
	moved := s.Lab.Host("3.6")
	moved.TakeDisk(hosts[2])
	s.WantSameMembers(hosts[0], func() { s.Want(s.Elastic(moved, "-join-strategy=prepare"), 78, "not-prepared") })
}

// TestArchivesEnough checks that a host that already has the maximum number of archives is refused, and that plan
// reports this in advance.
func TestArchivesEnough(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	m, _ := hosts[0].Membership().Of(hosts[2])
	hosts[0].Remove(m.ID)
	hosts[2].WaitExit()
	for i := range 3 {
		if err := os.Mkdir(filepath.Join(hosts[2].DataDir, time.Now().AddDate(0, 0, -1-i).Format("member.removed-20060102T150405Z")), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	if steps, code := s.Plan(hosts[2]); code != 78 || !slices.Equal(steps, []string{"refuse data-unarchivable"}) {
		t.Errorf("plan: %q, exit code %d", steps, code)
	}

	s.WantSameMembers(hosts[0], func() { s.Want(s.Elastic(hosts[2]), 78, "data-unarchivable") })
}
