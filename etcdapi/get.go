package etcdapi

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

const (
	maxBody       = 1 << 20 // bytes
	maxHeader     = 64 << 10
	idleTimeout   = 30 * time.Second
	clusterHeader = "X-Etcd-Cluster-Id"
)

// newHTTPClient returns a client that uses no proxy and follows no redirects. Only
// client ports use HTTP/2. A peer port would treat HTTP/2 as gRPC. A client port that
// speaks only gRPC requires HTTP/2 over TLS.
func newHTTPClient(config *tls.Config, p port, d *dialed) *http.Client {
	return &http.Client{
		Transport: &http.Transport{
			DialContext:            d.dialSilent,
			TLSClientConfig:        config.Clone(), // the transport modifies it
			ForceAttemptHTTP2:      p == clientPort,
			DisableCompression:     true,
			IdleConnTimeout:        idleTimeout,
			MaxIdleConnsPerHost:    2,
			MaxResponseHeaderBytes: maxHeader,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// reply is a complete HTTP response with status 200.
type reply struct {
	header  http.Header
	body    []byte
	ends    time.Time // of the certificate of the server, see certificateEnds
	autoTLS bool      // that certificate is one of --auto-tls or --peer-auto-tls
}

// statusError is a complete HTTP response with another status.
type statusError struct {
	status string
	code   int
}

func (e statusError) Error() string { return e.status }

// hangUpPause is the time after which a crashed server refuses connections.
const hangUpPause = 200 * time.Millisecond

// get fetches a URL. Errors name it.
func get(ctx context.Context, c *http.Client, url string) (reply, error) {
	r, err := roundTrip(ctx, c, url)
	if h := (hangUp{}); errors.As(err, &h) && sleep.For(ctx, hangUpPause) {
		r, err = roundTrip(ctx, c, url) // a crashed server refuses the connection now, one that rejects the certificate closes it again
	}
	if err != nil {
		return reply{}, fmt.Errorf("GET %s: %w", url, err)
	}
	return r, nil
}

func roundTrip(ctx context.Context, c *http.Client, url string) (reply, error) {
	var h handshake
	req, err := http.NewRequestWithContext(h.watch(ctx), http.MethodGet, url, nil)
	if err != nil {
		return reply{}, err
	}
	res, err := c.Do(req)
	if err != nil {
		return reply{}, h.explain(ctx, err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, maxBody+1))
	switch {
	case err != nil:
		return reply{}, h.explain(ctx, err)
	case len(body) > maxBody:
		return reply{}, fmt.Errorf("the response body is longer than %d bytes", maxBody)
	case res.StatusCode != http.StatusOK:
		return reply{}, statusFailure(res, body)
	}
	return reply{res.Header, body, certificateEnds(res.TLS), showsAutoTLS(res.TLS)}, nil
}

// statusFailure detects a Go server that expects TLS on this port.
func statusFailure(res *http.Response, body []byte) error {
	err := statusError{res.Status, res.StatusCode}
	if res.TLS == nil && res.StatusCode == http.StatusBadRequest && string(body) == "Client sent an HTTP request to an HTTPS server.\n" {
		return tlsError{errors.New("the port speaks https, the URL says http")}
	}
	return err
}
