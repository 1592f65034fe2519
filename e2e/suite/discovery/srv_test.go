package discovery

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// zone is a DNS server for one domain.
type zone struct {
	t    *testing.T
	addr string

	mu      sync.Mutex // protects the fields below
	records map[string][]dns.RR
	broken  bool // answers SERVFAIL for all names of the domain
}

const domain = "etcd.test"

func newZone(t *testing.T, lab *cluster.Lab) *zone {
	t.Helper()
	z := &zone{t: t, addr: lab.Addr(), records: map[string][]dns.RR{}}
	for _, network := range []string{"udp", "tcp"} {
		started := make(chan struct{})
		server := &dns.Server{Addr: net.JoinHostPort(z.addr, "53"), Net: network, Handler: z, NotifyStartedFunc: func() { close(started) }}
		failed := make(chan error, 1)
		go func() { failed <- server.ListenAndServe() }()
		select {
		case <-started:
		case err := <-failed:
			t.Fatalf("start a DNS server: %v", err)
		}
		t.Cleanup(func() { server.Shutdown() })
	}

	lab.UseDNS(z.addr)
	return z
}

// add adds a record in the format of a zone file.
func (z *zone) add(format string, args ...any) {
	z.t.Helper()
	rr, err := dns.NewRR(fmt.Sprintf(format, args...))
	if err != nil {
		z.t.Fatalf("record "+format+": %v", append(args, err)...)
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	name := strings.ToLower(rr.Header().Name)
	z.records[name] = append(z.records[name], rr)
}

// host adds an address and an SRV record for the peer port of a host.
func (z *zone) host(h *cluster.Host) {
	z.t.Helper()
	z.add("%s. 1 IN A %s", h.DNSName, h.Addr)
	z.add("_etcd-server._tcp.%s. 1 IN SRV 0 0 2380 %s.", domain, h.DNSName)
}

func (z *zone) setBroken(broken bool) {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.broken = broken
}

// ServeDNS answers like an authoritative server. It rotates the SRV records.
func (z *zone) ServeDNS(w dns.ResponseWriter, q *dns.Msg) {
	z.mu.Lock()
	defer z.mu.Unlock()
	m := new(dns.Msg)
	m.SetReply(q)
	m.Authoritative = true
	name := strings.ToLower(q.Question[0].Name)
	list, exists := z.records[name]
	switch {
	case z.broken && dns.IsSubDomain(dns.Fqdn(domain), name):
		m.Rcode = dns.RcodeServerFailure
	case !exists:
		m.Rcode = dns.RcodeNameError
	}

	for _, rr := range list {
		if m.Rcode == dns.RcodeSuccess && rr.Header().Rrtype == q.Question[0].Qtype {
			m.Answer = append(m.Answer, rr)
		}
	}

	if len(list) > 1 {
		z.records[name] = append(list[1:len(list):len(list)], list[0])
	}

	w.WriteMsg(m)
}

// newZoned creates a lab whose hosts have names in a zone.
func newZoned(t *testing.T) (*sourced, *zone) {
	t.Helper()
	need.Namespaces(t, "a DNS server of its own")
	s := newSourced(t, "-discovery-srv="+domain, "-initial-cluster-state=new", "-initial-cluster-token=srv")
	return s, newZone(t, s.Lab)
}

// TestSourcesSRV bootstraps a cluster from DNS records, with a plain etcd among the initial members. The hosts wait
// until the records are complete.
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
			z.host(hosts[0])
			z.host(hosts[1])
			s.WantWait(s.ask(hosts[0], "-cluster-size=3"), "founders-missing")
			z.host(hosts[2])
			z.add("%s. 1 IN A %s", hosts[3].DNSName, hosts[3].Addr)
			s.WantWait(s.ask(hosts[3]), "founder-not-listed")
			s.bring("found", hosts[0], "-cluster-size=3")
			if version == "3.4" { // 3.4 also needs records for TLS
				s.bring(scenario.BootstrapReasons, hosts[1])
			} else {
				hosts[1].Start(append(hosts[1].IdentityFlags(), s.source...)...) // plain etcd
			}

			s.bring(scenario.BootstrapReasons, hosts[2], "-discovery-srv-server="+z.addr+":53")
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
	start := func() *cluster.Running {
		args := []string{"-o=flags", "--address=" + h.Addr, "--data-dir=" + h.DataDir, s.VersionFlag(h),
			"--dead-after=1s", "--timeout=1m", "-v=2"}
		return s.Lab.ElasticStart(cluster.Command{Args: append(args, s.source...)})
	}

	z.host(hosts[1])
	early := start()
	s.Lab.WaitFor("the host to miss its record", scenario.Logged(early, "this host waits for their cluster"))
	z.host(h)
	s.WantTexts(early.Wait(), 75, "an SRV record now lists this host as "+h.DNSName)

	r := start().Wait()
	s.WantExit(r, 0, "found")
	if entry := h.DNSName + "=http://" + h.DNSName + ":2380"; !strings.Contains(r.Stdout, entry) {
		t.Errorf("the initial members lack %s: %s", entry, r)
	}
}

// replaceListed replaces a dead initial member with a host that has no SRV record. If DNS fails, a host with data still
// resumes.
func (s *sourced) replaceListed(hosts []*cluster.Host, z *zone) {
	s.Helper()
	hosts[0].Kill()
	s.bring("join-listed", hosts[3])
	s.Lab.WaitHealthy(3, hosts[1:]...)
	s.WantKey(hosts[3], "value")
	z.setBroken(true)
	hosts[2].Kill()
	r := s.ask(hosts[2]).Wait()
	s.Want(r, 0, scenario.ResumeReasons)
	hosts[2].StartWith(r.Stdout)
	z.setBroken(false) // etcd itself resolves the names of its peers
	s.Lab.WaitHealthy(3, hosts[1:]...)
}

// TestSourcesSRVBroken checks that a failed lookup is reported as such, also if the
// resolver then tries a search list and finds nothing.
func TestSourcesSRVBroken(t *testing.T) {
	s, z := newZoned(t)
	h := s.Lab.Host("3.6")
	h.DNSName = h.Name + "." + domain
	z.host(h)
	z.setBroken(true)
	if r := s.WantWait(s.ask(h), "discovery-unreachable"); !strings.Contains(r.Stderr, "server misbehaving") {
		t.Errorf("the log does not have the failure: %s", r)
	}
	z.setBroken(false)
	s.bring("found", h)
}

// TestSourcesSRVClients checks that client SRV records lead to an existing cluster on any ports, but never bootstrap
// one.
func TestSourcesSRVClients(t *testing.T) {
	s, z := newZoned(t)
	s.source = []string{"-discovery-srv=" + domain, "-discovery-srv-name=prod"}
	hosts := s.Lab.Hosts(4, etcds.Newest())
	s.WantWait(s.ask(hosts[3]), "unreachable")
	s.Lab.Found(hosts[:3]...)
	z.add("a.%s. 1 IN A %s", domain, hosts[1].Addr)
	z.add("_etcd-client-prod._tcp.%s. 1 IN SRV 0 0 2379 a.%s.", domain, domain)
	s.bring("join-listed", hosts[3], "-cluster-size=4")
	s.Lab.WaitHealthy(4, hosts...)
}
