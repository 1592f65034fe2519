package maintain

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// serviceTimeout bounds what one chore asks of the discovery service.
const serviceTimeout = 5 * time.Second

// maxDeletions keeps a run within the rate limit of the discovery service. The next run goes on.
const maxDeletions = 5

// lookWithToken returns an observation with the content of the token. An observation does not wait for
// a slow discovery service, but keeps what an earlier one has read (Discovery.After).
func (r *Run) lookWithToken(ctx context.Context) (joiner.Observation, error) {
	o, err := r.look()
	if err != nil || o.Discovery.Error == "" || !o.IsMember() {
		return o, err
	}
	limited, cancel := context.WithTimeout(ctx, serviceTimeout)
	defer cancel()
	d := r.Host.Sources.Founding.Look(limited)
	if d.Error != "" {
		return o, nil
	}
	r.Host.Last.Discovery = d
	return r.Host.Observe(ctx)
}

// followGroup does what nobody logs in for: it keeps the token current, and evicts the members of hosts
// that were killed and not replaced.
func followGroup(ctx context.Context, r *Run) error {
	if !r.Host.Settings.Policy.Group {
		return nil
	}
	o, err := r.lookWithToken(ctx)
	if err != nil { // other chores report it
		return nil
	}
	if err := r.updateToken(ctx, o); err != nil { // members do not need the service, and the next run tries again
		r.Host.Reporter.Log.Debugf("update the discovery token: %v", err)
	}
	return r.evictDue(ctx, o)
}

// updateToken registers this host's member if it is missing, and deletes the registrations of former members.
func (r *Run) updateToken(ctx context.Context, o joiner.Observation) error {
	u := joiner.UpdateToken(r.Host.Settings.Policy, o)
	ctx, cancel := context.WithTimeout(ctx, serviceTimeout)
	defer cancel()
	return errors.Join(r.register(ctx, u.Register), r.deregister(ctx, u.Delete))
}

func (r *Run) register(ctx context.Context, e *joiner.Entry) error {
	if e == nil {
		return nil
	}
	if !r.DryRun {
		if err := r.Host.Sources.Founding.Register(ctx, *e); err != nil {
			return err
		}
	}
	r.Did("register %s with the discovery service", e.Value)
	return nil
}

func (r *Run) deregister(ctx context.Context, stale []joiner.Entry) error {
	f, canDelete := r.Host.Sources.Founding.(host.Forgetter)
	if !canDelete {
		return nil
	}
	stale = slices.DeleteFunc(stale, func(e joiner.Entry) bool { return f.Forgettable(e) != nil })
	for _, e := range stale[:min(len(stale), maxDeletions)] {
		if !r.DryRun {
			if err := f.Forget(ctx, e); err != nil {
				return err
			}
		}
		r.Did("delete the stale registration %s", joiner.ShownURL(e.Value))
	}
	return nil
}

// evictDue removes the members that have been dead for much longer than a reboot takes.
func (r *Run) evictDue(ctx context.Context, o joiner.Observation) error {
	h := r.Host
	due := joiner.DueForEviction(h.Settings.Policy, o)
	if r.DryRun {
		for _, m := range due {
			r.Did("evict member %s (%q), unless it proves to be alive", m.ID, m.Name)
		}
	}
	if r.DryRun || len(due) == 0 {
		return nil
	}
	before := len(h.Taken)
	plan, err := h.Run(ctx, func(ctx context.Context, p joiner.Policy, w joiner.World) (joiner.Plan, error) {
		// As for the command evict: this host's member may hold an intent, which this run must not share.
		p.Own, p.OwnName = []string{"evict-" + rand.Text()}, p.Name
		return joiner.TryEviction(ctx, p, w)
	})
	for _, step := range h.Taken[before:] {
		if step.Step == joiner.StepRemove {
			r.Did("evict the dead member %s (%q)", step.Member.ID, step.Member.Name)
		}
	}
	if err != nil || plan.Step == joiner.StepDone || plan.Reason == joiner.JoinInFlight { // such as the eviction by another host
		return err
	}
	return exit.With(plan.Exit, fmt.Errorf("a dead member is not evicted: %s", plan.Text))
}
