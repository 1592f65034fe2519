// Package etcdapi reads the state of live etcd clusters and changes their membership.
// It uses client/v3, client/v2 for etcd 2.3, and plain HTTP on the peer port.
//
// No answer is trusted before it shows the cluster ID. Bodies and the number of
// addresses are bounded. Redirects and proxies are not followed.
package etcdapi

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sttts/elastic-etcd/certfile"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	defaultProbeTimeout = 2 * time.Second
	defaultClientPort   = 2379 // etcd's default
	defaultPeerPort     = 2380 // etcd's default
	// changeTimeout bounds one membership change. etcd itself gives up on a proposal
	// after about 7 s.
	changeTimeout = 5 * time.Second
	// windowOfChange is how long a renewed intent is relied on. A change that begins at
	// its end is over before other hosts may consider the intent idle.
	windowOfChange = joiner.ChangeTime - changeTimeout
	// windowOfRemoval is how old the evidence against a member may be when it is removed. It
	// may have come back since.
	windowOfRemoval = 7 * time.Second
)

// This does not compile if joiner.ChangeTime leaves less than the window of a removal.
const _ = uint64(windowOfChange - windowOfRemoval)

// Config says which servers to ask and how.
type Config struct {
	// Endpoints are client URLs that the operator gave. The default scheme is https if
	// client TLS files are given, else http.
	Endpoints []string
	// ClientPort is the port to try if the client URL of a member is not known. Default
	// 2379.
	ClientPort int
	// Client are the TLS files for client ports, Peer those for peer ports. A zero Peer
	// means the same files as Client.
	Client, Peer TLSFiles
	// ClientTLS and PeerTLS, if set, are used instead of reading Client and Peer, for certificates
	// that are signed in memory. The files must be named all the same: they appear in messages.
	ClientTLS, PeerTLS *tls.Config
	// CipherSuites are offered besides Go's defaults, for members that accept only these.
	CipherSuites []uint16
	// PeerAutoTLS reports that the members have --peer-auto-tls. Peer is then not used.
	PeerAutoTLS bool
	// As are the credentials for clusters with auth on.
	As Credentials
	// Own are this host's own peer URLs. They are asked too, in order to detect an etcd
	// that runs there with another data dir.
	Own []string
	// Thorough makes Look complete, for commands that show the state. Look then waits
	// for every address and every log. Without it, Look ends when the missing answers
	// cannot affect a decision.
	//
	// Thorough also accepts any etcd at this host's own client port, and asks the usual
	// peer ports on the hosts of Endpoints.
	Thorough bool
	// ProbeTimeout bounds the answer of each address. Default 2s.
	ProbeTimeout time.Duration
	// Records says which records of silence count. By default none does.
	Records Records
	// SizeKeys verify the size that elastic-etcd resize has set, by the ID of their secret. Without
	// them it is not read.
	SizeKeys map[string][]byte
}

// API asks etcd servers. It remembers the members that it found, and collects evidence
// on each of them over time. Its methods may be called concurrently.
type API struct {
	own          []string
	endpoints    []endpoint
	clientPort   int
	peerPort     int    // the default peer port to try
	clientScheme string // default scheme of client URLs
	thorough     bool
	probeTimeout time.Duration
	verified     map[port]bool // ports for which the operator gave a CA
	secured      map[port]bool // ports on which plain http is not asked
	plain        atomic.Bool   // it is asked all the same: see Where.Plain
	client, peer *http.Client
	dates        map[port]*certfile.Dates // of this host's certificates, nil for none
	conns        conns
	resolved     *dialed // the IP address of each dialed host name
	as           Credentials
	records      Records
	sizeKeys     map[string][]byte
	auth         atomic.Pointer[authState]
	wall         func() time.Time // the wall clock, which also advances while the machine is suspended

	life   context.Context // ends with the API
	end    context.CancelFunc
	beyond sync.WaitGroup // requests that outlive their Look

	mu      sync.Mutex // protects the fields below
	silent  silences
	commits map[joiner.ID]commits
	leases  map[joiner.ID]int64 // of the last intent in each cluster
	ledgers map[joiner.ID]*joiner.Ledger
	known   map[joiner.ID][]endpoint
	named   map[joiner.ID]bool
	// believed has the last believed list of each cluster.
	believed map[joiner.ID]belief
	trusted  map[endpoint]bool      // client ports that may get the password
	ownPorts []endpoint             // client ports of this host's own etcd
	ownRuns  bool                   // whether that etcd runs
	met      map[endpoint]joiner.ID // the member found at each client port by the last Look
	grpc     map[endpoint]bool      // whether it is an etcd 3
	leaders  map[endpoint]bool      // whether it is the leader
	closed   map[endpoint]bool      // endpoints that refused the connection in the last Look
	slow     map[endpoint]bool      // endpoints that took half of the probe timeout or more
	removed  map[endpoint]time.Time // when the member at this client port was removed
	// forbidden has the reason why an intent could not be written to a cluster.
	forbidden map[joiner.ID]forbidden
	// admitted are the clusters whose membership our user may change.
	admitted map[joiner.ID]bool
}

