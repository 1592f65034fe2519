// Package repair replaces the data of this host's member with a copy from the others. It checks, stops etcd, archives
// the data, starts etcd, and waits until the new member votes. Each step can be repeated, so the same command completes
// one that was interrupted.
//
// The start does the change of the membership, as on a host that has lost its disk. Without a unit, the operator stops
// and starts etcd, and this package only archives the data.
package repair

import (
	"context"
	"os"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/guard"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/keptoff"
	"github.com/sttts/elastic-etcd/internal/ops/restore"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/rules/startblock"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// Repair is one run of the command.
type Repair struct {
	host     *host.Host
	unit     *etcdunit.Target
	firstAid *firstaid.Config // nil unless the host is unadopted, and can be configured
	guard    *guard.Guard

	stopsEtcd, startsEtcd bool

	hasStopped bool // this run has stopped a unit that was running or starting
}

// New returns a repair that has changed nothing yet.
func New(ctx context.Context, h *host.Host, t *etcdunit.Target, firstAid *firstaid.Config) *Repair {
	r := &Repair{host: h, unit: t, firstAid: firstAid, guard: &guard.Guard{}}
	if otherDir, _ := restore.CompareDataDir(ctx, h, t); t.Manager == nil || otherDir != "" {
		return r
	}

	// A boot script outside of the unit has to decide again before the next start, so such a unit is left alone.
	r.guard = guard.Of(h, t)
	r.startsEtcd = firstAid != nil || t.RunsApply() || t.Unit.RunsElasticEtcd()
	r.stopsEtcd = r.startsEtcd || r.guard.IsNeeded()
	return r
}

// Policy returns the policy with which the repair is checked.
func (r *Repair) Policy() joiner.Policy {
	p := r.host.Settings().Policy
	p.StopsEtcd = r.stopsEtcd
	return p
}

// Run returns the last plan, and the observation of its check. It changes nothing without Policy.Consents.
func (r *Repair) Run(ctx context.Context) (joiner.Plan, joiner.Observation, error) {
	if disk, _ := r.host.ReadDisk(); disk.HasReplaced(r.Policy().OnlyMembers) { // the check reports the error
		plan, err := r.awaitEarlierRepair(ctx)
		return plan, joiner.Observation{}, err
	}

	plan, o, err := r.host.Run(ctx, func(ctx context.Context, _ joiner.Policy, w joiner.World) (joiner.Plan, error) {
		return joiner.CheckRepair(ctx, r.Policy(), w)
	})
	if err == nil {
		r.showDifferences(ctx, o)
	}
	if err == nil && r.firstAid != nil && plan.Reason == joiner.RepairUnasked {
		r.host.Log().Info(firstaid.Effect)
	}

	hasPassed := plan.Step == joiner.StepArchive || plan.Reason == joiner.RepairDone
	if err == nil && hasPassed && r.Policy().Consents {
		plan, err = r.replaceData(ctx, o)
	}
	return plan, o, err
}

// replaceData follows a check that has passed with the observation o.
func (r *Repair) replaceData(ctx context.Context, o joiner.Observation) (joiner.Plan, error) {
	plan, o, err := r.archive(ctx, o)
	if err != nil || plan.Reason != joiner.RepairDone {
		r.giveUp(ctx)
		return plan, err
	}

	if err := keptoff.EndOn(ctx, r.host, r.unit); err != nil {
		return plan, err
	}

	if !r.startsEtcd {
		r.guard.WarnOfBlock(advice.Of("once you have added its member by hand, and set initial-cluster-state=existing, "+
			"allow it to start: `%s`", startblock.Lift(r.unit.Name)))
		return plan, nil
	}
	return r.start(ctx, o)
}

// archive decides again once etcd has stopped, because the check could only predict that.
func (r *Repair) archive(ctx context.Context, o joiner.Observation) (joiner.Plan, joiner.Observation, error) {
	if err := r.guard.Place(ctx); err != nil {
		return joiner.Plan{}, o, err
	}
	if err := r.stop(ctx, o); err != nil {
		return joiner.Plan{}, o, err
	}

	// The configuration comes before the archive, because it lists the members that only the data may know.
	configure := func(ctx context.Context) error { return r.firstAid.Install(ctx, r.host.Log()) }
	plan, o, err := r.host.Run(ctx, r.guard.Before(joiner.RunRepair, configure))
	if err == nil && plan.Reason == joiner.RepairDone { // there may have been nothing to archive
		err = configure(ctx)
	}
	return plan, o, err
}

// stop also stops a unit whose etcd is down, because systemd may be about to start it again.
func (r *Repair) stop(ctx context.Context, o joiner.Observation) error {
	if !r.stopsEtcd {
		return nil
	}

	p := r.host.Settings().Policy
	if r.unit.Unit.MainPID != 0 && o.IsHealthyVoter(p) {
		release, err := r.takeRestartLock(ctx, p)
		if err != nil {
			return err
		}
		defer release() // once the member is down, the quorum rule keeps other hosts from stopping
	}

	if err := ctx.Err(); err != nil {
		return exit.NotNow(advice.Errorf("interrupted: etcd was not stopped"))
	}

	logrole.Activity.In(r.host.Log()).Info("stopping " + r.unit.Name)
	r.hasStopped = r.unit.Unit.Up
	if o.Disk.Running { // otherwise doctor would take the stop for a crash
		r.host.Health().Annotate(o, incident.Restart)
	}
	r.host.CloseIdleConnections() // a stopping etcd waits a second for an idle HTTP/2 connection
	if err := r.unit.Manager.StopAndWait(ctx, r.unit.Name); err != nil {
		return exit.NotNow(err)
	}
	return nil
}

// takeRestartLock keeps two hosts from stopping at once, and hands the leadership over.
func (r *Repair) takeRestartLock(ctx context.Context, p joiner.Policy) (release func(), err error) {
	if err := r.unit.CheckRestartAlone(ctx); err != nil {
		return nil, err
	}

	p.Restart = &joiner.Restart{Began: joiner.Duration(time.Now().UnixNano()), PID: os.Getpid()}
	plan, o, err := r.host.Run(ctx, func(ctx context.Context, _ joiner.Policy, w joiner.World) (joiner.Plan, error) {
		return joiner.RunRestart(ctx, p, w)
	})
	if err == nil {
		err = exit.UnlessDone(plan)
	}
	return func() { joiner.EndRestartLock(ctx, p, o, host.NewWorld(r.host)) }, err
}

// giveUp leaves the host as it has found it, if the data is still there.
func (r *Repair) giveUp(ctx context.Context) {
	if disk, err := r.host.ReadDisk(); err != nil || (disk.State == joiner.DiskFresh && len(disk.Archives) > 0) {
		r.guard.WarnOfBlock(advice.Rerun("remove the cause, and run this command again"))
		return
	}

	r.guard.Withdraw(ctx)
	if !r.hasStopped {
		return
	}

	// The connection to systemd closes when ctx is canceled.
	ctx = context.WithoutCancel(ctx)
	unit, err := r.unit.Reconnect(ctx)
	if err == nil {
		defer unit.Close()
		err = unit.Manager.RequestStart(ctx, unit.Name)
	}
	if err != nil {
		logrole.Warnf(r.host.Log(), "etcd is stopped, and its data is unchanged (%v): run `systemctl start %s`", err, r.unit.Name)
		return
	}
	r.host.Log().Infof("starting %s again, with its data unchanged", r.unit.Name)
}
