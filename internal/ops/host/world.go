package host

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Decision is a decision loop of package joiner, such as joiner.Run.
type Decision func(context.Context, joiner.Policy, joiner.World) (joiner.Plan, error)

// World is the joiner.World of a Host. It executes each step on the facts of the observation that has led to it.
type World struct {
	host             *Host
	seen             joiner.Observation
	isRunning        bool          // Run is in progress
	newRegistrations chan struct{} // see watchRegistrations
	lastSnapshot     snapshotAttempt
}

// NewWorld returns a world that has not observed yet.
func NewWorld(h *Host) *World { return &World{host: h} }

// Run runs a decision in a world of its own, and returns its result with the last observation.
func (h *Host) Run(ctx context.Context, decide Decision) (joiner.Plan, joiner.Observation, error) {
	w := NewWorld(h)
	plan, err := w.Run(ctx, decide)
	return plan, w.seen, err
}

// Run runs decide until it reaches a result or --timeout expires. With --standby there is no time limit.
func (w *World) Run(ctx context.Context, decide Decision) (joiner.Plan, error) {
	return w.RunAs(ctx, w, decide)
}

// RunAs is like Run, but gives the decision an outer world, which embeds w and replaces some of its methods.
func (w *World) RunAs(ctx context.Context, outer joiner.World, decide Decision) (joiner.Plan, error) {
	h := w.host
	h.ReadAhead(ctx)
	h.hostInfo = nil
	w.isRunning = true
	defer func() { w.isRunning = false }()

	limited := ctx
	if !h.settings.Policy.Standby {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, h.settings.Timeout)
		defer cancel()
	}

	h.reporter.Until, _ = limited.Deadline()
	plan, err := decide(limited, h.settings.Policy, outer)
	if err != nil {
		return plan, exit.Unexpected(err)
	}
	return markInterrupted(ctx, plan), nil
}

// Observation returns the observation on which the next step would be executed.
func (w *World) Observation() joiner.Observation { return w.seen }

// Observe implements joiner.World.
func (w *World) Observe(ctx context.Context) (joiner.Observation, error) {
	o, err := w.host.api.Observer.Observe(ctx, w.host.Settings())
	if err != nil {
		return o, err
	}
	return w.keep(ctx, o), nil
}

// ObserveWith is like Observe, for a world that has a scan of its own.
func (w *World) ObserveWith(ctx context.Context, scan ScanFunc) (joiner.Observation, error) {
	o, err := w.host.api.ObserveWith(ctx, scan)
	if err != nil {
		return o, err
	}
	return w.keep(ctx, o), nil
}

// keep adds what only a decision needs to an observation, and keeps the result for the next step.
func (w *World) keep(ctx context.Context, o joiner.Observation) joiner.Observation {
	for _, c := range o.Clusters {
		switch d := o.Disk; {
		case !w.isRunning || !d.Running:
		case c.Leader == d.MemberID: // the decision may transfer the leadership away from this host
			w.host.AddElectionTimeouts(ctx, c)
			w.host.MarkOutvoted(ctx, joiner.Status{Cluster: c, Quorum: true, Self: d.MemberID})
		case IsOutvoted(w.host.settings.HistoryDir, d):
			c.MarkOutvoted(func(id joiner.ID) bool { return id == d.MemberID })
		}
	}

	o.Saved = w.lastSnapshot.isRecentFor(o.Clusters)
	w.seen = o
	return o
}

// markInterrupted turns a plan that a signal cut short into a temporary failure.
func markInterrupted(ctx context.Context, plan joiner.Plan) joiner.Plan {
	if ctx.Err() != nil && !plan.Final() {
		plan.Text = "interrupted: " + plan.Text
		plan.Exit = joiner.ExitNotNow
	}
	return plan
}

// Decided records a decision and its inputs in the history.
func (w *World) Decided(d joiner.Decision) { w.host.reporter.History.SetDecision(d) }

// Report logs a step or a wait.
func (w *World) Report(plan joiner.Plan) { w.host.reporter.Step(plan) }

// bucketPollInterval is how often a host reads a token with free slots from a bucket, which sends no notifications.
const bucketPollInterval = 500 * time.Millisecond

// registrationWatcher is a discovery source that can send notifications of new registrations.
type registrationWatcher interface {
	Follow(ctx context.Context, notify func())
}

// Wait waits for d, or until another initial member has registered. It returns false if ctx is done.
func (w *World) Wait(ctx context.Context, d time.Duration) bool {
	if last := w.seen.Discovery; w.host.BucketToken() != nil && len(last.Entries) < last.Size {
		d = min(d, bucketPollInterval)
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
	case <-w.watchRegistrations(ctx):
	}
	return true
}

// watchRegistrations returns a channel that signals new registrations. It starts the watch once some initial members
// are known to be missing, and returns nil until then. The channel signals at most once per missing member, however
// many events the service sends.
func (w *World) watchRegistrations(ctx context.Context) <-chan struct{} {
	source, ok := w.host.api.Sources.Bootstrapping.(registrationWatcher)
	d := w.seen.Discovery
	if missing := min(d.Size, MaxProbed) - len(d.Entries); w.newRegistrations == nil && ok && missing > 0 {
		w.newRegistrations = make(chan struct{}, missing)
		go forwardRegistrations(ctx, source, w.newRegistrations)
	}
	return w.newRegistrations
}

// forwardRegistrations sends on events for each new registration, at most cap(events) times.
func forwardRegistrations(ctx context.Context, source registrationWatcher, events chan<- struct{}) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	sent := 0
	source.Follow(ctx, func() {
		events <- struct{}{}
		if sent++; sent == cap(events) {
			cancel()
		}
	})
}
