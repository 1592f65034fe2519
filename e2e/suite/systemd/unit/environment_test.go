package unit

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// discoveryProxy forwards requests to the discovery service, counts them, and denies all others.
func discoveryProxy(f *systemd.Fleet) (url string, forwarded *atomic.Int64) {
	forwarded = new(atomic.Int64)
	forward := &httputil.ReverseProxy{Rewrite: func(*httputil.ProxyRequest) {}, Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return f.Dial(ctx, addr) },
	}}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Host != f.Discovery.Addr+":8087" {
			w.WriteHeader(http.StatusBadGateway) // etcd takes 403 to mean that its member was removed, and exits
			return
		}
		forwarded.Add(1)
		forward.ServeHTTP(w, r)
	})}

	l := f.Listen(systemd.PackageSiteAddr, 3128)
	go func() { _ = server.Serve(l) }() // until Close is called
	f.Cleanup(func() { server.Close() })
	return "http://" + l.Addr().String(), forwarded
}

// TestSystemdProxy checks that etcd bypasses a proxy that only elastic-etcd needs, wherever that proxy is configured.
func TestSystemdProxy(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		proxy, forwarded := discoveryProxy(f)
		token := f.NewToken(2)
		a, b := f.NewHost(token), f.NewHost(token)
		a.Write("/etc/systemd/system.conf.d/proxy.conf", "[Manager]\nDefaultEnvironment=http_proxy="+proxy+" https_proxy="+proxy+"\n", 0o644)
		b.Write("/etc/default/etcd", "HTTP_PROXY="+proxy+"\nHTTPS_PROXY="+proxy+"\nNO_PROXY=localhost\n", 0o644)
		a.Boot()
		b.Boot()
		systemd.WaitActive(a)
		systemd.WaitActive(b)
		f.WantMembers(a, a, b)
		for _, m := range []*machine.Machine{a, b} {
			f.WantCommand(m, `curl -sS -d '{"key":"a2V5"}' http://`+m.Addr+":2379/v3/kv/range", "0", "cluster_id")
		}

		f.WantCommand(b, "elastic-etcd check-config", "0", "(HTTP_PROXY) from /etc/default/etcd")

		b.Shell("echo ELASTIC_ETCD_PEER_PROXY=yes >>" + systemd.ConfigFile)
		f.WantCommand(b, "elastic-etcd restart --yes", "78", "through the proxy "+systemd.PackageSiteAddr)
		b.Shell("systemctl restart etcd")
		f.WantCommand(b, `tr '\0' '\n' </proc/`+systemd.EtcdProperty(b, "MainPID")+"/environ", "0", "NO_PROXY=localhost,"+b.Addr+":2379\n")
		f.WantCommand(b, "sed -i /PEER_PROXY/d "+systemd.ConfigFile+"; { elastic-etcd doctor || true; }", "0", "dials its peers through the proxy "+systemd.PackageSiteAddr)

		// The next decision inherits the NO_PROXY that was set for etcd's last start, and must ignore it.
		a.Shell("systemctl stop etcd; mv /var/lib/etcd/default /var/lib/etcd/lost")
		before := forwarded.Load()
		a.Shell("systemctl start --no-block etcd")
		a.WaitFor("a request through the proxy", "etcd.service", func() error {
			if forwarded.Load() == before {
				return errors.New("none yet")
			}
			return nil
		})
	})
}

// TestSystemdWithoutSettings checks that etcd stays down if systemd would start it without its configuration. The host
// uses the static drop-in, so there is no generator that could refuse the start.
func TestSystemdWithoutSettings(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		const dropIns = "/etc/systemd/system/etcd.service.d"
		m := f.NewHost(f.NewToken(1))
		m.Copy(repo.Path("contrib/systemd")+dropIns+"/10-elastic-etcd.conf", dropIns+"/10-elastic-etcd.conf")
		m.Boot()
		systemd.WaitActive(m)
		m.Shell("cp " + systemd.ConfigFile + " /root/good")
		fill := strings.NewReplacer("CONF", systemd.ConfigFile, "DIR", dropIns).Replace
		for _, c := range []struct{ spoil, cause string }{
			{`printf 'ETCD_LOG_LEVEL=\377\n' >>CONF`, "not UTF-8"},
			{`ln -sf /mnt/gone CONF`, "is a link to /mnt/gone"},
			{`printf '[Service]\nEnvironmentFile=\n' >DIR/override.conf`, "does not read " + systemd.ConfigFile},
		} {
			m.Shell(fill(c.spoil) + "; systemctl daemon-reload; ! systemctl restart etcd")
			m.WaitFor("etcd to be refused", "etcd.service", func() error { return refused(m) })
			f.WaitStatusText(m, c.cause)
			f.WantCommand(m, "elastic-etcd check-config", "78", c.cause)
			m.Shell(fill("rm -f CONF DIR/override.conf; cp /root/good CONF; systemctl daemon-reload"))
		}

		f.StartEtcd(m)

		// As under SELinux, systemd and elastic-etcd see the file differently.
		m.Shell(fill(`: >CONF; printf '[Service]\nExecCondition=\nExecCondition=+/bin/sh -c "cp /root/good CONF; exec elastic-etcd apply --gate"\n' >DIR/override.conf
			systemctl daemon-reload; ! systemctl restart etcd`))
		f.WaitStatusText(m, "systemd has not passed on the variables of "+systemd.ConfigFile)

		m.Shell(fill("rm -r CONF DIR /etc/systemd/system-generators/elastic-etcd-generator /run/systemd/system/etcd.service.d; systemctl daemon-reload"))
		f.StartEtcd(m) // a host from which elastic-etcd was removed runs plain etcd
	})
}
