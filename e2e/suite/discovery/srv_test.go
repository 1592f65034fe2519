package discovery

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

const domain = scenario.Domain

// newZoned creates a lab whose hosts have names in a zone.
func newZoned(t *testing.T) (*sourced, *scenario.Zone) {
	t.Helper()
	s := newSourced(t, "-discovery-srv="+domain, "-initial-cluster-state=new", "-initial-cluster-token=srv")
	return s, scenario.NewZone(t, s.Lab)
}

// TestSourcesSRV bootstraps a cluster from DNS records. The hosts wait until a size shows that those are complete.
func TestSourcesSRV(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("2.3")...) {
		t.Run(version, func(t *testing.T) {
			s, z := newZoned(t)
			hosts := s.Lab.Hosts(4, version)
			for _, h := range hosts {
				h.DNSName = h.Name + "." + domain
			}

			s.WantWait(s.ask(hosts[0]), "discovery-unreachable")
			z.AddHost(hosts[0])
			z.AddHost(hosts[1])
			s.WantWait(s.ask(hosts[0], "-cluster-size=3"), "founders-missing")
			z.AddHost(hosts[2])
			z.Add("%s. 1 IN A %s", hosts[3].DNSName, hosts[3].Addr)
			s.WantWait(s.ask(hosts[3]), "founder-not-listed")
			s.WantWait(s.ask(hosts[0]), "founders-missing")

			const size = "-cluster-size=3"
			s.startAll(scenario.BootstrapReasons, hosts[:3],
				s.ask(hosts[0], size), s.ask(hosts[1], size),
				s.ask(hosts[2], size, "-discovery-srv-server="+z.Addr+":53"))
			s.Lab.WaitHealthy(3, hosts[:3]...)
			hosts[0].Put("key", "value")
			s.replaceListed(hosts, z)
		})
	}
}

// TestHostFindsItselfInSRV starts a host without a name or a peer URL, before it has its record.
func TestHostFindsItselfInSRV(t *testing.T) {
	s, z := newZoned(t)
	hosts := s.Lab.Hosts(2, etcds.Usual())
	for _, h := range hosts {
		h.DNSName = h.Name + "." + domain
	}

	h := hosts[0]
	s.source = append(s.source, "-cluster-size=2")
	start := func() *cluster.Running {
		args := []string{"-o=flags", "--address=" + h.Addr, "--data-dir=" + h.DataDir, s.VersionFlag(h),
			"--dead-after=1s", "--timeout=1m", "-v=2"}
		return s.run(h, append(args, s.source...))
	}

	z.AddHost(hosts[1])
	early := start()
	s.Lab.WaitFor("the host to miss its record", scenario.Logged(early, "this host waits for their cluster"))
	z.AddHost(h)
	s.WantTexts(early.Wait(), 75, "an SRV record now lists this host as "+h.DNSName)

	s.ask(hosts[1])
	r := start().Wait()
	s.WantExit(r, 0, "found")
	if entry := h.DNSName + "=http://" + h.DNSName + ":2380"; !strings.Contains(r.Stdout, entry) {
		t.Errorf("the initial members lack %s: %s", entry, r)
	}
}

// replaceListed replaces a dead initial member with a host that has no SRV record. If DNS fails, a host with data still
// resumes.
func (s *sourced) replaceListed(hosts []*cluster.Host, z *scenario.Zone) {
	s.Helper()
	hosts[0].Kill()
	s.bring("join-listed", hosts[3])
	s.Lab.WaitHealthy(3, hosts[1:]...)
	s.WantKey(hosts[3], "value")
	z.SetBroken(true)
	hosts[2].Kill()
	r := s.ask(hosts[2]).Wait()
	s.Want(r, 0, scenario.ResumeReasons)
	hosts[2].StartWith(r.Stdout)
	z.SetBroken(false) // etcd itself resolves the names of its peers
	s.Lab.WaitHealthy(3, hosts[1:]...)
}

// TestSourcesSRVBroken checks that a failed lookup is reported as such, also if the
// resolver then tries a search list and finds nothing.
func TestSourcesSRVBroken(t *testing.T) {
	s, z := newZoned(t)
	h := s.Lab.Host("3.6")
	h.DNSName = h.Name + "." + domain
	z.AddHost(h)
	z.SetBroken(true)
	if r := s.WantWait(s.ask(h), "discovery-unreachable"); !strings.Contains(r.Stderr, "server misbehaving") {
		t.Errorf("the log does not have the failure: %s", r)
	}
	z.SetBroken(false)
	s.bring("found", h, "-cluster-size=1")
}

// TestSourcesSRVClients checks that client SRV records lead to an existing cluster on any ports, but never bootstrap
// one.
func TestSourcesSRVClients(t *testing.T) {
	s, z := newZoned(t)
	s.source = []string{"-discovery-srv=" + domain, "-discovery-srv-name=prod"}
	hosts := s.Lab.Hosts(4, etcds.Newest())
	s.WantWait(s.ask(hosts[3]), "unreachable")
	s.Lab.Found(hosts[:3]...)
	z.Add("a.%s. 1 IN A %s", domain, hosts[1].Addr)
	z.Add("_etcd-client-prod._tcp.%s. 1 IN SRV 0 0 2379 a.%s.", domain, domain)
	s.bring("join-listed", hosts[3], "-cluster-size=4")
	s.Lab.WaitHealthy(4, hosts...)
}
