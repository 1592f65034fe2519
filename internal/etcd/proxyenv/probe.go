package proxyenv

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"syscall"
	"time"
)

// Verdict says whether etcd can use its proxy.
type Verdict int

// The verdicts.
const (
	Unknown Verdict = iota
	Needed          // it reaches a member that this host cannot reach directly
	Broken          // it reaches no member, and this host reaches them directly
)

// answer is the result of one attempt to connect.
type answer int

const (
	silent  answer = iota // also a proxy that got no answer itself, or that was not asked
	refused               // by the member's host, or by the proxy
	connected
)

// route holds both attempts for one URL.
type route struct{ direct, proxied answer }

const (
	probeTimeout = time.Second // for each attempt
	maxProbes    = 16          // a list of members may be forged
)

// Probe returns the verdict on the proxy for the peers, if the decision depends on it.
func (f Facts) Probe(ctx context.Context) Verdict {
	if f.Mode.Chosen() {
		return Unknown
	}
	return Probe(ctx, f.Vars, f.Peers, f.OfUnit)
}

// Probe tries the URLs that etcd would dial through a proxy. Unless always is set, it asks the proxy
// only for those that it cannot connect to directly, which is enough to find out whether it is Needed.
func Probe(ctx context.Context, v Vars, urls []string, always bool) Verdict {
	urls = v.Proxied(urls)
	routes := make([]route, min(len(urls), maxProbes))
	var probes sync.WaitGroup
	for i := range routes {
		probes.Go(func() { routes[i] = try(ctx, v.proxy(urls[i]), urls[i], always) })
	}
	probes.Wait()
	verdict := judge(routes)
	if ctx.Err() != nil || (verdict == Broken && !always) {
		return Unknown
	}
	return verdict
}

func try(ctx context.Context, proxy *url.URL, target string, always bool) (r route) {
	if r.direct = dialDirect(ctx, target); always || r.direct != connected {
		r.proxied = dialProxied(ctx, proxy, target)
	}
	if r.proxied == connected && r.direct != connected { // the member may have started meanwhile
		r.direct = dialDirect(ctx, target)
	}
	return r
}

// judge compares the two ways. Before a bootstrap no member listens yet, so a host that refuses the
// connection counts as reachable. Then only the proxy's own refusal is evidence, and only if every
// member is reachable: one that is not may need the proxy once it is back.
func judge(routes []route) Verdict {
	works := func(r route) bool { return r.proxied == connected }
	switch {
	case slices.ContainsFunc(routes, func(r route) bool { return works(r) && r.direct != connected }):
		return Needed
	case len(routes) == 0, slices.ContainsFunc(routes, works):
		return Unknown
	case slices.ContainsFunc(routes, func(r route) bool { return r.direct == connected }):
		return Broken
	case slices.ContainsFunc(routes, func(r route) bool { return r != route{refused, refused} }):
		return Unknown
	}
	return Broken
}

func dialDirect(ctx context.Context, target string) answer {
	u, err := url.Parse(target)
	if err != nil {
		return silent
	}
	conn, err := (&net.Dialer{Timeout: probeTimeout}).DialContext(ctx, "tcp", u.Host)
	switch {
	case err == nil:
		conn.Close()
		return connected
	case errors.Is(err, syscall.ECONNREFUSED):
		return refused
	}
	return silent
}

var (
	errDenied = errors.New("the proxy denies the connection")
	errMember = errors.New("the server asks for a certificate")
)

// dialProxied reports connected only for an answer of etcd: its version, or its request for a client
// certificate. A proxy that inspects TLS accepts every CONNECT, even to a host that is down.
func dialProxied(ctx context.Context, proxy *url.URL, target string) answer {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target+"/version", nil)
	if err != nil {
		return silent
	}
	resp, err := transportVia(proxy).RoundTrip(req)
	switch {
	case errors.Is(err, errMember):
		return connected
	case errors.Is(err, errDenied), errors.Is(err, syscall.ECONNREFUSED):
		return refused
	case err != nil:
		return silent
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 256)) // a part of the answer may be enough
	switch {
	case bytes.Contains(body, []byte(`"etcdserver"`)):
		return connected
	case denies(resp):
		return refused
	}
	return silent
}

func denies(resp *http.Response) bool { return resp.StatusCode/100 == 4 }

func transportVia(proxy *url.URL) *http.Transport {
	return &http.Transport{
		Proxy:             http.ProxyURL(proxy),
		DisableKeepAlives: true,
		DialTLSContext:    new(tls.Dialer).DialContext, // verifies an https proxy, which may get a password
		TLSClientConfig: &tls.Config{
			InsecureSkipVerify:   true, // the member gets neither a certificate nor data
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return nil, errMember },
		},
		OnProxyConnectResponse: func(_ context.Context, _ *url.URL, _ *http.Request, resp *http.Response) error {
			if denies(resp) {
				return errDenied
			}
			return nil
		},
	}
}
