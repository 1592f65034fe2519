package discovery

import (
	"errors"
	"net"
	"net/http"
	"net/url"
)

// NamesProxy is an HTTP transport that names the proxy: its errors mention the proxy that the
// request went through. Without that, a proxy that is down would look like a discovery service that
// is down.
type NamesProxy struct{ *http.Transport }

// RoundTrip sends a request. It turns the status "proxy authentication required" into an error,
// because that status never comes from the service.
func (n NamesProxy) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := n.Transport.RoundTrip(req)
	if err == nil && resp.StatusCode == http.StatusProxyAuthRequired {
		resp.Body.Close()
		resp, err = nil, errors.New("it requires a user and a password (HTTP 407)")
	}
	return resp, n.Via(req.URL, err)
}

// Via wraps err so that it mentions the proxy that is used for the given URL. It returns err
// unchanged if no proxy applies.
func (n NamesProxy) Via(to *url.URL, err error) error {
	if err == nil || n.Proxy == nil || errors.As(err, new(viaProxy)) {
		return err
	}
	proxy, proxyErr := n.Proxy(&http.Request{URL: to})
	if proxyErr != nil || proxy == nil {
		return err
	}
	variable := "HTTP_PROXY"
	if to.Scheme == "https" {
		variable = "HTTPS_PROXY"
	}
	return viaProxy{"the HTTP proxy " + proxy.Scheme + "://" + proxy.Host + " (" + variable + ")", err}
}

// viaProxy is the error of a request that went through a proxy.
type viaProxy struct {
	proxy string
	err   error
}

func (v viaProxy) Error() string { return v.text(v.err.Error()) }
func (v viaProxy) Unwrap() error { return v.err }

// text formats the error. It distinguishes a proxy that is down from one that merely forwarded the
// request.
func (v viaProxy) text(why string) string {
	var op *net.OpError
	if errors.As(v.err, &op) && op.Op == "proxyconnect" {
		return v.proxy + " does not answer: " + why
	}
	return "through " + v.proxy + ": " + why
}
