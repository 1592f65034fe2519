package recovery

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// These tests migrate whole clusters. The rules about trusted answers must not prevent
// that.

// TestHTTPToHTTPS moves a cluster from http to https as in etcd's guide. All members
// get their certificates first, and then, in turn, the new URLs. -endpoints names the
// members that still use http.
func TestHTTPToHTTPS(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"3.5", "3.6"} {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			hosts[0].Put("key", "value")
			s.Lab.Secure()
			for _, h := range hosts {
				restartWith(s, h, s.Outputs[h], cluster.PeerCertFlags(h.Issue()), hosts)
			}

			for i, h := range hosts {
				h.Stop()
				h.SpeakTLS()
				r := s.Elastic(h, append(scenario.TLSFlags(s.Lab.ClientCerts()), plainEndpoints(hosts[i+1:])...)...)
				s.Want(r, 0, "resume-member")
				h.StartWith(r.Stdout)
				s.Lab.WaitHealthy(3, hosts...)
			}

			for _, m := range hosts[0].Members() {
				if urls := slices.Concat(m.PeerURLs, m.ClientURLs); slices.ContainsFunc(urls, func(u string) bool { return strings.HasPrefix(u, "http://") }) {
					t.Errorf("%s is still at %q", m.Name, urls)
				}
			}

			hosts[2].Kill()
			fresh := s.Lab.Host(version)
			s.Boot("join-listed", fresh, scenario.TLSFlags(s.Lab.ClientCerts())...)
			s.Lab.WaitHealthy(3, hosts[0], hosts[1], fresh)
			s.WantKey(fresh, "value")
		})
	}
}

// restartWith restarts etcd through elastic-etcd with additional flags.
func restartWith(s *scenario.Scenario, h *cluster.Host, output string, more []string, all []*cluster.Host) {
	s.Helper()
	h.Stop()
	r := s.Elastic(h)
	s.Want(r, 0, "resume-member")
	if r.Stdout != output {
		s.Logf("the output for %s is %q, was %q", h.Name, r.Stdout, output)
	}
	h.StartWith(r.Stdout, more...)
	s.Lab.WaitHealthy(len(all), all...)
}

// plainEndpoints returns a flag with the members that still use http. It returns nil if
// there are none.
func plainEndpoints(hosts []*cluster.Host) []string {
	var urls []string
	for _, h := range hosts {
		urls = append(urls, h.ClientURL())
	}
	if len(urls) == 0 {
		return nil
	}
	return []string{"-endpoints=" + strings.Join(urls, ",")}
}

// TestRestored restores all members from a snapshot. This creates a cluster with
// another ID than that of the token. The members resume. A new host joins only if the
// administrator names the cluster.
func TestRestored(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"2.3", "3.6"} {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			before := hosts[0].ClusterID()
			for _, h := range hosts {
				h.Kill()
				h.Wipe()
			}

			s.Lab.Found(hosts...) // `etcdutl snapshot restore` also uses a new --initial-cluster-token
			hosts[0].Put("key", "restored")
			after := hosts[0].ClusterID()
			if after == before {
				t.Fatalf("the cluster ID is still %x", after)
			}

			for _, h := range hosts {
				h.Kill()
				s.Boot("resume-member", h)
				s.Lab.WaitHealthy(3, hosts...)
			}

			for _, h := range hosts { // a power cut
				h.Kill()
			}

			for _, h := range hosts {
				s.Boot(scenario.ResumeReasons, h)
			}

			s.Lab.WaitHealthy(3, hosts...)
			fresh := s.Lab.Host(version)
			s.WantSameMembers(hosts[0], func() { s.WantWait(s.Start(fresh, "-cluster-size=5"), "cluster-foreign") })
			s.Boot("join-listed", fresh, "-cluster-size=5", "-endpoints="+hosts[0].ClientURL())
			s.Lab.WaitHealthy(4, append(hosts, fresh)...)
			s.WantKey(fresh, "restored")
		})
	}
}

// TestOneSurvivor turns the last of five members into a new cluster. New hosts join it with only the token, although
// four initial members are dead. A former member that returns does no harm.
func TestOneSurvivor(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"3.5", "3.6"} { // versions before 3.4 have no learners, so a cluster of one cannot grow
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 5)
			hosts := s.Lab.Hosts(5, version)
			s.Bootstrap(hosts...)
			hosts[0].Put("key", "value")
			// --force-new-cluster loses the last write, because the WAL records that a write is committed only with the
			// next one.
			hosts[0].Put("last", "value")
			survivor := hosts[4]
			s.Lab.WaitSame(hosts...)
			for _, h := range hosts {
				h.Kill()
			}

			survivor.StartWith(s.Outputs[survivor], "--force-new-cluster")
			s.Lab.WaitHealthy(1, survivor)
			survivor.Kill()
			s.Boot(scenario.ResumeReasons, survivor)
			s.Lab.WaitHealthy(1, survivor)
			members := []*cluster.Host{survivor}
			for range 2 {
				fresh := s.Lab.Host(version)
				s.Boot("join-listed", fresh)
				s.WantPromoted(s.Promote(fresh))
				members = append(members, fresh)
				s.Lab.WaitHealthy(len(members), members...)
				s.WantKey(fresh, "value")
			}

			s.WantSameMembers(survivor, func() {
				r := s.Elastic(hosts[0])
				if r.Code != 0 && r.Code != 78 && r.Code != 75 {
					t.Errorf("a former member returned: %s", r)
				}
			})

			s.WantExit(s.Repair(hosts[0], "--yes"), 0, "repair-done")
			s.Boot("join-listed", hosts[0])
		})
	}
}
