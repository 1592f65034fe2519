package discovery

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"syscall"
	"time"

	client "go.etcd.io/etcd/client/v2"

	"github.com/sttts/elastic-etcd/internal/util/certfile"
)

const (
	// requestTimeout limits a request, including the time to read the whole response.
	requestTimeout = 5 * time.Second
	maxBody        = 16 << 20 // enough for maxEntries typical registrations, or a thousand of the maximum length
	maxHeader      = 64 << 10
	maxRedirects   = 3
)

// Config names the PEM files for a discovery service that uses HTTPS. All are optional. CA is
// trusted in addition to the system's CAs. Cert and Key must be set together.
type Config struct{ CA, Cert, Key string }

// transport is the HTTP transport for etcd's v2 client library. It passes a response on only if it
// is complete, not too large, and in etcd's format. It honours HTTP_PROXY, HTTPS_PROXY and
// NO_PROXY.
type transport struct {
	base  http.RoundTripper
	dates *certfile.Dates // validity period of the client certificate, or nil if there is none
}

func newTransport(c Config) (*transport, error) {
	t, dates, err := c.tls()
	if err != nil {
		return nil, err
	}

	return &transport{
		dates: dates,
		base: NamesProxy{&http.Transport{
			Proxy:                  http.ProxyFromEnvironment,
			TLSClientConfig:        t,
			MaxIdleConnsPerHost:    1,
			IdleConnTimeout:        requestTimeout,
			MaxResponseHeaderBytes: maxHeader,
		}},
	}, nil
}

func (c Config) tls() (*tls.Config, *certfile.Dates, error) {
	t := &tls.Config{MinVersion: tls.VersionTLS12}
	if c.CA != "" {
		var err error
		if t.RootCAs, err = x509.SystemCertPool(); err != nil {
			t.RootCAs = x509.NewCertPool()
		}
		if err := certfile.AddCAs(t.RootCAs, c.CA); err != nil {
			return nil, nil, fmt.Errorf("read CA file: %w", err)
		}
	}

	if c.Cert == "" && c.Key == "" {
		return t, nil, nil
	}

	pair, err := certfile.ReadRenewed(c.Cert, c.Key)
	if err != nil {
		return nil, nil, fmt.Errorf("load client certificate %q with key %q: %w", c.Cert, c.Key, err)
	}

	t.GetClientCertificate = pair.ForClient
	return t, &pair.Dates, nil
}

// CancelRequest is required by the library's interface, but never called: the library cancels
// requests through req.Cancel.
func (t *transport) CancelRequest(*http.Request) {}

// RoundTrip reads the whole response before it returns, so that the timeout covers the body too.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithTimeout(req.Context(), requestTimeout)
	defer cancel()
	resp, err := t.base.RoundTrip(req.WithContext(ctx))
	if err != nil {
		return nil, t.blameCertDates(err)
	}
	defer resp.Body.Close()

	body, err := io.ReadAll(io.LimitReader(resp.Body, maxBody+1))
	if err != nil {
		return nil, t.blameCertDates(err)
	}

	if err := checkResponse(req, resp, body); err != nil {
		return nil, t.viaProxy(req, err)
	}

	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}

// viaProxy adds the HTTP proxy, if any, to err, because the response may have come from the proxy
// and not from the service.
func (t *transport) viaProxy(req *http.Request, err error) error {
	if n, ok := t.base.(NamesProxy); ok {
		return n.Via(req.URL, err)
	}
	return err
}

// blameCertDates adds the validity period of the client certificate to err, if the server rejected
// the certificate or closed the connection and the certificate is expired or not yet valid. A
// closed connection counts because the server's TLS alert is often lost.
func (t *transport) blameCertDates(err error) error {
	if isConnectionClosed(err) || certfile.BlamesCertificate(err) {
		return t.dates.Blame(err)
	}
	return err
}

func isConnectionClosed(err error) bool {
	return slices.ContainsFunc([]error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE}, func(known error) bool { return errors.Is(err, known) })
}

// checkResponse rejects responses that etcd's client library would misinterpret: it treats every
// HTTP 500 as the loss of the leader, and any JSON as an etcd error.
func checkResponse(req *http.Request, resp *http.Response, body []byte) error {
	switch code := resp.StatusCode; {
	case len(body) > maxBody:
		return fmt.Errorf("the answer has more than %d bytes", maxBody)
	case code/100 == 3:
		return checkLocation(req.URL, resp)
	case code == http.StatusOK || code == http.StatusCreated:
		return checkJSON(body)
	}

	var e client.Error
	if resp.StatusCode >= 500 || json.Unmarshal(body, &e) != nil || e.Code == 0 {
		return fmt.Errorf("the answer is HTTP %d: %s", resp.StatusCode, quote(string(bytes.TrimSpace(body))))
	}

	return nil
}

func checkJSON(body []byte) error {
	switch text := bytes.TrimSpace(body); {
	case len(text) == 0:
		return errors.New("the answer is empty")
	case !json.Valid(text):
		return fmt.Errorf("the answer is not JSON: %s", quote(string(text)))
	}
	return nil
}

// checkLocation allows a redirect only if it stays on the same host, contains no credentials, and
// does not drop TLS. It rewrites the Location header to an absolute URL, which the library
// requires.
func checkLocation(from *url.URL, resp *http.Response) error {
	to, err := resp.Location()
	if err != nil {
		return fmt.Errorf("the answer is HTTP %d without a valid location", resp.StatusCode)
	}
	schemeAllowed := to.Scheme == "https" || to.Scheme == from.Scheme
	if to.Hostname() != from.Hostname() || to.User != nil || !schemeAllowed {
		return fmt.Errorf("the answer is a redirect to %s: only redirects on the same host are followed", quote(to.Scheme+"://"+to.Host))
	}
	resp.Header.Set("Location", to.String())
	return nil
}

func checkRedirect(redirects int) error {
	if redirects > maxRedirects {
		return fmt.Errorf("more than %d redirects", maxRedirects)
	}
	return nil
}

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
		resp = nil
		err = errors.New("it requires a user and a password (HTTP 407)")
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
	if op, ok := errors.AsType[*net.OpError](v.err); ok && op.Op == "proxyconnect" {
		return v.proxy + " does not answer: " + why
	}
	return "through " + v.proxy + ": " + why
}
