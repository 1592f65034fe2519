package maintain

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// renewEvery is the pause between two renewals of the hold.
const renewEvery = 2 * time.Second

// defragAPI is the part of etcdapi.API that defragments a member under a hold.
type defragAPI interface {
	Defragment(ctx context.Context, cluster joiner.ID, m joiner.Member) error
	DefragmentFollower(ctx context.Context, cluster joiner.ID, m joiner.Member) error
	Serves(ctx context.Context, cluster joiner.ID, m joiner.Member) error
	KeepIntent(ctx context.Context, cluster joiner.ID, i *joiner.Intent) error
}

// defragmenter carries out joiner.StepDefragment.
type defragmenter struct {
	*Run
	api     defragAPI
	observe observer
}

// carryOutDefrag defragments under the hold, and then releases it. etcd goes on if this run is
// interrupted, so the hold is then left to expire.
func (r defragmenter) carryOutDefrag(ctx context.Context, p joiner.Policy, plan joiner.Plan) error {
	h, m, began := r.Host, *plan.Member, time.Now()
	s, _ := joiner.StatusOf(p, h.Last)
	h.Report(plan)
	err := r.defragmentHeld(ctx, plan, s.Voters == 1)
	took := time.Since(began).Round(time.Millisecond)
	h.Reporter.History.Ended(err)
	if ctx.Err() != nil {
		return exit.NotNow(fmt.Errorf("interrupted: etcd may still be defragmenting, and the defragmentation lock expires within %s", joiner.IntentTime))
	}
	joiner.EndDefrag(ctx, p, m, h)
	h.RecordVitals(ctx, h.Last) // the others have seen an election, and doctor should know why
	before, after := m.Details.DBSize, ownMember(p, h.Last).Details.DBSize
	shrunk := 0 < after && after < before
	switch {
	case errors.Is(err, etcdapi.ErrNotBegun):
		return exit.NotNow(err)
	case errors.Is(err, errHangs):
		return exit.Refused(err)
	case err != nil && !shrunk: // else only the answer was lost
		return err
	case after == 0:
		r.Did("defragment member %s (%q) in %s", m.ID, m.Name, took)
	default:
		r.Did("defragment member %s (%q) from %s to %s in %s", m.ID, m.Name, format.Bytes(before), format.Bytes(after), took)
	}
	return nil
}

// defragmentHeld returns when the member serves again, has ended or hangs, however the call ends. The
// only voter has no other member to lead, nor to renew the hold.
func (r defragmenter) defragmentHeld(ctx context.Context, plan joiner.Plan, alone bool) error {
	h := r.Host
	call := r.api.DefragmentFollower
	if alone {
		call = r.api.Defragment
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	watcher.Go(func() { cancel(r.watchTurn(ctx, plan, alone)) })

	err := call(ctx, plan.Cluster, *plan.Member)
	if errors.Is(err, etcdapi.ErrNotBegun) {
		return err
	}
	if err != nil && ctx.Err() == nil {
		h.Reporter.Log.Warnf("%v: etcd may still be defragmenting, so the defragmentation lock is kept until the member answers requests again", err)
	}
	for r.api.Serves(ctx, plan.Cluster, *plan.Member) != nil {
		sleep.For(ctx, host.RetryPause)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	return err
}

// watchTurn renews the hold for as long as the member lives, and returns why waiting any longer is
// useless. While it runs, other goroutines may use only the API and the log of r.
func (r defragmenter) watchTurn(ctx context.Context, plan joiner.Plan, alone bool) error {
	h, hold := r.Host, *plan.Intent
	lastChores, failing, was := time.Now(), false, joiner.TurnGoesOn
	for {
		sleep.For(ctx, renewEvery)
		if ctx.Err() != nil {
			break
		}
		o, err := r.observe(ctx)
		if ctx.Err() != nil {
			break
		}
		turn := joiner.DecideTurn(o, plan.Cluster, plan.Member.ID)
		switch {
		case err == nil && !o.Disk.Running:
			return errors.New("etcd has exited during the defragmentation: its log says why")
		case turn == joiner.TurnIsLost:
			return errHangs
		case turn == joiner.TurnStalls && was != turn:
			h.Reporter.Log.Warnf("%s has stopped replicating: the defragmentation lock expires in %s, unless replication resumes", nameOf(*plan.Member), joiner.IntentTime)
		case turn == joiner.TurnGoesOn && err == nil && !alone: // a host that cannot read its data dir has a bad disk
			failed := r.api.KeepIntent(ctx, plan.Cluster, &hold)
			if failed != nil && !failing && ctx.Err() == nil {
				h.Reporter.Log.Warnf("%v: trying again", failed)
			}
			failing = failed != nil
		}
		was = turn
		if time.Since(lastChores) >= timerPeriod {
			r.runUrgentChores(ctx, o, err)
			lastChores = time.Now()
		}
	}
	return ctx.Err()
}

var errHangs = errors.New("etcd hangs in its defragmentation, or its member was removed, so this host gives up the defragmentation lock: check the disk, then restart etcd")

// timerPeriod is how often the timer starts maintain.
const timerPeriod = time.Minute

// runUrgentChores does the chores that cannot wait for the end of a long one, because the timer starts
// no other run meanwhile. It only warns of a failure: if that lasts, the next run fails.
func (r *Run) runUrgentChores(ctx context.Context, o joiner.Observation, observeErr error) {
	long := r.chore
	defer func() { r.chore = long }()
	r.look = func() (joiner.Observation, error) { return o, observeErr }
	for _, c := range []chore{{"certificates", renewCertificates}, {"vitals", recordVitals}, {"silence", recordSilence}} {
		r.chore = c.name
		if err := c.do(ctx, r); err != nil && ctx.Err() == nil {
			r.Host.Reporter.Log.Warnf("%s: %v", c.name, err)
		}
	}
}
