// Package host connects the decisions of package joiner to a real machine. joiner does no I/O, so a Host does it on
// joiner's behalf (it implements joiner.World): it reads the data directory, queries the discovery sources, probes the
// members, and executes the steps that joiner decides on.
//
// Most commands begin by creating a Host. This package also waits for a conclusive status of the cluster, and turns it
// into an exit status.
package host

import (
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/etcdapi"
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
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// Host is the machine that this process runs on, with its connections to the discovery sources and
// the cluster. It implements joiner.World, and is not safe for concurrent use.
type Host struct {
	Settings settings.Settings
	Disk     datadir.Reader
	Sources  discovery.Several
	Connections
	Observer Observer        // nil on a real machine
	Etcd     etcdbin.Program // the etcd binary that would start here
	Reporter *logging.Reporter
	Root     string // the directory that contains /etc, or "" for /
	LogFile  string // the file to which etcd logs, if that is known: see FindLogFile
	// CheckConfigWritable checks that etcd's configuration could be written. It is nil if the command
	// writes none.
	CheckConfigWritable func() error
	// CheckProxy returns an error if the etcd that is about to start would dial these peer URLs through a proxy that
	// cannot reach them. It is nil if the command does not know the environment of that etcd.
	CheckProxy func(ctx context.Context, peerURLs []string) error
	// GuessesProxy means that CheckProxy can only guess that environment, so its error is a warning.
	GuessesProxy bool
	// Certificates is the result of ReadCertificates, if the command has to read them before it enters its sandbox.
	Certificates []Certificate
	NextStart    NextStartFunc
	// LastTrial is shared by the Hosts of one process. Without it, each check makes a trial start.
	LastTrial *PassedTrial

	Last           joiner.Observation // the latest observation
	CompletedSteps []joiner.Plan      // the steps that have succeeded, in order

	lastWarning       map[string]string // see warnOnce
	missingSince      time.Time         // when the discovery service was first seen to lack an acknowledged registration
	newRegistrations  chan struct{}     // signals new registrations; see watchRegistrations
	observationCount  int               // the number of observations so far
	decidesStart      bool              // this run only decides whether etcd may start; see Start
	deciding          bool              // Run is in progress
	secretChosenAt    time.Time         // when issueCertificateToJoin last chose a secret
	downSinceFailedAt time.Time         // when updating a down-since timestamp last failed
	hasAskedPeers     bool              // the recorded peers; see probe
	hasBeenPatient    bool              // slow members have had their slowTimeout
	lastSnapshot      snapshotAttempt
	settingsFetch     settingsFetch
	claim             peerport.Publisher // holds the peer port until Close; see contestFirstStart
	proofs            proofExchange

	// The results that later observations reuse.
	peerProbe   peerProbe
	proxyCheck  proxyCheck
	startCheck  startCheck
	quotas      quotas
	nextVersion nextVersion
	hostInfo    map[joiner.ID]hostinfo.Info

	bucketListing bucketListing
}

// PassedTrial is a trial start that etcd has survived.
type PassedTrial struct {
	Inputs string // a digest
	At     time.Time
}

// NextStartFunc returns the settings with which the unit would start etcd now. On a real machine, it calls
// confload.NextStart.
type NextStartFunc = func(context.Context, *etcdunit.Target) (settings.Settings, error)

// Connections are the ways in which a Host reaches the cluster. On a real machine, Client serves all of them. Tests
// substitute those that they simulate.
type Connections struct {
	Client      *etcdapi.API // for all other requests, such as those of a single command
	Probes      Probes
	Locks       Locks
	Membership  Membership
	Snapshots   SnapshotSender
	PatroniKeys patroni.Store
	Store       func(cluster joiner.ID) etcdapi.Store // the keys of elastic-etcd
}

// Probes are the requests of an observation.
type Probes interface {
	Look(ctx context.Context, where etcdapi.Where) etcdapi.Snapshot
	Survey(ctx context.Context, members []joiner.Member, where etcdapi.Where) []joiner.Sighting
	Locate(ctx context.Context, cluster joiner.ID, m joiner.Member) (url string)
	Knock(ctx context.Context, as etcdapi.PeerDialer, members []joiner.Member) []joiner.PeerAnswer
	WithQuotas(ctx context.Context, members []joiner.Member) []joiner.Member
	Vitals(ctx context.Context, m joiner.Member) (etcdapi.Vitals, error)
	V2Data(ctx context.Context, cluster joiner.ID) joiner.V2Data
}

// Locks are the requests of the steps that take and release a lock.
type Locks interface {
	Claim(ctx context.Context, cluster joiner.ID, i *joiner.Intent) error
	Release(ctx context.Context, cluster joiner.ID, i joiner.Intent) error
	Forget(ctx context.Context, cluster joiner.ID, begun joiner.Intent) error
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
func New(s settings.Settings, r *logging.Reporter) (*Host, error) {
	h := &Host{Settings: s, Etcd: etcdbin.Program{Source: s.Etcd}, Reporter: r, lastWarning: map[string]string{}, quotas: quotas{}}
	var err error
	if h.Sources, err = s.Sources.Connect(); err != nil {
		return nil, err
	}

	if token := h.BucketToken(); token != nil {
		token.Keys = func() signed.Keys { return h.Settings.SigningKeys() } // a secret may turn out to be dropped
	}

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

	h.Connections = Connections{Client: c, Probes: c, Locks: c, Membership: c, Snapshots: c, PatroniKeys: c, Store: c.Store}
	return h, nil
}

// Close closes the connections and the decision history.
func (h *Host) Close() {
	h.Sources.Close()
	if h.Client != nil { // a simulated host has none
		h.Client.Close()
	}
	h.Reporter.History.Close()
	h.claim.Withdraw()
}

// CloseIdleConnections keeps the connections of the last observation from delaying the stop of a member.
func (h *Host) CloseIdleConnections() {
	if h.Client != nil { // a simulated host has none
		h.Client.CloseIdleConnections()
	}
}

// Start decides whether etcd may start, and how. If this host has data, the only question is
// whether etcd may resume with it, so probes need not wait for every member.
func (h *Host) Start(ctx context.Context) (joiner.Plan, error) {
	h.decidesStart = true
	plan, err := h.decideStart(ctx)
	if err != nil || plan.Step != joiner.StepEmit {
		h.recordCopy(plan)
		return plan, err
	}

	plan.Config.More = h.Settings.Derived
	h.Secrets().ChooseForStart(ctx, h.Last)
	h.RecordMounts()

	if err := h.archiveFormerProxy(); err != nil { // etcd names the cause too, if it cannot start
		h.Reporter.Log.Warn(err)
	}

	if h.Last.Disk.State == joiner.DiskFresh {
		if err := makeDirs(h.Settings); err != nil { // for a member that was added by hand
			h.Reporter.Log.Warn(err)
		}
		if err := AuthDueFile(h.Settings.Certs).Record(*plan.Config); err != nil {
			return plan, exit.WriteFailed(fmt.Errorf("record that auth still has to be enabled: %w", err))
		}
	}

	return plan, nil
}

// Finish logs how the run ended, and returns an error with the plan's exit code, or nil on success.
func (h *Host) Finish(plan joiner.Plan) error {
	h.Reporter.End(plan)
	if plan.Exit != joiner.ExitDone {
		return exit.Silently(plan.Exit)
	}
	return nil
}

// warnOnce logs a warning, unless it is the same as the last one on its topic. An empty text resets the topic.
func (h *Host) warnOnce(topic, text string) { h.logChanged(topic, advice.Warning{Text: text}) }

func (h *Host) logChanged(topic string, w advice.Warning) {
	if w.Text != "" && w.String() != h.lastWarning[topic] {
		logrole.Warn(h.Reporter.Log, w)
	}
	h.lastWarning[topic] = w.String()
}

// Observer reports the state of a member and its cluster, as a host with the given settings would find it. Tests use
// it to replace the data directory, the discovery sources and the probes: see package hosttest.
type Observer interface {
	Observe(ctx context.Context, s settings.Settings) (joiner.Observation, error)
}

// With returns a Host for the same machine with different settings, such as those of the next start. The caller must
// call Close.
func (h *Host) With(s settings.Settings, r *logging.Reporter) (*Host, error) {
	other, err := New(s, r)
	if err == nil && h.Observer != nil {
		other.Client.Close()
		other.Connections = h.Connections
		other.Observer = h.Observer
	}
	return other, err
}

// Secrets returns the manager of this host's secrets. It may remove dropped secrets from h.Settings.
func (h *Host) Secrets() secrets.Manager {
	return secrets.Manager{Settings: &h.Settings, Store: h.Store, Reporter: h.Reporter, Starting: h.decidesStart}
}

// Patroni returns a checker for the Patroni clusters that use this host's etcd cluster.
func (h *Host) Patroni() patroni.Checker {
	return patroni.Checker{
		API:      h.PatroniKeys,
		Root:     h.Root,
		Policy:   h.Settings.Policy,
		Log:      h.Reporter.Log,
		Observe:  h.Observe,
		NextEtcd: func() joiner.Release { return h.Last.EtcdRelease },
		WarnOnce: func(w advice.Warning) { h.logChanged(w.Text, w) },
	}
}

// Health returns the health history of this host's member.
func (h *Host) Health() HealthHistory {
	return HealthHistory{Settings: &h.Settings, LogFile: h.LogFile, Store: h.Store, Vitals: h.Client.Vitals, Log: h.Reporter.Log}
}

// Serving returns a serving.Guard for this host's member, based on the last observation.
func (h *Host) Serving() serving.Guard {
	s, _ := joiner.StatusOf(h.Settings.Policy, h.Last)
	if s.Self == 0 || s.Cluster.API == "v2" {
		return serving.Guard{}
	}

	g := serving.Guard{Status: s, Prober: h.Prober(), Log: h.Reporter.Log}
	if s.Quorum {
		g.Store = h.Store(s.Cluster.ID)
	}
	return g
}

// Prober returns a client that probes the APIs on the members' client ports.
func (h *Host) Prober() serving.Prober {
	if simulated, canProbe := h.Observer.(serving.Prober); canProbe {
		return simulated
	}
	return ports.NewProber(h.Settings)
}

// BucketToken returns the discovery source if it is a token in a bucket, and otherwise nil.
func (h *Host) BucketToken() *tokenstore.Source {
	source, _ := h.Sources.Founding.(*tokenstore.Source)
	return source
}
