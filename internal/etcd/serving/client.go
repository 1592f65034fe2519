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

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconn"
)

// Prober sends one request to an API at a URL. It returns nil if etcd has answered it.
type Prober interface {
	Probe(ctx context.Context, api API, url string) error
}

// Client is the Prober of real members. It makes a new connection for each request, as a client does that
// has just started. Its requests are serializable reads, so they need no quorum and write nothing to the
// log. It never logs in: if etcd demands a user, the request has come all the way.
type Client struct {
	// Identities are tried in order at an https URL. There must be at least one.
	Identities []*tls.Config
}

const (
	// plainHTTP is no API of a member. It shows whether a port speaks HTTP at all.
	plainHTTP API = "http"

	requestTimeout = 3 * time.Second
	maxAnswer      = 64 << 10 // bytes
	// fromEtcd begins each error of etcd's server, and none of the gateway or of a proxy.
	fromEtcd = "etcdserver: "
)

var (
	// With auth on, etcd rejects such a certificate before the gateway gets the request.
	errCommonName = errors.New("it rejects a client certificate that has a common name")
	errNoV2Keys   = errors.New("it has no keys")
	errTimeout    = fmt.Errorf("no answer within %s", requestTimeout)
)

// Probe implements Prober.
func (c Client) Probe(ctx context.Context, api API, url string) (failure error) {
	ctx, cancel := context.WithTimeoutCause(ctx, requestTimeout, errTimeout)
	defer cancel()
	ask := map[API]func(context.Context, string, *tls.Config) error{GRPC: askGRPC, Gateway: askGateway, V2: askV2, plainHTTP: askVersion}[api]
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

// connect does not use the fallback of a etcdconn.Dialer for the own member, which would hide that etcd has
// stopped listening at an address.
func connect(ctx context.Context, address string) (net.Conn, error) {
	return etcdconn.Dialer{}.Dial(ctx, address)
}

func askGRPC(ctx context.Context, url string, identity *tls.Config) error {
	config := etcdconn.Config(url, identity, connect, maxAnswer)
	config.MaxUnaryRetries = 1 // the number of attempts
	client, err := clientv3.New(config)
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = pb.NewKVClient(client.ActiveConnection()).Range(ctx, &pb.RangeRequest{Key: []byte("_"), Serializable: true, CountOnly: true})
	if err == nil || strings.HasPrefix(rpctypes.ErrorDesc(err), fromEtcd) {
		return nil
	}
	return errors.New(rpctypes.ErrorDesc(err))
}

func askGateway(ctx context.Context, url string, identity *tls.Config) error {
	a, err := send(ctx, identity, http.MethodPost, url+"/v3/kv/range", `{"key":"Xw==","serializable":true,"count_only":true}`)
	switch {
	case err != nil:
		return err
	case a.status == http.StatusOK, strings.HasPrefix(a.message(), fromEtcd):
		return nil
	case strings.HasPrefix(a.body, "CommonName of client"):
		return errCommonName
	case a.status == http.StatusNotFound:
		return errors.New("404 Not Found, so enable-grpc-gateway is off")
	}
	return a
}

// askV2 must not ask for a quorum: that read would go through the log, and crash each etcd 3.6.
func askV2(ctx context.Context, url string, identity *tls.Config) error {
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

func askVersion(ctx context.Context, url string, identity *tls.Config) error {
	a, err := send(ctx, identity, http.MethodGet, url+"/version", "")
	if err == nil && a.status != http.StatusOK {
		return a
	}
	return err
}

// answer is an HTTP response. It is also the error for one that is not wanted.
type answer struct {
	status int
	body   string
}

// message returns the text of an error of the gateway, or "".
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
		TLSClientConfig: identity, DisableKeepAlives: true, MaxResponseHeaderBytes: maxAnswer,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) { return connect(ctx, address) },
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return answer{}, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	return answer{response.StatusCode, string(text)}, err
}
