package etcdapi

import (
	"context"
	"crypto/tls"
	"errors"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/joiner"
)

// grpcPool has one gRPC connection for each client URL. A broken connection is dropped instead of reused,
// because gRPC backs off for longer after each failed attempt to reconnect.
type grpcPool struct {
	tls                  *tls.Config
	as                   Credentials
	certificateUser      *commonName
	resolved             *dialedIPs
	checkPasswordAllowed func(url string) error // returns an error if the password must not be sent to this server

	mu     sync.Mutex // protects the fields below
	open   map[string]connection
	closed bool
}

type connection struct {
	client *clientv3.Client
	calls  *authConn
}

// v3Client sends each request once to one server. It fails immediately if the port is
// closed, and does not retry.
type v3Client struct {
	clientv3.Cluster
	clientv3.Maintenance
	keys      pb.KVClient
	leases    pb.LeaseClient
	auth      pb.AuthClient
	snapshots pb.MaintenanceClient
}

func (p *grpcPool) get(url string) (v3Client, error) {
	known, err := p.connection(url)
	if err != nil {
		return v3Client{}, err
	}

	conn := known.calls
	// Do not use the client's default call options: they wait for a server to become
	// available.
	return v3Client{
		Cluster:     clientv3.NewClusterFromClusterClient(pb.NewClusterClient(conn), nil),
		Maintenance: clientv3.NewMaintenanceFromMaintenanceClient(pb.NewMaintenanceClient(conn), nil),
		keys:        pb.NewKVClient(conn),
		leases:      pb.NewLeaseClient(conn),
		auth:        pb.NewAuthClient(conn),
		snapshots:   pb.NewMaintenanceClient(conn),
	}, nil
}

// connection returns the connection to a URL, and creates it if necessary. It does not block.
func (p *grpcPool) connection(url string) (connection, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return connection{}, errors.New("the API is closed")
	}

	if known, there := p.open[url]; there {
		return known, nil
	}

	config := etcdconn.Config(url, p.tls, p.resolved.dial, maxBody)
	config.MaxUnaryRetries = 1 // the number of attempts, despite its name
	client, err := clientv3.New(config)
	if err != nil {
		return connection{}, err
	}

	known := connection{client, newAuthConn(client.ActiveConnection(), p.as, func() error { return p.checkPasswordAllowed(url) })}
	known.calls.certificateUser = p.certificateUser
	p.open[url] = known
	return known, nil
}

// connect starts to connect in the background. A failure is reported by the first request.
func (p *grpcPool) connect(url string) {
	if known, err := p.connection(url); err == nil {
		known.client.ActiveConnection().Connect()
	}
}

func (p *grpcPool) drop(url string) {
	if known, there := p.detach(url); there {
		known.client.Close()
	}
}

// closeAllExcept drops all connections except those to these URLs. The dropped connections may lead to
// servers whose address came only from an untrusted source.
func (p *grpcPool) closeAllExcept(urls map[string]bool) {
	p.mu.Lock()
	var unused []connection
	for url, known := range p.open {
		if !urls[url] {
			unused = append(unused, known)
			delete(p.open, url)
		}
	}
	p.mu.Unlock()
	for _, known := range unused {
		known.client.Close()
	}
}

func (p *grpcPool) close() {
	p.mu.Lock()
	open := p.open
	p.open = nil
	p.closed = true
	p.mu.Unlock()
	for _, known := range open {
		known.client.Close()
	}
}

// dropIfBroken drops a connection after an error. The connection is kept if the caller canceled the
// request, or if the server answers but denies access.
func (p *grpcPool) dropIfBroken(url string, err error) {
	if !errors.Is(err, context.Canceled) && denialReason(err) == "" {
		p.drop(url)
	}
}

// detach removes a connection from the pool and hands it to the caller, who must close it. This protects a
// long call: a poll drops the pooled connections to a member that does not answer, which would abort the
// call.
func (p *grpcPool) detach(url string) (connection, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	known, there := p.open[url]
	delete(p.open, url)
	return known, there
}

func (c v3Client) add(ctx context.Context, peerURLs []string, learner bool) error {
	var err error
	if learner {
		_, err = c.MemberAddAsLearner(ctx, peerURLs)
	} else {
		_, err = c.MemberAdd(ctx, peerURLs)
	}
	return cause(ctx, err)
}

func (c v3Client) promote(ctx context.Context, id joiner.ID) error {
	_, err := c.MemberPromote(ctx, uint64(id))
	return cause(ctx, err)
}

func (c v3Client) remove(ctx context.Context, id joiner.ID) error {
	_, err := c.MemberRemove(ctx, uint64(id))
	return cause(ctx, err)
}

func (c v3Client) update(ctx context.Context, id joiner.ID, peerURLs []string) error {
	_, err := c.MemberUpdate(ctx, uint64(id), peerURLs)
	return cause(ctx, err)
}

func (c v3Client) moveLeader(ctx context.Context, to joiner.ID) error {
	_, err := c.MoveLeader(ctx, uint64(to))
	return cause(ctx, err)
}
