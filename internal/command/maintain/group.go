package maintain

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/tokenstate"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// serviceTimeout limits the time that one task spends on requests to the discovery service.
const serviceTimeout = 5 * time.Second

// maxDeletions keeps a run within the rate limit of the discovery service. The next run deletes more.
const maxDeletions = 5

// observeWithToken returns an observation that includes the entries of the discovery token. Host.Observe does not wait
// for a slow discovery service, but reuses the entries of the previous observation (see Discovery.After). So if the
// entries are missing, this function waits for them, and observes again.
func (r *Run) observeWithToken(ctx context.Context) (joiner.Observation, error) {
	o := r.observed()
	lacksEntries := o.Discovery.Error != "" && !o.Discovery.Listed()
	if !lacksEntries || !o.IsMember() {
		return o, nil
	}

	limited, cancel := context.WithTimeout(ctx, serviceTimeout)
	defer cancel()

	hasAnswered := r.Host.Scanner().ReadToken(limited)
	if !hasAnswered {
		return o, nil
	}

	_, o, err := r.observe(ctx)
	return o, err
}

// writeHeartbeat shows in the token's bucket that this host's member is running, and repairs the token there.
func writeHeartbeat(ctx context.Context, r *Run) error {
	if r.Host.BucketToken() == nil {
		return nil
	}

	o, err := r.observeWithToken(ctx)
	if err != nil { // other tasks report the error
		return nil
	}

	repaired, err := tokenstate.WriteHeartbeat(ctx, r.Host.BucketToken(), o, tokenstore.Beat{DryRun: r.DryRun})
	if err != nil { // members do not need the bucket, and the next run tries again
		r.Host.Log().Warnf("the bucket does not show that this member is running: %v", err)
		return nil
	}

	for _, name := range repaired {
		r.RecordAction("write %s in the bucket, to mark the token as used by this cluster", name)
	}

	return nil
}

// maintainGroup keeps the discovery token up to date. In an auto-scaling group, it also evicts the members whose hosts
// were destroyed and not replaced.
func maintainGroup(ctx context.Context, r *Run) error {
	if !r.Host.Settings().Policy.Group && r.Host.API().Sources.Bootstrapping == nil {
		return nil
	}

	o, err := r.observeWithToken(ctx)
	if err != nil { // other tasks report the error
		return nil
	}

	u := joiner.UpdateToken(r.Host.Settings().Policy, o)
	if r.Host.BucketToken() != nil {
		u.Repair = nil // writeHeartbeat has done it in one write
	}

	if err := r.updateToken(ctx, u); err != nil { // members do not need the service, and the next run tries again
		r.Host.Log().Debugf("update the discovery token: %v", err)
	}

	return errors.Join(r.repairToken(ctx, u.Repair), r.evictDue(ctx, o))
}

// repairToken writes the entries of joiner.TokenUpdate.Repair.
func (r *Run) repairToken(ctx context.Context, entries []joiner.Entry) error {
	ctx, cancel := context.WithTimeout(ctx, serviceTimeout)
	defer cancel()
	for _, e := range entries {
		if err := r.register(ctx, &e); err != nil {
			return exit.NotNow(fmt.Errorf("repair the discovery token, which has free slots: %w", err))
		}
	}
	return nil
}

// updateToken registers this host's member if it is missing, and deletes the registrations of former members.
func (r *Run) updateToken(ctx context.Context, u joiner.TokenUpdate) error {
	ctx, cancel := context.WithTimeout(ctx, serviceTimeout)
	defer cancel()
	return errors.Join(r.register(ctx, u.Register), r.deregister(ctx, u.Delete))
}

func (r *Run) register(ctx context.Context, e *joiner.Entry) error {
	if e == nil {
		return nil
	}
	action := fmt.Sprintf("register %s with the token", e.Value)
	if cluster, is := e.PlaceholderOf(); is {
		action = fmt.Sprintf("mark a free slot of the discovery token as used by cluster %s", cluster)
	}
	return r.Change(action, func() error { return r.Host.API().Sources.Bootstrapping.Register(ctx, *e) })
}

func (r *Run) deregister(ctx context.Context, stale []joiner.Entry) error {
	f, canDelete := r.Host.API().Sources.Bootstrapping.(host.Forgetter)
	if !canDelete {
		return nil
	}

	stale = slices.DeleteFunc(stale, func(e joiner.Entry) bool { return f.Forgettable(e) != nil })
	for _, e := range stale[:min(len(stale), maxDeletions)] {
		forget := func() error { return f.Forget(ctx, e) }
		if err := r.Change("delete the stale registration "+joiner.ShownURL(e.Value), forget); err != nil {
			return err
		}
	}

	return nil
}

// evictDue removes the members that have been dead for much longer than a reboot takes.
func (r *Run) evictDue(ctx context.Context, o joiner.Observation) error {
	h := r.Host
	due := joiner.DueForEviction(h.Settings().Policy, o)
	if r.DryRun {
		for _, m := range due {
			r.recordAbout(m, "evict %s, unless it proves to be alive", nameOf(m))
		}
	}

	if r.DryRun || len(due) == 0 {
		return nil
	}

	before := len(h.CompletedSteps())
	plan, o, err := h.Run(ctx, func(ctx context.Context, p joiner.Policy, w joiner.World) (joiner.Plan, error) {
		// As in the command evict, use a separate identity. This host's member may have the membership lock, and this
		// run must not share it.
		p.Own = []string{"evict-" + rand.Text()}
		p.OwnName = p.Name
		return joiner.TryEviction(ctx, p, w)
	})
	r.update(o)

	for _, step := range h.CompletedSteps()[before:] {
		if step.Step == joiner.StepRemove {
			r.recordAbout(*step.Member, "evict the dead %s", nameOf(*step.Member))
		}
	}

	// JoinInFlight: another host is changing the membership, and may be evicting the same member.
	if err != nil || plan.Step == joiner.StepDone || plan.Reason == joiner.JoinInFlight {
		return err
	}

	return exit.With(plan.Exit, fmt.Errorf("a dead member is not evicted: %s", plan.Text))
}
