package scenario

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
)

// Zone is a DNS server for one domain.
type Zone struct {
	t    *testing.T
	Addr string

	mu      sync.Mutex // protects the fields below
	records map[string][]dns.RR
	broken  bool // answers SERVFAIL for all names of the domain
}

// Domain is the domain of a Zone.
const Domain = "etcd.test"

// NewZone starts a server without records, which all later processes of the lab use.
func NewZone(t *testing.T, lab *cluster.Lab) *Zone {
	t.Helper()
	need.Namespaces(t, "a DNS server of its own")
	z := &Zone{t: t, Addr: lab.Addr(), records: map[string][]dns.RR{}}
	for _, network := range []string{"udp", "tcp"} {
		started := make(chan struct{})
		server := &dns.Server{Addr: net.JoinHostPort(z.Addr, "53"), Net: network, Handler: z}
		server.NotifyStartedFunc = func() { close(started) }
		failed := make(chan error, 1)
		go func() { failed <- server.ListenAndServe() }()
		select {
		case <-started:
		case err := <-failed:
			t.Fatalf("start a DNS server: %v", err)
		}
		t.Cleanup(func() { server.Shutdown() })
	}

	lab.UseDNS(z.Addr)
	return z
}

// Add adds a record in the format of a zone file.
func (z *Zone) Add(format string, args ...any) {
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

// AddHost adds an address and an SRV record for the peer port of a host.
func (z *Zone) AddHost(h *cluster.Host) {
	z.t.Helper()
	z.Add("%s. 1 IN A %s", h.DNSName, h.Addr)
	service := "_etcd-server"
	if strings.HasPrefix(h.PeerURL(), "https:") {
		service += "-ssl"
	}
	z.Add("%s._tcp.%s. 1 IN SRV 0 0 2380 %s.", service, Domain, h.DNSName)
}

// SetBroken makes the server fail, or answer again.
func (z *Zone) SetBroken(broken bool) {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.broken = broken
}

// ServeDNS answers like an authoritative server. It rotates the SRV records.
func (z *Zone) ServeDNS(w dns.ResponseWriter, q *dns.Msg) {
	z.mu.Lock()
	defer z.mu.Unlock()
	m := new(dns.Msg)
	m.SetReply(q)
	m.Authoritative = true
	name := strings.ToLower(q.Question[0].Name)
	list, exists := z.records[name]
	switch {
	case z.broken && dns.IsSubDomain(dns.Fqdn(Domain), name):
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
