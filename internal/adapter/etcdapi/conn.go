package etcdapi

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"iter"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/certfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// conns has the connections to all servers, by HTTP and by gRPC. It does not choose a server, see router.
type conns struct {
	client, peer *http.Client
	grpc         *grpcPool
	resolved     *dialedIPs
	dates        map[port]*certfile.Dates // the validity of this host's certificates; nil if there is no certificate
	credentials  Credentials
	password     *passwordGuard
	probeTimeout time.Duration
	slowTimeout  atomic.Int64 // see Where.SlowTimeout
	slowLogins   atomic.Int64 // grows whenever logins have prolonged a request considerably
}

func newConns(cfg Config, password *passwordGuard) (*conns, error) {
	clientTLS, clientDates, err := cfg.Client.cloneOrLoad(cfg.ClientTLS)
	if err != nil {
		return nil, fmt.Errorf("TLS to client ports: %w", err)
	}

	peerTLS, peerDates, err := cfg.peerFiles().cloneOrLoad(cfg.PeerTLS)
	if err != nil {
		return nil, fmt.Errorf("TLS to peer ports: %w", err)
	}

	if len(cfg.CipherSuites) > 0 {
		suites := withDefaultSuites(cfg.CipherSuites)
		clientTLS.CipherSuites, peerTLS.CipherSuites = suites, suites
	}

	resolved := &dialedIPs{open: dialShortLived, ipOf: map[string]string{}, lastAsked: map[string]time.Time{}}
	c := &conns{
		client:       newHTTPClient(clientTLS, clientPort, resolved),
		peer:         newHTTPClient(peerTLS, peerPort, resolved),
		resolved:     resolved,
		dates:        map[port]*certfile.Dates{clientPort: clientDates, peerPort: peerDates},
		credentials:  cfg.As,
		password:     password,
		probeTimeout: cmp.Or(max(cfg.ProbeTimeout, 0), defaultProbeTimeout),
	}
	c.grpc = &grpcPool{
		tls:                  clientTLS,
		as:                   cfg.As,
		certificateUser:      trackCommonName(clientTLS),
		checkPasswordAllowed: password.check,
		resolved:             resolved,
		open:                 map[string]connection{},
	}
	if cfg.acceptsAutoTLSPeers() {
		acceptAutoTLS(c.peer.Transport.(*http.Transport))
	}

	return c, nil
}

// timeout returns how long to wait for the answer of a server.
func (c *conns) timeout() time.Duration {
	return max(c.probeTimeout, time.Duration(c.slowTimeout.Load()))
}

func (c *conns) withFixedProbeTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, c.timeout(), c.errProbeTimeout())
}

func (c *conns) errProbeTimeout() error {
	return fmt.Errorf("no complete answer within %s", c.timeout())
}

func withTimeout(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, limit, fmt.Errorf("no answer within %s", limit))
}

// cause replaces the error of a canceled request by the cause of the cancellation, such as a descriptive
// timeout.
func cause(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// memberClient changes the membership through one server, by the v2 or the v3 API.
type memberClient interface {
	lockClient
	add(ctx context.Context, peerURLs []string, learner bool) error
	remove(ctx context.Context, id joiner.ID) error
	update(ctx context.Context, id joiner.ID, peerURLs []string) error
	promote(ctx context.Context, id joiner.ID) error
	moveLeader(ctx context.Context, to joiner.ID) error
}

func (c *conns) memberClient(at answer) (memberClient, error) {
	if at.api == "v2" {
		return c.v2Client(at.url)
	}
	return c.grpc.get(at.url)
}

func (c *conns) withMemberClient(ctx context.Context, at answer, do func(context.Context, memberClient) error) error {
	ctx, cancel := withTimeout(ctx, changeTimeout)
	defer cancel()
	server, err := c.memberClient(at)
	if err != nil {
		return err
	}
	return do(ctx, server)
}

func (c *conns) dial(ctx context.Context, to endpoint) (net.Conn, error) {
	ctx, cancel := c.withFixedProbeTimeout(ctx)
	defer cancel()
	u, err := url.Parse(to.url)
	if err != nil {
		return nil, err
	}
	return c.resolved.dial(ctx, u.Host)
}

// dialOnce returns nil if a port accepts connections.
func (c *conns) dialOnce(ctx context.Context, to endpoint) error {
	conn, err := c.dial(ctx, to)
	if err == nil {
		conn.Close()
	}
	return err
}

// isLocalAddress reports whether an address belongs to this host, which may have several. A connection to a
// local address has the same IP address at both ends.
func (c *conns) isLocalAddress(ctx context.Context, at endpoint) bool {
	conn, err := c.dial(ctx, at)
	if err != nil {
		return false
	}
	defer conn.Close()
	from, _, _ := net.SplitHostPort(conn.LocalAddr().String())
	to, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	return from == to
}

// roots returns the CAs with which this host verifies a kind of port, or nil for those of the system.
func (c *conns) roots(p port) *x509.CertPool {
	client := c.client
	if p == peerPort {
		client = c.peer
	}
	if t, is := client.Transport.(*http.Transport); is && t.TLSClientConfig != nil {
		return t.TLSClientConfig.RootCAs
	}
	return nil
}

// askAll calls ask for all questions in parallel, and yields the answers as they arrive. If the caller
// leaves the loop early, it cancels the remaining calls and waits for them.
func askAll[Q, A any](ctx context.Context, questions []Q, ask func(context.Context, Q) A) iter.Seq[A] {
	return func(yield func(A) bool) {
		ctx, cancel := context.WithCancel(ctx)
		answers := make(chan A, len(questions))
		var tasks sync.WaitGroup
		defer tasks.Wait()
		defer cancel()
		for _, q := range questions {
			tasks.Go(func() { answers <- ask(ctx, q) })
		}

		for range questions {
			if !yield(<-answers) {
				return
			}
		}
	}
}

// async starts f in a goroutine, and returns a function that waits for its result.
func async[T any](f func() T) func() T {
	result := make(chan T, 1)
	go func() { result <- f() }()
	return func() T { return <-result }
}

// joinErrors combines several errors on one line. It keeps only their texts, so errors.Is, errors.As and IsDenied
// do not recognize the causes in the result.
func joinErrors(errs []error) error {
	texts := make([]string, len(errs))
	for i, err := range errs {
		texts[i] = err.Error()
	}
	return errors.New(strings.Join(texts, "; "))
}
