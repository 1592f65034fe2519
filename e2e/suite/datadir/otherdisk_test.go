package datadir

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestForeignDisk gives a host the disk of another cluster while its own cluster has no
// quorum. With verified TLS, one member proves the mistake. Without it, the answer may
// be forged, so the host resumes with a warning. If no member answers, the token shows
// the mistake.
func TestForeignDisk(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"3.4", etcds.Newest()} {
		for _, secure := range []bool{false, true} {
			name := version + " over http"
			if secure {
				name = version + " over TLS"
			}
			t.Run(name, func(t *testing.T) {
				slots.Parallel(t)
				lab := cluster.New(t)
				var flags []string
				if secure {
					lab.Secure()
					flags = scenario.TLSFlags(lab.ClientCerts())
				}

				s := scenario.NewIn(t, lab, 3)
				hosts, other := lab.Hosts(3, version), lab.Host(version)
				s.BootstrapWith(flags, hosts...)
				lab.Found(other)
				swapDisk(s, hosts, other)
				r := s.Elastic(hosts[0], flags...)
				if secure {
					s.Want(r, 78, "data-foreign")
				} else {
					wantWarned(s, r, "lists this host, but this is not verified")
				}

				hosts[1].Kill()
				wantWarned(s, s.Elastic(hosts[0], flags...), "if this is the wrong disk")
			})
		}
	}
}

// swapDisk stops all members except one and moves the disk of another cluster to the
// first host.
func swapDisk(s *scenario.Scenario, hosts []*cluster.Host, other *cluster.Host) {
	s.Helper()
	for _, h := range []*cluster.Host{hosts[0], hosts[2], other} {
		h.Kill()
	}
	hosts[0].Wipe()
	hosts[0].TakeDisk(other)
	hosts[1].WaitNoLeader()
}

// wantWarned checks that a host resumes without a quorum, with a warning.
func wantWarned(s *scenario.Scenario, r cluster.Result, texts ...string) {
	s.Helper()
	s.Want(r, 0, "resume-unconfirmed")
	for _, text := range texts {
		if !strings.Contains(r.Stderr, text) {
			s.Errorf("the log does not contain %q: %s", text, r)
		}
	}
}

// TestRenumbered moves all hosts to new addresses. The warning names the old and the
// new ones, and its instructions work.
func TestRenumbered(t *testing.T) {
	s := scenario.New(t, 3)
	old, moved := s.Lab.Hosts(3, "3.6"), s.Lab.Hosts(3, "3.6")
	s.Bootstrap(old...)
	old[0].Put("key", "value")
	for _, h := range old {
		h.Kill()
	}

	list := "-initial-cluster=" + cluster.InitialCluster(old[0], moved[1], moved[2])
	wantWarned(s, s.Elastic(old[0], "-discovery=", list), old[1].PeerURL(), moved[1].PeerURL(), "ip address add")
	for i, h := range moved {
		h.TakeDisk(old[i])
		wantWarned(s, s.Elastic(h), old[i].PeerURL(), moved[i].PeerURL(), "ip address add")
	}

	for i, h := range old[:2] {
		h.TakeDisk(moved[i])
		s.Boot("resume-unconfirmed", h)
	}

	s.Lab.WaitLeader(old[:2]...)
	s.Boot("resume-member", moved[2])
	s.Lab.WaitHealthy(3, old[0], old[1], moved[2])
	s.WantKey(moved[2], "value")
}
