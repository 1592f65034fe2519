// Package host implements joiner.World on a real machine. It observes the disk, the sources and the
// members, and carries out the steps that joiner decides.
package host

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcdbin"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/logging"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// Host implements joiner.World: the disk, the discovery service and the cluster.
type Host struct {
	Settings    settings.Settings
	Disk        datadir.Reader
	Sources     discovery.Several
	API         Members
	Etcd        etcdbin.Program
	Reporter    *logging.Reporter
	Last        joiner.Observation
	lastWarning map[string]string // last error by source
	// missedSince is when the discovery service first lacked an acknowledged
	// registration.
	missedSince time.Time
	registered  chan struct{} // see registrations
	probes      int           // completed looks
	resumes     bool          // see start
	Taken       []joiner.Plan // completed steps
	saved       time.Time     // when a snapshot was saved before a removal, or failed
	savedOf     joiner.ID     // the cluster of that snapshot
	// Deliverable checks that the result can be written; nil = there is none to write.
	Deliverable func() error
}

// Members asks and changes the members of clusters. It is an etcdapi.API.
type Members interface {
	Look(ctx context.Context, where etcdapi.Where) etcdapi.Snapshot
	Claim(ctx context.Context, cluster joiner.ID, i *joiner.Intent) error
	Release(ctx context.Context, cluster joiner.ID, i joiner.Intent) error
	Forget(ctx context.Context, cluster joiner.ID, begun joiner.Intent) error
	Add(ctx context.Context, cluster joiner.ID, peerURLs []string, learner bool, under etcdapi.Under) error
	Remove(ctx context.Context, cluster joiner.ID, m joiner.Member, under etcdapi.Under) error
	Update(ctx context.Context, cluster joiner.ID, m joiner.Member, peerURLs []string, under etcdapi.Under) error
	Promote(ctx context.Context, cluster joiner.ID, m joiner.Member, under etcdapi.Under) error
	MoveLeader(ctx context.Context, cluster joiner.ID, m joiner.Member) error
	Marked(ctx context.Context, cluster joiner.ID) (*joiner.Recovered, error)
	MarkRecovered(ctx context.Context, cluster joiner.ID, r joiner.Recovered) error
	Survey(ctx context.Context, members []joiner.Member, where etcdapi.Where) []joiner.Sighting
	Copies(ctx context.Context, cluster joiner.ID) (etcdapi.Copies, error)
	V2Data(ctx context.Context, cluster joiner.ID) joiner.V2Data
	Snapshot(ctx context.Context, cluster joiner.ID, from []joiner.ID) (*etcdapi.Stream, error)
	Close()
}

// New connects to the sources and the members. It sends no request yet.
func New(s settings.Settings, r *logging.Reporter) (*Host, error) {
	w := &Host{Settings: s, Etcd: etcdbin.Program{Source: s.Etcd}, Reporter: r, lastWarning: map[string]string{}}
	var err error
	if w.Sources, err = s.Sources.Connect(); err != nil {
		return nil, err
	}
	w.API, err = etcdapi.New(etcdapi.Config{Endpoints: s.Endpoints, ClientPort: s.ClientPort, Client: s.Client, Peer: s.Peer, As: s.Credentials, Own: s.Policy.PeerURLs, Thorough: s.Thorough})
	if err != nil {
		return nil, exit.Usagef("%w", err)
	}
	return w, nil
}

func (w *Host) Close() {
	w.Sources.Close()
	w.API.Close()
	w.Reporter.History.Close()
}

// Decision is a function of the joiner that decides and acts.
type Decision func(context.Context, joiner.Policy, joiner.World) (joiner.Plan, error)

// Run decides and acts until -timeout. With --standby it has no time limit.
func (w *Host) Run(ctx context.Context, decide Decision) (joiner.Plan, error) {
	w.ReadAhead(ctx)
	limited := ctx
	if !w.Settings.Policy.Standby {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, w.Settings.Timeout)
		defer cancel()
	}
	w.Reporter.Until, _ = limited.Deadline()
	plan, err := decide(limited, w.Settings.Policy, w)
	if err != nil {
		return plan, exit.Unexpected(err)
	}
	return interrupted(ctx, plan), nil
}

// Start decides whether etcd may start, and how. If this host has data, that is all that its
// looks are for.
func (w *Host) Start(ctx context.Context) (joiner.Plan, error) {
	w.resumes = true
	return w.Run(ctx, joiner.Run)
}

// Finish logs how the run ended, and returns its exit code.
func (w *Host) Finish(plan joiner.Plan) error {
	w.Reporter.End(plan)
	if plan.Exit != joiner.ExitDone {
		return exit.Silently(plan.Exit)
	}
	return nil
}

// interrupted marks a plan that a signal cut short.
func interrupted(ctx context.Context, plan joiner.Plan) joiner.Plan {
	if ctx.Err() != nil && !plan.Final() {
		plan.Text, plan.Exit = "interrupted: "+plan.Text, joiner.ExitNotNow
	}
	return plan
}

// Decided keeps what a decision rests on, for the history.
func (w *Host) Decided(d joiner.Decision) { w.Reporter.History.Decided(d) }

// Report logs a step or a wait.
func (w *Host) Report(plan joiner.Plan) { w.Reporter.Step(plan) }

// Settle does what follows a decision: it logs warnings, marks a spent founder record,
// and registers a member that joined. Its failures do not change the decision.
func (w *Host) Settle(ctx context.Context, plan joiner.Plan) {
	for _, warning := range joiner.Warnings(w.Settings.Policy, w.Last) {
		w.Reporter.Log.Warn(warning)
	}
	if r := w.Last.Disk.Record; r != nil && w.Last.Disk.State == joiner.DiskData {
		if err := datadir.MarkSpent(w.Settings.Policy.DataDir); err != nil {
			w.Reporter.Log.Warnf("%v", err)
		}
	}
	w.announce(ctx, plan)
}

// announce registers a member with the discovery service, and warns if that fails.
func (w *Host) announce(ctx context.Context, plan joiner.Plan) {
	if plan.Entry == nil || w.Sources.Founding == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := w.Sources.Founding.Register(ctx, *plan.Entry); err != nil {
		w.Reporter.Log.Warnf("this member is not registered with the discovery service, so later hosts may not find the cluster: %v", err)
	}
}
