package serving

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
)

// Prober sends one request to an API at a URL. It returns nil if etcd has answered it.
type Prober interface {
	Probe(ctx context.Context, api API, url string) error
}

// Client is the Prober for real members. It opens a new connection for each request, like a client that has just
// started. Its requests are serializable reads, so they need no quorum, and add nothing to the raft log. It never
// logs in, because an error from etcd already proves that the request has reached it. A v3 read names no key, so that etcd
// rejects it before it checks permissions. That check logs a stack trace if a certificate's common name is no user.
type Client struct {
	// Identities are the client certificates that are tried, in order, at an https URL. There must be at least one.
	Identities []*tls.Config
}

const (
	// plainHTTP is not one of etcd's APIs. Probing it shows whether a port speaks HTTP at all.
	plainHTTP API = "http"
	// metricsPage shows whether it is etcd that listens at a port for metrics.
	metricsPage API = "metrics"

	requestTimeout = 3 * time.Second
	maxAnswer      = 64 << 10 // bytes
	// fromEtcd is the prefix of every error from the etcd server. Errors from the gateway or a proxy do not have it.
	fromEtcd = "etcdserver: "
)

var (
	// If authentication is enabled, etcd rejects a client certificate with a common name before the request reaches
	// the gateway.
	errCommonName = errors.New("it rejects a client certificate that has a common name")
	errNoV2Keys   = errors.New("it has no keys")
	errNoGateway  = errors.New("404 Not Found, so enable-grpc-gateway is off")
	errTimeout    = fmt.Errorf("no answer within %s", requestTimeout)
)

// Probe implements Prober.
func (c Client) Probe(ctx context.Context, api API, url string) (failure error) {
	ctx, cancel := context.WithTimeoutCause(ctx, requestTimeout, errTimeout)
	defer cancel()
	ask := map[API]func(context.Context, string, *tls.Config) error{
		GRPC: probeGRPC, Gateway: probeGateway, V2: probeV2, plainHTTP: probeVersion, metricsPage: probeMetrics,
	}[api]
	for _, identity := range c.Identities {
		err := ask(ctx, url, identity)
		if err == nil || errors.Is(err, errNoV2Keys) {
			return err
		}
		if failure == nil || errors.Is(err, errCommonName) {
			failure = cmp.Or(context.Cause(ctx), err)
		}
	}

	return failure
}

// connect dials exactly this address. It does not use the fallback that an etcdconn.Dialer has for this host's
// member, because that would hide that etcd has stopped listening at the address.
func connect(ctx context.Context, address string) (net.Conn, error) {
	return etcdconn.Dialer{}.Dial(ctx, address)
}

func probeGRPC(ctx context.Context, url string, identity *tls.Config) error {
	config := etcdconn.Config(url, identity, connect, maxAnswer)
	config.MaxUnaryRetries = 1 // the number of attempts
	client, err := clientv3.New(config)
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = pb.NewKVClient(client.ActiveConnection()).Range(ctx, &pb.RangeRequest{Serializable: true})
	if err == nil || strings.HasPrefix(rpctypes.ErrorDesc(err), fromEtcd) {
		return nil
	}
	return errors.New(rpctypes.ErrorDesc(err))
}

func probeGateway(ctx context.Context, url string, identity *tls.Config) error {
	a, err := send(ctx, identity, http.MethodPost, url+"/v3/kv/range", `{"serializable":true}`)
	switch {
	case err != nil:
		return err
	case a.status == http.StatusOK, strings.HasPrefix(a.message(), fromEtcd):
		return nil
	case strings.HasPrefix(a.body, "CommonName of client"):
		return errCommonName
	case a.status == http.StatusNotFound:
		return errNoGateway
	}
	return a
}

// probeV2 must not ask for a quorum read. Such a read would be written to the raft log, and would crash every etcd
// 3.6 that applies it.
func probeV2(ctx context.Context, url string, identity *tls.Config) error {
	a, err := send(ctx, identity, http.MethodGet, url+"/v2/keys/", "")
	switch {
	case err != nil:
		return err
	case a.status == http.StatusOK && !strings.Contains(a.body, `"nodes"`):
		return errNoV2Keys
	case a.status == http.StatusOK, a.status == http.StatusUnauthorized:
		return nil
	}
	return a
}

func probeVersion(ctx context.Context, url string, identity *tls.Config) error {
	a, err := send(ctx, identity, http.MethodGet, url+"/version", "")
	if err == nil && a.status != http.StatusOK {
		return a
	}
	return err
}

func probeMetrics(ctx context.Context, url string, identity *tls.Config) error {
	a, err := send(ctx, identity, http.MethodGet, url+"/metrics", "")
	if err == nil && !strings.Contains(a.body, "\netcd_") {
		return a
	}
	return err
}

// answer is an HTTP response. It also serves as the error for an unexpected response.
type answer struct {
	status int
	body   string
}

// message returns the text of a gateway error, or "".
func (a answer) message() string {
	var fields struct{ Message, Error string }
	_ = json.Unmarshal([]byte(a.body), &fields) // other bodies have no message
	return cmp.Or(fields.Message, fields.Error)
}

func (a answer) Error() string {
	return strings.TrimSuffix(fmt.Sprintf("%d %s: %.200s", a.status, http.StatusText(a.status), a.message()), ": ")
}

// send speaks HTTP/1.1, as Patroni does. It follows no redirect, and uses no proxy.
func send(ctx context.Context, identity *tls.Config, method, url, body string) (answer, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return answer{}, err
	}

	transport := &http.Transport{
		TLSClientConfig:        identity,
		DisableKeepAlives:      true,
		MaxResponseHeaderBytes: maxAnswer,
		DialContext:            func(ctx context.Context, _, address string) (net.Conn, error) { return connect(ctx, address) },
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return answer{}, err
	}
	defer response.Body.Close()

	text, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	return answer{response.StatusCode, string(text)}, err
}
