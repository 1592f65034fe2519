package bucket

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"golang.org/x/net/http/httpproxy"

	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

const (
	// attemptDelay is how long an attempt to connect runs alone, as in RFC 8305.
	attemptDelay = 250 * time.Millisecond
	dialTimeout  = 30 * time.Second
	// metadataNetworks are never reached through a proxy, which would answer with its own role.
	metadataNetworks = "169.254.0.0/16,fd00:ec2::/32"
)

func newHTTPClient(env environ.Vars) *awshttp.BuildableClient {
	proxy := proxyOf(env)
	return awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) {
		t.Proxy = func(r *http.Request) (*url.URL, error) { return proxy(r.URL) }
		t.DialContext = dial
		t.ForceAttemptHTTP2 = false // each part of an upload needs its own connection
		t.Protocols = new(http.Protocols)
		t.Protocols.SetHTTP1(true)
		t.TLSClientConfig.NextProtos = nil
		t.DisableCompression = true
		t.MaxIdleConnsPerHost = Connections
		t.IdleConnTimeout = time.Minute
		t.ResponseHeaderTimeout = time.Minute
	})
}

// proxyOf applies the usual proxy variables. Unlike those of the process, env includes the host's configuration.
func proxyOf(env environ.Vars) func(*url.URL) (*url.URL, error) {
	env = slices.Concat(env, os.Environ())
	get := func(name string) string { return cmp.Or(env.Get(name), env.Get(strings.ToLower(name))) }
	proxies := httpproxy.Config{HTTPProxy: get("HTTP_PROXY"), HTTPSProxy: get("HTTPS_PROXY"), NoProxy: get("NO_PROXY") + "," + metadataNetworks}
	return proxies.ProxyFunc()
}

// impatientResolver moves on to the next DNS server after half a second. The usual five seconds are all that a request has.
var impatientResolver = &net.Resolver{
	PreferGo: true,
	Dial: func(ctx context.Context, network, server string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, server)
		if err == nil {
			time.AfterFunc(2*attemptDelay, func() { conn.Close() })
		}
		return conn, err
	},
}

// dial connects to whichever address of a host answers first. net.Dialer would wait for a dead one.
func dial(ctx context.Context, network, hostPort string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	host, port, err := net.SplitHostPort(hostPort)
	if err != nil {
		return nil, err
	}

	lookUp := func(r *net.Resolver) ([]net.IPAddr, error) { return r.LookupIPAddr(ctx, host) }
	addrs, err := firstSuccess([]*net.Resolver{net.DefaultResolver, impatientResolver}, lookUp, func([]net.IPAddr) {})
	if err != nil {
		return nil, err
	}

	connect := func(a net.IPAddr) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(a.String(), port))
	}

	return firstSuccess(addrs, connect, func(c net.Conn) { c.Close() })
}

// firstSuccess tries candidates until one succeeds, and passes later results to discard. It starts the next attempt after a
// failure or after attemptDelay. If all fail, it returns the error of the first candidate.
func firstSuccess[C, R any](candidates []C, try func(C) (R, error), discard func(R)) (zero R, _ error) {
	succeeded := make(chan R)
	failed := make(chan struct{}, len(candidates))
	done := make(chan struct{})
	defer close(done)
	errs := make([]error, len(candidates))
	attempt := func(i int) {
		var result R
		if result, errs[i] = try(candidates[i]); errs[i] != nil {
			failed <- struct{}{}
			return
		}
		select {
		case succeeded <- result:
		case <-done:
			discard(result)
		}
	}

	for next, failures := 0, 0; failures < len(candidates); next++ {
		if next < len(candidates) {
			go attempt(next)
		}
		select {
		case result := <-succeeded:
			return result, nil
		case <-failed:
			failures++
		case <-time.After(attemptDelay):
		}
	}

	return zero, cmp.Or(errs...)
}

// routesOnlyIPv6 reports whether a host needs AWS's dual-stack names, because the usual ones have no IPv6 address. It looks up
// the default routes, because even such a host may have an IPv4 address, as on docker0.
func routesOnlyIPv6(m address.Machine) bool {
	_, has4 := m.Source(netip.MustParseAddr("203.0.113.1"))
	_, has6 := m.Source(netip.MustParseAddr("2001:db8::1"))
	return has6 && !has4
}
