package host

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Decision is a decision loop of package joiner, such as joiner.Run.
type Decision func(context.Context, joiner.Policy, joiner.World) (joiner.Plan, error)

// Run runs decide until it reaches a result or --timeout expires. With --standby there is no time limit.
func (h *Host) Run(ctx context.Context, decide Decision) (joiner.Plan, error) {
	h.ReadAhead(ctx)
	h.deciding = true
	h.hostInfo = nil
	defer func() { h.deciding = false }()
	defer h.proofs.prover.Withdraw()

	limited := ctx
	if !h.Settings.Policy.Standby {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, h.Settings.Timeout)
		defer cancel()
	}

	h.Reporter.Until, _ = limited.Deadline()
	plan, err := decide(limited, h.Settings.Policy, h)
	if err != nil {
		return plan, exit.Unexpected(err)
	}

	if plan.Reason == joiner.Found {
		h.proofs.prover.Finish(ctx, h.proofs.others)
	}

	return markInterrupted(ctx, plan), nil
}

// markInterrupted turns a plan that a signal cut short into a temporary failure.
func markInterrupted(ctx context.Context, plan joiner.Plan) joiner.Plan {
	if ctx.Err() != nil && !plan.Final() {
		plan.Text = "interrupted: " + plan.Text
		plan.Exit = joiner.ExitNotNow
	}
	return plan
}

// Decided records a decision and its inputs in the history, and tells other initial members what follows from it.
func (h *Host) Decided(d joiner.Decision) {
	h.Reporter.History.SetDecision(d)
	h.updateProofOffer(d)
}

// Report logs a step or a wait.
func (h *Host) Report(plan joiner.Plan) { h.Reporter.Step(plan) }

// bucketPollInterval is how often a host reads a token with free slots from a bucket, which sends no notifications.
const bucketPollInterval = 500 * time.Millisecond

// registrationWatcher is a discovery source that can send notifications of new registrations.
type registrationWatcher interface {
	Follow(ctx context.Context, notify func())
}

// Wait waits for d, or until another initial member has registered. It returns false if ctx is done.
func (h *Host) Wait(ctx context.Context, d time.Duration) bool {
	if last := h.Last.Discovery; h.BucketToken() != nil && len(last.Entries) < last.Size {
		d = min(d, bucketPollInterval)
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
	case <-h.watchRegistrations(ctx):
	}
	return true
}

// watchRegistrations returns a channel that signals new registrations. It starts the watch once some initial members
// are known to be missing, and returns nil until then. The channel signals at most once per missing member, however
// many events the service sends.
func (h *Host) watchRegistrations(ctx context.Context) <-chan struct{} {
	source, ok := h.Sources.Founding.(registrationWatcher)
	d := h.Last.Discovery
	if missing := min(d.Size, maxProbed) - len(d.Entries); h.newRegistrations == nil && ok && missing > 0 {
		h.newRegistrations = make(chan struct{}, missing)
		go forwardRegistrations(ctx, source, h.newRegistrations)
	}
	return h.newRegistrations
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
