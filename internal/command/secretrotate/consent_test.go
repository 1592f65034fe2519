package secretrotate

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
)

// restartingHost is a testHost whose etcd is restarted by the real implementation of Machine, in a simulated cluster.
type restartingHost struct {
	*testHost
	real Machine
}

func (h restartingHost) CheckRestart(ctx context.Context) error { return h.real.CheckRestart(ctx) }

func (h restartingHost) Restart(ctx context.Context, o restart.Options) error {
	return h.real.Restart(ctx, o)
}

func TestDropRestartsOnlyIfTheClusterAllows(t *testing.T) {
	old, next := newSecrets(t)
	for name, c := range map[string]struct {
		voters      int
		outage      bool
		prepare     func(*hosttest.World)
		events, err string
	}{
		"three voters":             {voters: 3, events: "reload lock restart unlock", err: "<nil>"},
		"two voters":               {voters: 2, events: "reload", err: "--yes"},
		"two voters, with consent": {voters: 2, outage: true, events: "reload restart", err: "<nil>"},
		"a member is down":         {voters: 3, outage: true, prepare: func(w *hosttest.World) { w.Down(2) }, events: "reload", err: "must not stop"},
		"the unit is masked":       {voters: 3, prepare: func(w *hosttest.World) { w.Loaded.Loaded = false }, err: "is masked"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, h := hosttest.New(t, c.voters), newTestHost(t, "n1", next, old)
				if c.prepare != nil {
					c.prepare(w)
				}

				part := NewHandler(w.Host, w.Unit, h.file)
				part.Machine = restartingHost{h, part.Machine}
				drop := rollout.Task{Verb: rollout.Drop, Secret: old.ID, Outage: c.outage}
				_, err := part.Check(t.Context(), drop)
				if err == nil {
					err = part.Do(t.Context(), drop, restart.Local())
				}

				if w.Events() != c.events || !strings.Contains(fmt.Sprint(err), c.err) {
					t.Errorf("got %q and %v, want %q and %q", w.Events(), err, c.events, c.err)
				}
			})
		})
	}
}

// failingCluster is a testCluster in which one kind of call fails.
type failingCluster struct {
	*testCluster
	resign, carry error
}

func (c failingCluster) RenewSignatures(context.Context) error { return c.resign }

func (c failingCluster) RunTask(_ context.Context, t rollout.Task) error {
	c.log = append(c.log, string(t.Verb))
	return c.carry
}

func TestNoStepFollowsAFailure(t *testing.T) {
	failed := errors.New("failed")
	for want, c := range map[string]failingCluster{"[]": {resign: failed}, "[restart]": {carry: failed}} {
		c.testCluster = newTestCluster(t)
		w := Rotator{World: c, Announce: func(string) {}}
		if r, err := w.Run(t.Context()); !errors.Is(err, failed) || fmt.Sprint(c.log) != want || len(r.Completed) > 0 {
			t.Errorf("it has started %v and completed %v, want %s and nothing: %v", c.log, r.Completed, want, err)
		}
	}
}
