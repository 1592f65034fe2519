package guard

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// recorder is both the unit and the world, so that it has their calls in one order.
type recorder struct {
	joiner.World
	calls    []string
	blockErr error
}

func (r *recorder) BlockStart(context.Context) error {
	r.calls = append(r.calls, "block")
	return r.blockErr
}

func (r *recorder) UnblockStart(context.Context) error {
	r.calls = append(r.calls, "unblock")
	return nil
}

func (r *recorder) Do(_ context.Context, plan joiner.Plan) error {
	r.calls = append(r.calls, string(plan.Step))
	return nil
}

func archive(ctx context.Context, _ joiner.Policy, w joiner.World) (joiner.Plan, error) {
	return joiner.Plan{}, w.Do(ctx, joiner.Plan{Step: joiner.StepArchive})
}

func TestGuardComesBeforeTheArchive(t *testing.T) {
	for name, c := range map[string]struct {
		blockErr   error
		wasBlocked bool
		want       []string
	}{
		"it is placed":     {want: []string{"block", "archive", "unblock"}},
		"it fails":         {blockErr: errors.New("no space"), want: []string{"block"}},
		"an earlier block": {wasBlocked: true, want: []string{"block", "archive"}},
	} {
		r := &recorder{blockErr: c.blockErr}
		g := Guard{blocker: r, isNeeded: true, wasBlocked: c.wasBlocked}
		_, err := g.Before(archive)(t.Context(), joiner.Policy{}, r)
		g.Withdraw(t.Context())
		if !slices.Equal(r.calls, c.want) || !errors.Is(err, c.blockErr) {
			t.Errorf("%s: got the calls %q and %v, want %q and %v", name, r.calls, err, c.want, c.blockErr)
		}
	}
}
