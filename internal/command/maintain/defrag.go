package maintain

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// QuotaOf returns the database quota from etcd's settings, or zero if they have none.
func QuotaOf(etcd etcdconf.Config) int64 {
	quota, _ := strconv.ParseInt(etcd.Get("quota-backend-bytes"), 0, 64) // if the result is zero, defragPolicy asks the member when necessary
	return quota
}

// defragment defragments this host's member, if enough of its database is unused.
func defragment(ctx context.Context, r *Run) error {
	if r.Defrag == nil {
		return nil
	}

	o, err := r.observation()
	if err != nil {
		return err
	}

	dataDir := r.Host.Settings().Policy.DataDir
	p := r.defragPolicy(ctx, o)
	if o, err = withFreeSpace(o, dataDir); err != nil {
		return err
	}

	plans := joiner.PredictDefrag(p, o)
	switch {
	case plans[0].Step == joiner.StepDone:
		return nil
	case r.DryRun || plans[0].Final():
		return r.reportPlanned(plans)
	}

	w := worldWithFreeSpace{host.NewWorld(r.Host), dataDir}
	plan, err := w.Run(ctx, func(ctx context.Context, _ joiner.Policy, _ joiner.World) (joiner.Plan, error) {
		return joiner.RunDefrag(ctx, p, w)
	})

	switch {
	case err != nil:
		return err
	case plan.Step != joiner.StepDefragment:
		return r.explainNoDefrag(plan)
	}

	return defragmenter{r, r.defragAPI, r.Host.Observe}.defragmentAndUnlock(ctx, p, plan, w.World)
}

// defragPolicy returns the policy with the values of this run added. It reads the quota from the member's metrics
// only if the quota is otherwise unknown, and could affect the decision.
func (r *Run) defragPolicy(ctx context.Context, o joiner.Observation) joiner.Policy {
	p := r.Host.Settings().Policy
	d := *r.Defrag
	d.Run = rand.Text()
	d.Began = joiner.TimeOfDay(time.Now())
	if own := ownMemberIn(p, o); d.NeedsQuota(own.Details) {
		d.Quota = r.Host.API().Probes.WithQuotas(ctx, []joiner.Member{own})[0].Details.DBQuota
	}

	p.Defrag = &d
	return p
}

// ownMemberIn returns this host's member, or the zero value.
func ownMemberIn(p joiner.Policy, o joiner.Observation) joiner.Member {
	s, _ := joiner.StatusOf(p, o)
	return s.Own()
}

// worldWithFreeSpace is a world whose observations include the free space on its disk.
type worldWithFreeSpace struct {
	*host.World
	dataDir string
}

func (w worldWithFreeSpace) Observe(ctx context.Context) (joiner.Observation, error) {
	o, err := w.World.Observe(ctx)
	if err != nil {
		return o, err
	}
	return withFreeSpace(o, w.dataDir)
}

func withFreeSpace(o joiner.Observation, dataDir string) (_ joiner.Observation, err error) {
	if o.Disk.Running {
		if o.Disk.Free, err = datadir.FreeBesideDatabase(dataDir); err != nil {
			return o, fmt.Errorf("read the free space of the data directory: %w", err)
		}
	}
	return o, nil
}

// reportPlanned reports the steps that a dry run has planned, or returns the error that prevents them.
func (r *Run) reportPlanned(plans []joiner.Plan) error {
	for _, plan := range plans {
		m := plan.Member
		switch plan.Step {
		case joiner.StepMoveLeader:
			r.recordAbout(*m, "move the leadership to %s", nameOf(*m))
		case joiner.StepDefragment:
			r.recordAbout(*m, "defragment %s: %s of %s are in use",
				nameOf(*m), format.Bytes(m.Details.DBInUse), format.Bytes(m.Details.DBSize))
			return nil
		}
	}
	return r.explainNoDefrag(plans[len(plans)-1])
}

// explainNoDefrag returns the error for a plan that ends without a defragmentation. Some risks need the operator's
// consent (--defrag-despite). Without --defrag=now, missing consent is only a warning, because the operator may be
// withholding it on purpose.
func (r *Run) explainNoDefrag(plan joiner.Plan) error {
	plan.Reason = cmp.Or(plan.Detail, plan.Reason)
	switch {
	case plan.Step == joiner.StepDone:
		return nil
	case !plan.NeedsConsent() || r.Defrag.Now:
		return exit.OfPlanWithReason(plan)
	}

	consentChanged := true // a dry run always warns
	if !r.DryRun {
		consentChanged = statedir.RecordConsentRequest(r.Host.Settings().HistoryDir, plan.Text)
	}

	if consentChanged {
		r.Host.Reporter().Warn(fmt.Sprintf("a defragmentation is due, but %s (%s)", plan.Text, plan.Reason), environ.InFile(plan.Advice()))
	}

	return nil
}

// renewEvery is the pause between two renewals of the defragmentation lock.
const renewEvery = 2 * time.Second

// defragAPI is the part of etcdapi.API that is needed to defragment a member and to renew the lock.
type defragAPI interface {
	Defragment(ctx context.Context, cluster joiner.ID, m joiner.Member) error
	DefragmentFollower(ctx context.Context, cluster joiner.ID, m joiner.Member) error
	Serves(ctx context.Context, cluster joiner.ID, m joiner.Member) error
	KeepLock(ctx context.Context, cluster joiner.ID, i *joiner.Lock) error
}

// defragmenter executes joiner.StepDefragment.
type defragmenter struct {
	*Run
	api     defragAPI
	observe host.ObserveFunc
}

