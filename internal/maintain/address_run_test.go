package maintain

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/joiner"
)

// holdWorld is a joiner.World whose only steps are to take and to release a hold.
type holdWorld struct{ *fakeCluster }

func (w holdWorld) Do(_ context.Context, plan joiner.Plan) error {
	w.record("%s", plan.Step)
	w.Intent, w.Hold = nil, nil
	if plan.Step == joiner.StepClaim {
		plan.Intent.Lease, plan.Intent.Revision, plan.Intent.Left = 77, 1, joiner.Duration(joiner.IntentTime)
		w.Intent, w.Hold = new(*plan.Intent), new(*plan.Intent)
	}
	return nil
}

func (holdWorld) Decided(joiner.Decision)                        {}
func (holdWorld) Report(joiner.Plan)                             {}
func (holdWorld) Wait(ctx context.Context, d time.Duration) bool { return pause.For(ctx, d) }

func (w holdWorld) run(ctx context.Context, decide host.Decision) (joiner.Plan, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return decide(ctx, joiner.Policy{}, w)
}

func TestRestartUnderHold(t *testing.T) {
	for name, want := range map[string]struct {
		change     func(*fakeCluster)
		restartErr error
		calls, err string
	}{
		"the next start releases the hold": {calls: "claim, restart"},
		"the restart fails":                {restartErr: errors.New("unit is masked"), calls: "claim, restart, release", err: "unit is masked"},
		"another member is down":           {change: func(c *fakeCluster) { c.Members[2].Health = joiner.Health{} }, err: "may not stop"},
		"two voters need no hold":          {change: func(c *fakeCluster) { c.Members = c.Members[:2] }, calls: "restart"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, r := newCluster(), newRun()
				c.runsHere()
				if want.change != nil {
					want.change(c)
				}
				r.Restart = func(context.Context) error {
					c.record("restart")
					return want.restartErr
				}
				o, _ := c.Observe(t.Context())
				wantError(t, r.restart(t.Context(), o, holdWorld{c}.run), want.err)
				c.wantCalls(t, want.calls)
			})
		})
	}
}
