package bootstrap

import (
	"crypto/tls"
	"net"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// proxiedHosts have a proxy at the advertised peer URL, and etcd listens on another port.
type proxiedHosts struct{ *scenario.Scenario }

func backendOf(h *cluster.Host) string { return net.JoinHostPort(h.Addr, "12380") }

// startProxy starts a TCP proxy, which terminates TLS if it has a configuration for that.
func (p proxiedHosts) startProxy(h *cluster.Host, config *tls.Config) {
	p.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(h.Addr, "2380"))
	if err != nil {
		p.Fatal(err)
	}
	p.Cleanup(func() { l.Close() })
	if config != nil {
		l = tls.NewListener(l, config)
	}
	go scenario.Forward(l, backendOf(h))
}

func (p proxiedHosts) start(h *cluster.Host, more ...string) *cluster.Running {
	p.Helper()
	args := append(h.IdentityFlags(), p.Flags(h, append(more, "-o=flags")...)...)
	env := []string{"ETCD_LISTEN_PEER_URLS=http://" + backendOf(h)}
	return p.Lab.ElasticStart(cluster.Command{Dir: h.Dir(), Env: env, Args: args})
}

func (p proxiedHosts) launch(reason string, h *cluster.Host, run *cluster.Running) {
	p.Helper()
	r := run.Wait()
	p.Want(r, 0, reason)
	h.StartWith(r.Stdout, "--listen-peer-urls=http://"+backendOf(h))
}

// TestBootstrapBehindTCPProxies: the proofs arrive at etcd's listen URLs.
func TestBootstrapBehindTCPProxies(t *testing.T) {
	l := newHosts(t, 3, etcds.Some(t.Name(), etcds.Since("3.4")...)[0])
	p := proxiedHosts{l.Scenario}
	p.ListFlags = scenario.StaticListFlags(l.hosts)

	var runs []*cluster.Running
	for _, h := range l.hosts {
		p.startProxy(h, nil)
		runs = append(runs, p.start(h))
	}
	for i := range p.InExitOrder(runs) {
		p.launch(scenario.BootstrapReasons, l.hosts[i], runs[i])
	}
	l.waitComplete()
}

// TestBootstrapBehindTLSTerminators: no proof passes, so the hosts time out. Their advice leads to a cluster.
func TestBootstrapBehindTLSTerminators(t *testing.T) {
	l := newHosts(t, 0, "")
	l.Lab.Secure()
	l.hosts = l.Lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.4")...)[0])
	p := proxiedHosts{l.Scenario}
	p.ListFlags = append(scenario.StaticListFlags(l.hosts), scenario.TLSFlags(l.Lab.ClientCerts())...)

	for _, h := range l.hosts {
		cert, err := tls.LoadX509KeyPair(h.Certs().Cert, h.Certs().Key)
		if err != nil {
			t.Fatal(err)
		}
		p.startProxy(h, &tls.Config{Certificates: []tls.Certificate{cert}})
	}

	var runs []*cluster.Running
	for _, h := range l.hosts {
		runs = append(runs, p.start(h, "--dead-after=1s", "--timeout=8s"))
	}
	for _, run := range runs {
		p.Want(run.Wait(), 75, "founders-unproven")
		p.WantInOrder(run.Wait(), 75, "give all hosts --cluster-size=3", "list only this host here",
			"on the others pass --initial-cluster-state=existing")
	}

	p.ListFlags = append(p.ListFlags, "--cluster-size=3")
	first := l.hosts[0]
	p.launch("found", first, p.start(first, "--initial-cluster="+cluster.InitialCluster(first)))
	for _, h := range l.hosts[1:] {
		p.launch("join-listed", h, p.start(h, "--initial-cluster-state=existing"))
		p.WantPromoted(p.Promote(h))
	}
	l.waitComplete()
}
