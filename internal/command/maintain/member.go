package maintain

import (
	"context"
	"errors"
	"fmt"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// checkData returns an error if this host's data is a copy of another host's or has another history, so that the unit
// shows up in systemctl --failed. Otherwise it records which disks hold the data. The start of etcd normally does that,
// but older versions of elastic-etcd did not.
func checkData(ctx context.Context, r *Run) error {
	o := r.observed()
	if refusal := joiner.DisownedData(r.Host.Settings().Policy, o); refusal != nil {
		r.isDisowned = true
		if o.SelfRepair != nil && r.isEtcdStarting(ctx) { // the advice would be outdated before anybody reads it
			return exit.NotNow(errors.New("this host's data differs from that of the others, and a start of etcd is deciding about its repair"))
		}
		return exit.OfPlanWithReason(*refusal)
	}
	if o.Disk.Running && !r.DryRun {
		r.Host.RecordMounts(o.Disk)
	}
	if o.Disk.Running {
		return nil
	}
	return r.Unit.CheckDataVisible(ctx, generator.OwnUnit(), r.Host.Settings().Policy)
}

func (r *Run) isEtcdStarting(ctx context.Context) bool {
	if r.Unit == nil || r.Unit.Manager == nil {
		return false
	}
	state, err := r.Unit.Manager.State(ctx, r.Unit.Name)
	return err == nil && (state.Active == "activating" || state.Queued)
}

// downSinceAPI is the part of etcdapi.API that is needed to keep the down-since timestamps.
type downSinceAPI interface {
	KeepsDownRecords(ctx context.Context, cluster joiner.ID) bool
	RecordDownRecord(ctx context.Context, s joiner.NewDownRecord) (written bool, err error)
	ForgetDownRecord(ctx context.Context, cluster joiner.ID, f joiner.FoundDownRecord) error
}

// recordUnreachable records in the cluster since when a member has been unreachable, which starts the clock for
// --dead-after. It deletes that record once the member is back. Without a quorum, nothing can be recorded.
func recordUnreachable(ctx context.Context, r *Run) error {
	u := r.observed().DownRecordUpkeep()
	api := r.downSinceAPI

	var errs []error
	for _, f := range u.Delete {
		err := r.Change(fmt.Sprintf("delete the outdated record %s", f.StoredAt), func() error {
			return api.ForgetDownRecord(ctx, u.Cluster, f)
		})
		errs = append(errs, err)
	}

	if len(u.Write) > 0 && !api.KeepsDownRecords(ctx, u.Cluster) {
		u.Write = nil
	}

	for _, s := range u.Write {
		var err error
		written := r.DryRun
		if !r.DryRun {
			written, err = api.RecordDownRecord(ctx, s)
		}
		errs = append(errs, err)
		if written {
			r.RecordAction("record that member %s is unreachable", s.Member)
		}
	}

	if err := errors.Join(errs...); err != nil {
		return exit.NotNow(err)
	}

	return nil
}

// promoteLearner promotes this host's learner if elastic-etcd promote has failed, or was never run.
func promoteLearner(ctx context.Context, r *Run) error {
	o := r.observed()
	m, caughtUp := joiner.CaughtUpLearner(o)
	if !caughtUp || r.isPromoteRunning(ctx) {
		return nil
	}

	plan := joiner.DecidePromotion(r.Host.Settings().Policy, o)
	if !r.DryRun && !isBlocked(plan) {
		var err error
		if plan, o, err = r.Host.RunAsMember(ctx, r.Unit, joiner.TryPromotion); err != nil {
			return err
		}
		r.update(o)
	}

	switch {
	case plan.Reason == joiner.PromoteFull: // in a full cluster, a learner may be meant to stay a learner
		return nil
	case plan.Step == joiner.StepDone, r.DryRun && plan.Step.Changes():
		r.RecordAction("promote the learner %q to a voter", m.Name)
		return nil
	}

	if plan.Step != joiner.StepRefuse {
		plan.Exit = joiner.ExitNotNow
	}

	return exit.Errorf("%q is still a learner: %w", m.Name, exit.OfPlan(plan))
}

func isBlocked(plan joiner.Plan) bool {
	return plan.Step == joiner.StepWait || plan.Step == joiner.StepRefuse
}

// isPromoteRunning reports whether the unit that runs elastic-etcd promote is active. If so, maintain must not promote too,
// because two runs on one host would both count as the owner of the membership lock.
func (r *Run) isPromoteRunning(ctx context.Context) bool {
	if r.Unit.Manager == nil {
		return false
	}
	state, err := r.Unit.Manager.State(ctx, host.PromotionUnit(r.Unit.Name))
	return err == nil && host.IsActiveOrStarting(state)
}
