package etcdapi

import (
	"context"
	"crypto/tls"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

const (
	defaultProbeTimeout = 2 * time.Second
	defaultClientPort   = 2379 // etcd's default
	defaultPeerPort     = 2380 // etcd's default
	// changeTimeout bounds one membership change. etcd itself gives up on a proposal
	// after about 7 s.
	changeTimeout = 5 * time.Second
	// changeWindow is how long this host relies on the membership lock after renewing it. A change that
	// begins at the end of this window still finishes before other hosts may consider the lock abandoned.
	changeWindow = joiner.ChangeTime - changeTimeout
	// removalWindow is the maximum age of the evidence that a member is dead, at the time when it is removed.
	// With older evidence, the member might have come back in the meantime.
	removalWindow = 7 * time.Second
)

// This line fails to compile if joiner.ChangeTime makes changeWindow shorter than removalWindow.
const _ = uint64(changeWindow - removalWindow)

// Config says which servers to ask and how.
type Config struct {
	// Endpoints are client URLs that the operator gave. The default scheme is https if
	// client TLS files are given, else http.
	Endpoints []string
	// ClientPort is the port to try if the client URL of a member is not known. Default
	// 2379.
	ClientPort int
	// Client has the TLS files for client ports, and Peer has the files for peer ports. If Peer is zero,
	// Client is used for both.
	Client, Peer TLSFiles
	// ClientTLS and PeerTLS, if set, are used instead of reading the files in Client and Peer. They are meant
	// for certificates that are signed in memory. The file names must still be set, because they appear in
	// messages.
	ClientTLS, PeerTLS *tls.Config
	// CipherSuites are offered in addition to Go's defaults, for members that accept only these suites.
	CipherSuites []uint16
	// PeerAutoTLS reports that the members have --peer-auto-tls. Peer is then not used.
	PeerAutoTLS bool
	// The field As is the user that this host logs in as, if a cluster has authentication enabled.
	As Credentials
	// The field Own holds this host's own peer URLs. A Look asks them too, to detect an etcd that runs on
	// this host with a different data directory.
	Own []string
	// Thorough makes Look collect everything, for commands that display the state. Look then waits for
	// every address to answer and for every member to catch up. Without Thorough, Look returns as soon as
	// the missing answers cannot change whether this host bootstraps, joins, resumes or waits.
	//
	// A thorough Look also accepts any etcd at this host's own client port, and asks the default peer port on the
	// hosts of Endpoints. It makes one exception to waiting: if this host's member runs and has a quorum, only the
	// first Look waits for an address that does not answer and is on the host of no member (see
	// waitRules.isFormerHost).
	Thorough bool
	// ProbeTimeout is how long to wait for the answer of each address. Default 2s. A login may add 10s.
	ProbeTimeout time.Duration
	// Records says which down-since records are trusted. By default, none is.
	Records Records
	// SizeKeys verify the signature of the cluster size that "elastic-etcd resize" has stored. Each key is
	// derived from a cluster secret, and is indexed by the ID of that secret. Without keys, the size is not
	// read.
	SizeKeys map[string][]byte
}

// API queries etcd servers. It remembers the members that it has found, and tracks across Looks how long
// each has been unreachable or stalled. Its methods may be called concurrently.
type API struct {
	thorough   bool
	addrs      *addressRules
	cache      *cache
	password   *passwordGuard
	conns      *conns
	prober     *prober
	router     *router
	changer    *changer
	locks      *lockStore
	downSince  *downSinceStore
	metrics    *metricsReader
	authorizer *authorizer
	hasher     *hasher
}

// New creates an API. It reads the TLS files and checks the endpoints. Errors name the
// file or the endpoint. New opens no connection.
func New(cfg Config) (*API, error) {
	a := &API{thorough: cfg.Thorough, addrs: newAddressRules(cfg), cache: newCache()}
	a.password = &passwordGuard{addrs: a.addrs, mayGetPassword: map[endpoint]bool{}}
	var err error
	if a.conns, err = newConns(cfg, a.password); err != nil {
		return nil, err
	}

	if err := a.addrs.addEndpoints(cfg.Endpoints); err != nil {
		return nil, err
	}

	a.prober = &prober{addrs: a.addrs, cache: a.cache, conns: a.conns}
	a.prober.lifetime, a.prober.cancel = context.WithCancel(context.Background())
	a.router = &router{addrs: a.addrs, cache: a.cache, conns: a.conns, prober: a.prober}
	a.changer = &changer{cache: a.cache, conns: a.conns, router: a.router}
	a.locks = &lockStore{cache: a.cache, conns: a.conns, router: a.router, sizeKeys: cfg.SizeKeys}
	a.metrics = &metricsReader{addrs: a.addrs, conns: a.conns}
	a.downSince = &downSinceStore{conns: a.conns, metrics: a.metrics, records: cfg.Records}
	a.authorizer = &authorizer{cache: a.cache, conns: a.conns}
	a.hasher = &hasher{router: a.router, moveLeader: a.MoveLeader}
	return a, nil
}

func (cfg Config) peerFiles() TLSFiles {
	switch {
	case cfg.PeerAutoTLS:
		return TLSFiles{}
	case cfg.Peer != TLSFiles{}:
		return cfg.Peer
	}
	return cfg.Client
}

// Close closes all connections. The API cannot be used afterwards.
func (a *API) Close() {
	a.prober.cancel()
	a.prober.background.Wait()
	a.CloseIdleConnections()
	a.conns.grpc.close()
}

// CloseIdleConnections closes the HTTP connections that are not in use. Call it before a member stops: net/http keeps an
// idle HTTP/2 connection open after the server's GOAWAY, and etcd waits a second for it. gRPC closes its own.
func (a *API) CloseIdleConnections() {
	a.conns.client.CloseIdleConnections()
	a.conns.peer.CloseIdleConnections()
}
