package host

import (
	"cmp"
	"context"
	"net"
	"slices"
	"time"

	"github.com/sirupsen/logrus"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/internal/ops/ports"
	"github.com/sttts/elastic-etcd/internal/ops/secrets"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// Host is the machine that this process runs on, with its connections to the discovery sources and the cluster. It is
// not safe for concurrent use.
type Host struct {
	settings *settings.Settings
	api      *Connections
	client   *etcdapi.API // New has opened it, so Close closes it
	options  *Options
	reporter *logging.Reporter
	disk     datadir.Reader
	etcd     etcdbin.Program // the etcd binary that would start here
	scanner  *Scanner

	logFile           string            // see PrepareForSandbox
	completedSteps    []joiner.Plan     // see CompletedSteps
	lastWarning       map[string]string // see WarnOnce
	downSinceFailedAt time.Time         // when updating a down-since timestamp last failed
	hostInfo          map[joiner.ID]hostinfo.Info

	omitsUnreached bool // see OmitUnreachedWarning
}

// Options are what a command adds to the settings of a Host.
type Options struct {
	Root string // the directory that contains /etc, or "" for /
	// Starts means that the command only decides whether etcd may start. If this host has data, the only question is
	// whether etcd may resume with it, so probes need not wait for every member.
	Starts    bool
	Hints     []discovery.Hinter // in addition to the sources in the settings
	NextStart NextStartFunc
	// LastTrial is shared by the Hosts of one process. Without it, each check makes a trial start.
	LastTrial *PassedTrial
	// Parts, if not nil, is where New stores the parts of the Host. A test replaces there what it simulates.
	Parts *Parts
}

// Parts are what a Host consists of.
type Parts struct {
	Settings settings.Settings
	Connections
	Options
}

// PassedTrial is a trial start that etcd has survived.
type PassedTrial struct {
	Inputs string // a digest
	At     time.Time
}

// NextStartFunc returns the settings with which the unit would start etcd now. On a real machine, it is
// confload.Layers.NextStart.
type NextStartFunc = func(context.Context, *etcdunit.Target) (settings.Settings, error)

// Connections are the ways in which a Host reaches the cluster. On a real machine, Client serves all requests to
// the members. Tests substitute those that they simulate.
type Connections struct {
	Sources     discovery.Several
	Client      *etcdapi.API // for all other requests, such as those of a single command
	Probes      Probes
	Locks       Locks
	Membership  Membership
	Snapshots   SnapshotSender
	PatroniKeys patroni.Store
	Store       func(cluster joiner.ID) etcdapi.Store // the keys of elastic-etcd
	Observer    Observer
	ObserveWith func(context.Context, ScanFunc) (joiner.Observation, error) // for a command with a scan of its own
	Resolver    address.Resolver
	AskClaims   func(ctx context.Context, peerURLs []string) map[string]peerport.Claim
	NewProber   func(settings.Settings) serving.Prober
	NewHost     NewFunc // see With
}

// NewFunc is the type of New.
type NewFunc = func(settings.Settings, *logging.Reporter, Options) (*Host, error)

// Probes are the requests of an observation.
type Probes interface {
	Look(ctx context.Context, where etcdapi.Where) etcdapi.Snapshot
	Survey(ctx context.Context, members []joiner.Member, where etcdapi.Where) []joiner.Sighting
	Locate(ctx context.Context, cluster joiner.ID, m joiner.Member) (url string)
	ListensAt(ctx context.Context, cluster joiner.ID, m joiner.Member, addresses []string) bool
	RangeAt(ctx context.Context, cluster, member joiner.ID, r *pb.RangeRequest) (*pb.RangeResponse, error)
	ProbePeerPorts(ctx context.Context, as etcdapi.PeerDialer, members []joiner.Member) []joiner.PeerAnswer
	WithQuotas(ctx context.Context, members []joiner.Member) []joiner.Member
	HealthSample(ctx context.Context, m joiner.Member) (etcdapi.HealthSample, error)
	V2Data(ctx context.Context, cluster joiner.ID) joiner.V2Data
}

// Locks are the requests of the steps that take and release a lock.
type Locks interface {
	Claim(ctx context.Context, cluster joiner.ID, i *joiner.Lock) error
	Release(ctx context.Context, cluster joiner.ID, i joiner.Lock) error
	Forget(ctx context.Context, cluster joiner.ID, begun joiner.Lock) error
}

// Membership has the requests of the steps that change the members or the leader.
type Membership interface {
	Add(ctx context.Context, cluster joiner.ID, peerURLs []string, learner bool, under etcdapi.Under) error
	Remove(ctx context.Context, cluster joiner.ID, m joiner.Member, under etcdapi.Under) error
	Update(ctx context.Context, cluster joiner.ID, m joiner.Member, peerURLs []string, under etcdapi.Under) error
	Promote(ctx context.Context, cluster joiner.ID, m joiner.Member, under etcdapi.Under) error
	MoveLeader(ctx context.Context, cluster joiner.ID, m joiner.Member) error
}

// SnapshotSender streams a snapshot from one of the given members.
type SnapshotSender interface {
	Snapshot(ctx context.Context, cluster joiner.ID, from []joiner.ID) (*etcdapi.Stream, error)
}

// New sets up the clients for the discovery sources and the members. It sends no request yet. The
// caller must call Close.
func New(s settings.Settings, r *logging.Reporter, o Options) (*Host, error) {
	sources, err := s.Sources.Connect()
	if err != nil {
		return nil, err
	}
	sources.Hints = slices.Concat(sources.Hints, o.Hints)

	c, err := etcdapi.New(etcdapi.Config{
		Endpoints:    s.Endpoints,
		ClientPort:   s.ClientPort,
		Client:       s.Client,
		Peer:         s.Peer,
		ClientTLS:    s.ClientTLS,
		PeerTLS:      s.PeerTLS,
		PeerAutoTLS:  s.PeerAutoTLS,
		CipherSuites: s.CipherSuites,
		As:           s.Credentials,
		Own:          s.Policy.PeerURLs,
		Thorough:     s.WaitsForAllAddresses,
		Records:      trustedRecords(s),
		SizeKeys:     s.SigningKeys(),
	})
	if err != nil {
		return nil, exit.Usagef("%w", err)
	}

	p := cmp.Or(o.Parts, new(Parts))
	h := &Host{
		settings:    &p.Settings,
		api:         &p.Connections,
		client:      c,
		options:     &p.Options,
		reporter:    r,
		etcd:        etcdbin.Program{Source: s.Etcd},
		lastWarning: map[string]string{},
	}
	h.scanner = &Scanner{host: h, settings: h.settings, api: h.api, quotas: quotas{}}
	*p = Parts{Settings: s, Options: o,
		Sources: sources, Client: c, Probes: c, Locks: c, Membership: c, Snapshots: c, PatroniKeys: c, Store: c.Store,
		Observer: h.scanner, ObserveWith: h.scanner.observeWith,
		Resolver: net.DefaultResolver, AskClaims: peerport.AskAll, NewProber: ports.NewProber, NewHost: New}

	if token := h.BucketToken(); token != nil {
		token.Keys = func() signed.Keys { return h.settings.SigningKeys() } // a secret may turn out to be dropped
	}
	return h, nil
}

// Settings returns the settings, without the secrets that have turned out to be dropped.
func (h *Host) Settings() settings.Settings { return *h.settings }

// Options returns the options with which the Host was created.
func (h *Host) Options() Options { return *h.options }

// API returns the connections to the discovery sources and the members.
func (h *Host) API() Connections { return *h.api }

// Client returns the client for the members.
func (h *Host) Client() *etcdapi.API { return h.api.Client }

// Store returns the keys of elastic-etcd in a cluster.
func (h *Host) Store(cluster joiner.ID) etcdapi.Store { return h.api.Store(cluster) }

// Reporter returns the reporter for the steps of decisions.
func (h *Host) Reporter() *logging.Reporter { return h.reporter }

// Log returns the reporter's log.
func (h *Host) Log() *logrus.Logger { return h.reporter.Log }

// Etcd returns the etcd binary that would start here.
func (h *Host) Etcd() *etcdbin.Program { return &h.etcd }

// Scanner returns the stages of an observation.
func (h *Host) Scanner() *Scanner { return h.scanner }

// CompletedSteps returns the steps of all decisions that have succeeded, in order.
func (h *Host) CompletedSteps() []joiner.Plan { return slices.Clip(h.completedSteps) }

// NextStart returns the settings with which the unit would start etcd now.
func (h *Host) NextStart(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
	return h.options.NextStart(ctx, t)
}

// PrepareForSandbox finds etcd's log file, which is not possible in a sandbox. It reports whether this host's etcd
// binary would work in one.
func (h *Host) PrepareForSandbox() (mayEnter bool) {
	h.logFile = FindLogFile(h.Settings())
	return h.etcd.WorksInSandbox()
}

// Close closes the connections and the decision history.
func (h *Host) Close() {
	h.api.Sources.Close()
	h.client.Close()
	h.reporter.History.Close()
}

// CloseIdleConnections keeps the connections of the last observation from delaying the stop of a member.
func (h *Host) CloseIdleConnections() { h.client.CloseIdleConnections() }

// Finish logs how the run ended, and returns an error with the plan's exit code, or nil on success.
func (h *Host) Finish(plan joiner.Plan) error {
	h.reporter.End(plan)
	if plan.Exit != joiner.ExitDone {
		return exit.Silently(plan.Exit)
	}
	return nil
}

// WarnOnce logs a warning, unless it is the same as the last one on its topic. An empty text resets the topic.
func (h *Host) WarnOnce(topic, text string) { h.logChanged(topic, advice.Warning{Text: text}) }

func (h *Host) logChanged(topic string, w advice.Warning) {
	if w.Text != "" && w.String() != h.lastWarning[topic] {
		logrole.Warn(h.Log(), w)
	}
	h.lastWarning[topic] = w.String()
}

// Observer reports the state of a member and its cluster, as a host with the given settings would find it. On a real
// machine, it is the host's Scanner. Package hosttest has one without a data directory, discovery sources or probes.
type Observer interface {
	Observe(ctx context.Context, s settings.Settings) (joiner.Observation, error)
}

// With returns a Host for the same machine with different settings, such as those of the next start, and with more
// hints. The caller must call Close.
func (h *Host) With(s settings.Settings, r *logging.Reporter, hints ...discovery.Hinter) (*Host, error) {
	return h.api.NewHost(s, r, Options{Root: h.options.Root, Hints: hints})
}

// Secrets returns the manager of this host's secrets. It may remove dropped secrets from its settings.
func (h *Host) Secrets() secrets.Manager {
	return secrets.Manager{Settings: h.settings, Store: h.api.Store, Reporter: h.reporter, Starting: h.options.Starts}
}

// Health returns the health history of this host's member.
func (h *Host) Health() HealthHistory {
	return HealthHistory{Settings: h.settings, LogFile: h.logFile, Store: h.Store, HealthSample: h.api.Client.HealthSample, Log: h.Log()}
}

// Serving returns a serving.Guard for this host's member.
func (h *Host) Serving(s joiner.Status) serving.Guard {
	if s.Self == 0 || s.Cluster.API == "v2" {
		return serving.Guard{}
	}

	g := serving.Guard{Status: s, Prober: h.Prober(), Log: h.Log()}
	if s.Quorum {
		g.Store = h.Store(s.Cluster.ID)
	}
	return g
}

// Prober returns a client that probes the APIs on the members' client ports.
func (h *Host) Prober() serving.Prober { return h.api.NewProber(h.Settings()) }

// BucketToken returns the discovery source if it is a token in a bucket, and otherwise nil.
func (h *Host) BucketToken() *tokenstore.Source {
	source, _ := h.api.Sources.Bootstrapping.(*tokenstore.Source)
	return source
}
