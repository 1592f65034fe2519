package e2e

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
	"github.com/sttts/elastic-etcd/e2e/machine"
)

// defaultProxy gives all services of a running machine a proxy, as many companies do.
func defaultProxy(m *machine.Machine, url string) {
	m.Shell(`mkdir -p /etc/systemd/system.conf.d
		printf '[Manager]\nDefaultEnvironment=http_proxy=%s HTTPS_PROXY=%s NO_PROXY=localhost\n' ` + url + " " + url + ` >/etc/systemd/system.conf.d/proxy.conf
		systemctl daemon-reload; systemctl show-environment | grep HTTPS_PROXY`)
}

// discoveryProxy forwards requests to the discovery service, counts them, and denies all others.
func (f *fleet) discoveryProxy() (url string, forwarded *atomic.Int64) {
	forwarded = new(atomic.Int64)
	forward := &httputil.ReverseProxy{Rewrite: func(*httputil.ProxyRequest) {}, Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return f.Dial(ctx, addr) },
	}}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Host != f.disco.Addr+":8087" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		forwarded.Add(1)
		forward.ServeHTTP(w, r)
	})}
	l := f.Listen(siteAddr, 3128)
	go func() { _ = server.Serve(l) }() // it ends with Close
	f.Cleanup(func() { server.Close() })
	return "http://" + l.Addr().String(), forwarded
}

// TestSystemdProxy: etcd bypasses a proxy that only elastic-etcd needs, wherever it is set.
func TestSystemdProxy(t *testing.T) {
	onRoots(t, etcds.Spread(t.Name(), roots), func(f *fleet) {
		proxy, forwarded := f.discoveryProxy()
		token := f.token(2)
		a, b := f.host(token), f.host(token)
		a.Write("/etc/systemd/system.conf.d/proxy.conf", "[Manager]\nDefaultEnvironment=http_proxy="+proxy+" https_proxy="+proxy+"\n", 0o644)
		b.Write("/etc/default/etcd", "HTTP_PROXY="+proxy+"\nHTTPS_PROXY="+proxy+"\nNO_PROXY=localhost\n", 0o644)
		a.Boot()
		b.Boot()
		waitActive(a)
		waitActive(b)
		f.wantMembers(a, a, b)
		for _, m := range []*machine.Machine{a, b} {
			f.typed(m, `curl -sS -d '{"key":"a2V5"}' http://`+m.Addr+":2379/v3/kv/range", "0", "cluster_id")
		}
		f.typed(b, "elastic-etcd check-config", "0", "(HTTP_PROXY) from /etc/default/etcd")

		b.Shell("echo ELASTIC_ETCD_PEER_PROXY=yes >>" + configFile)
		f.typed(b, "elastic-etcd restart --yes", "78", "through the proxy "+siteAddr)
		b.Shell("systemctl restart etcd")
		f.typed(b, `tr '\0' '\n' </proc/`+show(b, "MainPID")+"/environ", "0", "NO_PROXY=localhost,"+b.Addr+":2379\n")
		f.typed(b, "sed -i /PEER_PROXY/d "+configFile+"; { elastic-etcd doctor || true; }", "0", "dials its peers through the proxy "+siteAddr)

		// The NO_PROXY of the last start reaches the next decision too, which must not obey it.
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

// TestSystemdWithoutSettings: etcd stays down if systemd would start it without its configuration. The
// static drop-in has no generator that could refuse.
func TestSystemdWithoutSettings(t *testing.T) {
	onRoots(t, etcds.Spread(t.Name(), roots), func(f *fleet) {
		const dropIns = "/etc/systemd/system/etcd.service.d"
		m := f.host(f.token(1))
		m.Copy("../contrib/systemd"+dropIns+"/10-elastic-etcd.conf", dropIns+"/10-elastic-etcd.conf")
		m.Boot()
		waitActive(m)
		m.Shell("cp " + configFile + " /root/good")
		fill := strings.NewReplacer("CONF", configFile, "DIR", dropIns).Replace
		for _, c := range []struct{ spoil, cause string }{
			{`printf 'ETCD_LOG_LEVEL=\377\n' >>CONF`, "not UTF-8"},
			{`ln -sf /mnt/gone CONF`, "is a link to /mnt/gone"},
			{`printf '[Service]\nEnvironmentFile=\n' >DIR/override.conf`, "does not read " + configFile},
		} {
			m.Shell(fill(c.spoil) + "; systemctl daemon-reload; ! systemctl restart etcd")
			m.WaitFor("etcd to be refused", "etcd.service", func() error { return refused(m) })
			f.says(m, c.cause)
			f.typed(m, "elastic-etcd check-config", "78", c.cause)
			m.Shell(fill("rm -f CONF DIR/override.conf; cp /root/good CONF; systemctl daemon-reload"))
		}
		f.start(m)

		// As under SELinux, systemd and elastic-etcd see the file differently.
		m.Shell(fill(`: >CONF; printf '[Service]\nExecCondition=\nExecCondition=+/bin/sh -c "cp /root/good CONF; exec elastic-etcd apply --gate"\n' >DIR/override.conf
			systemctl daemon-reload; ! systemctl restart etcd`))
		f.says(m, "systemd has not passed on the variables of "+configFile)

		m.Shell(fill("rm -r CONF DIR /etc/systemd/system-generators/elastic-etcd-generator /run/systemd/system/etcd.service.d; systemctl daemon-reload"))
		f.start(m) // a host from which elastic-etcd was removed runs plain etcd
	})
}
