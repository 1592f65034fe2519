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
	Needed          // the proxy reaches a member that this host cannot reach directly
	Broken          // the proxy reaches no member, but this host reaches them directly
)

// answer is the result of one attempt to connect.
type answer int

const (
	noAnswer answer = iota // includes a proxy that got no answer itself, or that was not tried
	refused                // by the member's host, or by the proxy
	connected
)

// route holds the results of the direct and the proxied attempt for one URL.
type route struct{ direct, proxied answer }

const (
	probeTimeout = time.Second // for each attempt
	maxProbes    = 16          // a limit, because the member list may be forged
)

// Probe tests whether the proxy works for the peers. It returns Unknown without a test if the operator has set the
// mode.
func (f Facts) Probe(ctx context.Context) Verdict {
	if f.Mode.IsExplicit() {
		return Unknown
	}
	return Probe(ctx, f.Vars, f.Peers, f.OfUnit)
}

// Probe tests the URLs that etcd would dial through a proxy. If the parameter always is false, it tries the proxy
// only for the URLs that it cannot reach directly, which is enough to find out whether the proxy is Needed.
func Probe(ctx context.Context, v Vars, urls []string, always bool) Verdict {
	urls = v.Proxied(urls)
	routes := make([]route, min(len(urls), maxProbes))
	var probes sync.WaitGroup
	for i := range routes {
		probes.Go(func() { routes[i] = try(ctx, v.proxy(urls[i]), urls[i], always) })
	}

	probes.Wait()
	verdict := judge(routes)
	unproven := verdict == Broken && !always // the proxy was not tried for every URL
	if ctx.Err() != nil || unproven {
		return Unknown
	}

	return verdict
}

func try(ctx context.Context, proxy *url.URL, target string, always bool) (r route) {
	r.direct = dialDirect(ctx, target)
	if always || r.direct != connected {
		r.proxied = dialProxied(ctx, proxy, target)
	}
	if r.proxied == connected && r.direct != connected { // the member may have started meanwhile
		r.direct = dialDirect(ctx, target)
	}
	return r
}

// judge compares the direct and the proxied attempts. Before a bootstrap no member listens yet, so a host that
// refuses the connection counts as reachable. In that situation, the proxy is Broken only if it refuses the
// connections itself, and only if every member is reachable, because an unreachable member may need the proxy once
// it is back.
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
		return noAnswer
	}

	conn, err := (&net.Dialer{Timeout: probeTimeout}).DialContext(ctx, "tcp", u.Host)
	switch {
	case err == nil:
		conn.Close()
		return connected
	case errors.Is(err, syscall.ECONNREFUSED):
		return refused
	}

	return noAnswer
}

var (
	errDenied               = errors.New("the proxy denies the connection")
	errCertificateRequested = errors.New("the server asks for a certificate")
)

// dialProxied returns connected only if etcd itself responds, either with its version or with a request for a
// client certificate. A successful CONNECT proves nothing, because a proxy that inspects TLS accepts it even for a
// host that is down.
func dialProxied(ctx context.Context, proxy *url.URL, target string) answer {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target+"/version", nil)
	if err != nil {
		return noAnswer
	}

	resp, err := transportVia(proxy).RoundTrip(req)
	switch {
	case errors.Is(err, errCertificateRequested):
		return connected
	case errors.Is(err, errDenied), errors.Is(err, syscall.ECONNREFUSED):
		return refused
	case err != nil:
		return noAnswer
	}

	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 256)) // a part of the answer may be enough
	switch {
	case bytes.Contains(body, []byte(`"etcdserver"`)):
		return connected
	case denies(resp):
		return refused
	}

	return noAnswer
}

func denies(resp *http.Response) bool { return resp.StatusCode/100 == 4 }

func transportVia(proxy *url.URL) *http.Transport {
	return &http.Transport{
		Proxy:             http.ProxyURL(proxy),
		DisableKeepAlives: true,
		DialTLSContext:    new(tls.Dialer).DialContext, // verifies the certificate of an https proxy, which may receive a password
		TLSClientConfig: &tls.Config{
			InsecureSkipVerify:   true, // safe, because neither a certificate nor data is sent to the member
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return nil, errCertificateRequested },
		},
		OnProxyConnectResponse: func(_ context.Context, _ *url.URL, _ *http.Request, resp *http.Response) error {
			if denies(resp) {
				return errDenied
			}
			return nil
		},
	}
}