// New creates an API. It reads the TLS files and checks the endpoints. Errors name the
// file or the endpoint. New opens no connection.
func New(cfg Config) (*API, error) {
	clientTLS, clientDates, err := cfg.Client.loadUnless(cfg.ClientTLS)
	if err != nil {
		return nil, fmt.Errorf("TLS to client ports: %w", err)
	}
	peerTLS, peerDates, err := cfg.peerFiles().loadUnless(cfg.PeerTLS)
	if err != nil {
		return nil, fmt.Errorf("TLS to peer ports: %w", err)
	}
	if len(cfg.CipherSuites) > 0 {
		suites := withDefaultSuites(cfg.CipherSuites)
		clientTLS.CipherSuites, peerTLS.CipherSuites = suites, suites
	}
	resolved := &dialed{open: dialShortLived, at: map[string]string{}, asked: map[string]time.Time{}}
	a := &API{
		own:          cfg.Own,
		clientPort:   cfg.ClientPort,
		peerPort:     defaultPeerPort,
		clientScheme: "http",
		thorough:     cfg.Thorough,
		probeTimeout: cfg.ProbeTimeout,
		client:       newHTTPClient(clientTLS, clientPort, resolved),
		peer:         newHTTPClient(peerTLS, peerPort, resolved),
		resolved:     resolved,
		as:           cfg.As,
		records:      cfg.Records,
		sizeKeys:     cfg.SizeKeys,
		wall:         func() time.Time { return time.Now().Round(0) },
		admitted:     map[joiner.ID]bool{},
		ledgers:      map[joiner.ID]*joiner.Ledger{},
		known:        map[joiner.ID][]endpoint{},
		named:        map[joiner.ID]bool{},
		believed:     map[joiner.ID]belief{},
		dates:        map[port]*certfile.Dates{clientPort: clientDates, peerPort: peerDates},
		verified:     map[port]bool{clientPort: cfg.Client.CA != "", peerPort: cfg.peerFiles().CA != ""},
		secured:      map[port]bool{clientPort: cfg.Client != TLSFiles{}, peerPort: cfg.peerFiles() != TLSFiles{} || https(cfg.Own)},
		removed:      map[endpoint]time.Time{},
		trusted:      map[endpoint]bool{},
		forbidden:    map[joiner.ID]forbidden{},
		silent:       silences{why: map[endpoint]error{}},
		commits:      map[joiner.ID]commits{},
		leases:       map[joiner.ID]int64{},
	}
	a.life, a.end = context.WithCancel(context.Background())
	a.conns = conns{tls: clientTLS, as: cfg.As, certified: commonNameOf(clientTLS), checkPasswordAllowed: a.checkPasswordAllowed, resolved: resolved, open: map[string]connection{}}
	if cfg.takesAutoTLSPeers() {
		acceptAutoTLS(a.peer.Transport.(*http.Transport))
	}
	a.defaults(cfg)
	if err := a.addEndpoints(cfg.Endpoints); err != nil {
		return nil, err
	}
	return a, nil
}

// loadUnless reads the files unless there is a configuration already.
func (f TLSFiles) loadUnless(given *tls.Config) (*tls.Config, *certfile.Dates, error) {
	if given != nil {
		return given.Clone(), nil, nil
	}
	return f.load()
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

func (a *API) defaults(cfg Config) {
	if cfg.ProbeTimeout <= 0 {
		a.probeTimeout = defaultProbeTimeout
	}
	if cfg.ClientPort == 0 {
		a.clientPort = defaultClientPort
	}
	if cfg.Client != (TLSFiles{}) {
		a.clientScheme = "https"
	}
}

func (a *API) addEndpoints(raw []string) error {
	for _, s := range raw {
		c, err := parseClientURL(s, a.clientScheme)
		if err != nil {
			return err
		}
		a.endpoints = append(a.endpoints, c)
	}
	return nil
}

// Close closes all connections. The API cannot be used afterwards.
func (a *API) Close() {
	a.end()
	a.beyond.Wait()
	a.client.CloseIdleConnections()
	a.peer.CloseIdleConnections()
	a.conns.close()
}
