// Package hosttest simulates the environment of a host.Host and an etcdunit.Target: the etcd cluster, and systemd with
// etcd's unit. Unit tests run the real code, such as restart.Run, against it.
//
// It is designed for testing/synctest, in which waits and timeouts take no real time. A request of host.Connections
// or a method of etcdunit.Manager that is not simulated panics when it is called.
package hosttest

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

// World is a host whose etcd is the first member of a cluster. A test changes its fields before the
// code under test runs, or from a function in On.
type World struct {
	Host  *host.Host
	Parts host.Parts // of Host
	Unit  *etcdunit.Target

	Cluster  joiner.Cluster
	NoQuorum bool      // the members answer, but none confirms a quorum
	Diverged joiner.ID // the member whose keys differ
	Disk     joiner.Disk
	Keys     Store
	Loaded   generator.Unit    // the unit of etcd, as systemd reports it
	State    generator.State   // of that unit
	Next     settings.Settings // the settings of the next start

	Dependents generator.Dependents    // of the unit of etcd
	StartTimes map[joiner.ID]time.Time // of the members' processes, as in their metrics
	Watchers   int                     // of each member

	// On holds hooks that run at the start of a call to the cluster or to systemd. If a hook returns an error, the call
	// fails with it.
	On map[Event]func() error
	// Boot simulates what happens when systemd is asked to restart the unit. The default is Started.
	Boot func()
	Log  strings.Builder

	mu     sync.Mutex
	events []Event
}

// Event is a call to the cluster or to systemd.
type Event string

// The events that change something. World.Events returns them.
const (
	Lock       Event = "lock"
	Unlock     Event = "unlock"
	MoveLeader Event = "move-leader"
	Reload     Event = "reload"
	Restart    Event = "restart"
	Stop       Event = "stop"
)

// The events that only read.
const (
	Observe   Event = "observe"
	NextStart Event = "next-start"
	ReadUnit  Event = "read-unit"
	ReadState Event = "read-state"
)

// New returns a healthy cluster of this many voters with etcd 3.6.16. The last member leads it.
func New(t *testing.T, voters int) *World {
	t.Setenv("PATH", t.TempDir()) // no journalctl and no etcd of this machine
	w := &World{Cluster: healthyCluster(voters), On: map[Event]func() error{}}
	own := w.Member(1)
	w.Disk = joiner.Disk{State: joiner.DiskData, ClusterID: w.Cluster.ID, MemberID: own.ID, Members: slices.Clone(w.Cluster.Members), Running: true}
	w.Loaded = generator.Unit{Name: "etcd.service", Loaded: true, Wired: true}
	w.Next = settings.Settings{
		Policy:     joiner.Policy{Name: own.Name, PeerURLs: own.PeerURLs, DataDir: t.TempDir(), DeadAfter: joiner.Duration(time.Minute)},
		Etcd:       etcdbin.Source{Given: true, Version: joiner.Release{Version: own.Version, Patch: 16}},
		Timeout:    time.Minute,
		ClientPort: 2379,
	}
	w.Boot = w.Started
	w.Started()

	log := logrus.New()
	log.SetOutput(&w.Log)
	nextStart := func(context.Context, *etcdunit.Target) (settings.Settings, error) { return w.Next, w.read(NextStart) }
	h, err := host.New(w.Next, logging.NewReporter(log), host.Options{NextStart: nextStart, Parts: &w.Parts})
	if err != nil {
		t.Fatal(err)
	}

	h.Client().Close()
	m := members{World: w}
	w.Parts.Connections = host.Connections{
		Observer: m, Probes: m, Locks: m, Membership: m, PatroniKeys: &Patroni{AuthOff: true}, Store: m.Store,
		ObserveWith: func(ctx context.Context, _ host.ScanFunc) (joiner.Observation, error) {
			return w.Parts.Observer.Observe(ctx, w.Parts.Settings)
		},
		AskClaims: func(context.Context, []string) map[string]peerport.Claim { return nil },
		NewProber: func(settings.Settings) serving.Prober { return w },
		NewHost:   NewHostLike(&w.Parts),
		Resolver:  withoutDNS{},
	}
	w.Host, w.Unit = h, etcdunit.Of(w.Loaded)
	w.Unit.Manager, w.Unit.HostRoot = systemd{World: w}, t.TempDir()
	return w
}

// withoutDNS resolves only addresses.
type withoutDNS struct{}

func (withoutDNS) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return nil, err
	}
	return []netip.Addr{ip}, nil
}

// NewHostLike returns a host.NewFunc whose hosts share the simulated connections, except for the discovery sources.
func NewHostLike(simulated *host.Parts) host.NewFunc {
	return func(s settings.Settings, r *logging.Reporter, o host.Options) (*host.Host, error) {
		o.Parts = new(host.Parts)
		h, err := host.New(s, r, o)

		shared := simulated.Connections
		shared.Sources = o.Parts.Sources
		o.Parts.Connections = shared
		return h, err
	}
}

// Fail makes each call with this event fail.
func (w *World) Fail(e Event, err error) { w.On[e] = func() error { return err } }

// Events returns the changes that have succeeded, in their order and separated by spaces.
func (w *World) Events() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var names []string
	for _, e := range w.events {
		names = append(names, string(e))
	}
	return strings.Join(names, " ")
}

func (w *World) read(e Event) error {
	if hook := w.On[e]; hook != nil {
		return hook()
	}
	return nil
}

// change records an event and applies it, unless its hook fails.
func (w *World) change(e Event, apply func()) error {
	if err := w.read(e); err != nil {
		return err
	}
	w.mu.Lock()
	w.events = append(w.events, e)
	w.mu.Unlock()
	apply()
	return nil
}

// Probe returns the event of a client's request to an API.
func Probe(api serving.API) Event { return Event("probe-" + api) }

// Probe implements serving.Prober. A member serves each API at the URLs that it advertises.
func (w *World) Probe(_ context.Context, api serving.API, url string) error {
	for _, m := range w.Cluster.Members {
		if slices.Contains(m.ClientURLs, url) && m.Health.Reached != "" {
			return w.read(Probe(api))
		}
	}
	return errors.New("connection refused")
}