// defragmentAndUnlock defragments the member while this host has the defragmentation lock, and then releases the
// lock. If this run is interrupted, etcd keeps defragmenting, so the lock is left to expire.
func (d defragmenter) defragmentAndUnlock(ctx context.Context, p joiner.Policy, plan joiner.Plan, w *host.World) error {
	h := d.Host
	m := *plan.Member
	s, _ := joiner.StatusOf(p, w.Observation())

	began := time.Now()
	w.Report(plan)
	err := d.defragmentLocked(ctx, plan, s.Voters == 1)
	took := time.Since(began).Round(time.Millisecond)
	h.Reporter().History.SaveResult(err)
	if ctx.Err() != nil {
		return exit.NotNow(fmt.Errorf("interrupted: etcd may still be defragmenting, and the defragmentation lock expires within %s", joiner.LockTime))
	}

	joiner.EndDefrag(ctx, p, m, w)
	h.Health().RecordSample(ctx, w.Observation()) // the defragmentation may have caused a leader election, and doctor needs this sample to explain it

	before := m.Details.DBSize
	after := ownMemberIn(p, w.Observation()).Details.DBSize
	shrunk := 0 < after && after < before
	switch {
	case errors.Is(err, etcdapi.ErrNotBegun):
		return exit.NotNow(err)
	case errors.Is(err, errHangs):
		return exit.Refused(err)
	case err != nil && !shrunk: // if the database has shrunk, only the response was lost
		return err
	case after == 0:
		d.recordAbout(m, "defragment %s in %s", nameOf(m), took)
	default:
		d.recordAbout(m, "defragment %s from %s to %s in %s",
			nameOf(m), format.Bytes(before), format.Bytes(after), took)
	}

	return nil
}

// defragmentLocked defragments the member. Whatever the result of that request, it then waits until the member answers
// requests again, has exited, or hangs. isOnlyVoter means that there is no other member to lead the cluster, or to
// process renewals of the lock.
func (d defragmenter) defragmentLocked(ctx context.Context, plan joiner.Plan, isOnlyVoter bool) error {
	h := d.Host
	call := d.api.DefragmentFollower
	if isOnlyVoter {
		call = d.api.Defragment
	}

	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	watcher.Go(func() { cancel(d.keepLock(ctx, plan, isOnlyVoter)) })

	serves := func() bool { return d.api.Serves(ctx, plan.Cluster, *plan.Member) == nil }
	err := call(ctx, plan.Cluster, *plan.Member)
	switch {
	case errors.Is(err, etcdapi.ErrNotBegun):
		return err
	case err == nil:
		d.syncDefrag(*plan.Member) // at once, because the member may save a raft snapshot while it catches up
		return sleep.Until(ctx, host.RetryPause, serves)
	case ctx.Err() == nil:
		h.Log().Warnf("%v: etcd may still be defragmenting, so the defragmentation lock is kept until the member answers requests again", err)
	}

	err = cmp.Or(sleep.Until(ctx, host.RetryPause, serves), err)
	if !errors.Is(err, errHangs) { // the sync would hang on the same disk
		d.syncDefrag(*plan.Member)
	}

	return err
}

// keepLock renews the defragmentation lock while the member is alive. It returns when waiting for the member has become
// pointless, with an error that says why. While it runs, other goroutines may use only the API and the log of d.
func (d defragmenter) keepLock(ctx context.Context, plan joiner.Plan, isOnlyVoter bool) error {
	h := d.Host
	lock := *plan.Lock
	lastUrgentRun := time.Now()
	failing := false
	previous := joiner.DefragLockIsKept

	for {
		sleep.For(ctx, renewEvery)
		if ctx.Err() != nil {
			break
		}

		_, o, err := d.observe(ctx)
		if ctx.Err() != nil {
			break
		}

		progress := joiner.DecideDefragLock(o, plan.Cluster, plan.Member.ID)
		switch {
		case err == nil && !o.Disk.Running:
			return errors.New("etcd has exited during the defragmentation: its log says why")
		case progress == joiner.DefragLockIsLost:
			return errHangs
		case progress == joiner.DefragLockStalls && previous != progress:
			h.Log().Warnf("%s has stopped replicating: the defragmentation lock expires in %s, unless replication resumes",
				nameOf(*plan.Member), joiner.LockTime)
		case progress == joiner.DefragLockIsKept && err == nil && !isOnlyVoter: // an error means that the data directory is unreadable, so the disk is bad
			failed := d.api.KeepLock(ctx, plan.Cluster, &lock)
			if failed != nil && !failing && ctx.Err() == nil {
				h.Log().Warnf("%v: trying again", failed)
			}
			failing = failed != nil
		}
		previous = progress

		if time.Since(lastUrgentRun) >= timerPeriod {
			d.runUrgentTasks(ctx, o, err)
			lastUrgentRun = time.Now()
		}
	}

	return ctx.Err()
}

var errHangs = errors.New("etcd hangs in its defragmentation, or its member was removed, " +
	"so this host gives up the defragmentation lock: check the disk, then restart etcd")

// timerPeriod is how often the timer starts maintain.
const timerPeriod = time.Minute

// runUrgentTasks runs the tasks that cannot wait until a long task has finished. They must run here, because the timer
// does not start maintain again while this run lasts. A failure is only a warning here. If it persists, the next run
// fails.
func (r *Run) runUrgentTasks(ctx context.Context, o joiner.Observation, observeErr error) {
	longTask := r.task
	defer func() { r.task = longTask }()
	r.observation = func() (joiner.Observation, error) { return o, observeErr }

	for _, t := range r.tasks {
		if !t.urgent {
			continue
		}
		if err := r.runTask(ctx, t); err != nil && ctx.Err() == nil {
			r.Host.Log().Warnf("%s: %v", t.name, err)
		}
	}
}
