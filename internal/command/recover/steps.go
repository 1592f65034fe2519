package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/keptoff"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

func (r *Recovery) runStep(ctx context.Context, step recovery.Step) error {
	leadsToStart := step == recovery.Prepare || step == recovery.Start
	if err := r.checkWiring(); err != nil && leadsToStart {
		return err
	}

	switch step {
	case recovery.Prepare:
		if text := host.OwnQuotaWarning(r.Settings()); text != "" {
			r.Log().Warn(text)
		}
		return r.prepare(ctx)
	case recovery.Archive:
		return r.archive(ctx)
	case recovery.Start:
		// A plain start would ignore the plan. Install does nothing if FirstAid is nil, or if it has run before.
		if err := r.FirstAid.Install(ctx, r.Log()); err != nil {
			return err
		}
		if err := keptoff.EndOn(ctx, r.Host, r.target); err != nil {
			return err
		}
		return r.start(ctx, step)
	case recovery.Wait:
		r.logOnce(logrole.Activity, step, "etcd is running: waiting until it serves as a single-member cluster")
	case recovery.Mark:
		r.guard.Lift(ctx) // an interrupted run may have configured the host, and left its block
		r.target.EnableIfDisabled(ctx, r.Log())
		if err := keptoff.EndOn(ctx, r.Host, r.target); err != nil { // a boot may have started etcd
			return err
		}
		return r.writeMarker(ctx)
	case recovery.GiveUp:
		r.logOnce(logrole.Message, step, "the members that the plan leaves behind have a quorum: the plan is abandoned, and the data of this host is unchanged")
		return r.diskError(datadir.GiveUpRecovery(r.Settings().Policy.DataDir, r.Settings().Policy.WALDir, r.plan.ID))
	case recovery.Done:
		r.ending.In(r.Log()).Info(r.endedText())
		r.warnOfAlarms()
	}

	return nil
}

// archive is for a host that the plan leaves behind.
func (r *Recovery) archive(ctx context.Context) error {
	err := r.guard.Place(ctx)
	if err == nil {
		err = r.FirstAid.Install(ctx, r.Log())
	}
	if err != nil {
		r.guard.Withdraw(ctx)
		return err
	}

	if err := r.Archive(ctx, joiner.Plan{Step: joiner.StepArchive, RecordRun: true}, r.latest); err != nil {
		return r.diskError(err)
	}
	return keptoff.EndOn(ctx, r.Host, r.target)
}

// checkWiring returns an error if the configured unit would start etcd without elastic-etcd. elastic-etcd applies the
// plan when etcd starts, so without it etcd would run with the old member list.
func (r *Recovery) checkWiring() error {
	if r.config == nil {
		return checkSecondUnit(r.target, conffile.ReadHost("").Config)
	}
	if found := r.target.CheckWiring(r.config); len(found) > 0 {
		return exit.Refused(fmt.Errorf("%s; then run the same command again", found[0].Text))
	}
	return nil
}

// checkSecondUnit refuses a unit that starts etcd without elastic-etcd, on a host whose configuration is for another
// unit. First aid cannot configure it, because a host has only one configuration.
func checkSecondUnit(t *etcdunit.Target, ofHost *conffile.Config) error {
	isSecond := t.Manager != nil && ofHost != nil && ofHost.Unit != t.Name
	if !isSecond || t.RunsApply() || t.Unit.RunsElasticEtcd() || t.Unit.HasDropIn(generator.DropInName) {
		return nil
	}
	return exit.Refused(fmt.Errorf("%s cannot be recovered, because it starts without elastic-etcd, "+
		"and this host is configured for %s", t.Name, ofHost.Unit)).
		WithHintf("to free the configuration, run `elastic-etcd detach`, and then this command again")
}

// prepare makes a backup copy of the data, and then writes the recovery record, a file that tells the next start of
// etcd to apply the plan. The copy comes first, because once the record exists, any start of etcd through elastic-etcd
// rewrites the data.
func (r *Recovery) prepare(ctx context.Context) error {
	p := r.Settings().Policy
	logging.ConsoleOf(r.Log()).SetActivity("copying the data")
	copies, err := datadir.Copy(p.DataDir, p.WALDir, r.plan.Chosen.Taken)
	if err != nil {
		return r.diskError(fmt.Errorf("%w: the data is unchanged; %s, then run the same command again", err, copyHint(err)))
	}

	for _, path := range copies {
		r.Log().Infof("copied the data to %s", path)
	}

	// An unadopted host is configured only now, because the copy often fails on a full disk. With a configuration, the
	// next run would take the cluster for adopted, and would not warn that the other hosts can form the old one again.
	if err := r.FirstAid.Install(ctx, r.Log()); err != nil {
		return err
	}

	return r.diskError(datadir.BeginRecovery(p.DataDir, p.WALDir, joiner.RecoveryRecord{
		Plan:    r.plan.ID,
		Cluster: r.plan.Cluster,
		Member:  r.plan.Chosen.Member,
		Barred:  r.barredIDs(),
	}))
}

// copyStamp is how datadir.Copy writes the time in the name of a copy.
const copyStamp = "20060102T150405Z"

// SaveLastRevisions adds the revisions that the recovery has compacted to the backups. It reads them from the copy of
// the data once the cluster serves again, so that no slow disk or bucket prolongs the outage.
func (r *Recovery) SaveLastRevisions(ctx context.Context) {
	if r.latest.Disk.MemberID != r.plan.Chosen.Member {
		return
	}
	name := "member.before-recovery-" + r.plan.Chosen.Taken.UTC().Format(copyStamp)
	dir := filepath.Join(r.Settings().Policy.DataDir, name)
	lastWrite := cmp.Or(r.plan.Chosen.Written, r.plan.Chosen.Taken)
	snapshots.Replaced{Host: r.Host, Unit: r.target, Observed: r.latest, LastWrite: lastWrite, Dir: dir, WasOutvoted: r.wasOutvoted}.Save(ctx)
}

// copyHint says what helps if the data cannot be copied.
func copyHint(err error) string {
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return "make room there, or copy the data directory to a larger disk and mount that in its place"
	case errors.Is(err, syscall.EROFS):
		return "copy the data directory to another disk and mount that in its place"
	}
	return "fix the cause"
}

// start starts the unit of etcd. Without a unit, the operator or a script has to start etcd.
func (r *Recovery) start(ctx context.Context, step recovery.Step) error {
	if r.target.Manager == nil {
		r.logOnce(logrole.Message, step, "waiting for etcd: start it now in the usual way for this host, through elastic-etcd")
		return nil
	}
	r.logOnce(logrole.Activity, step, "starting "+r.target.Name)
	if err := r.target.Manager.Start(ctx, r.target.Name); err != nil {
		return exit.NotNow(advice.Errorf("%w: run `systemctl status %s` to see why; then run the same command again",
			err, r.target.Name))
	}
	return nil
}

// writeMarker writes the recovery marker, the key that names the members that were left behind, into the cluster. It
// then removes the recovery record from the data directory. With this order, if a run is killed in between, the next
// one simply writes the marker again.
func (r *Recovery) writeMarker(ctx context.Context) error {
	mark := joiner.RecoveryMarker{Plan: r.plan.ID, Member: r.plan.Chosen.Member, Barred: r.barredIDs(), Time: time.Now()}
	if err := r.markers.MarkRecovered(ctx, r.plan.Cluster, mark); err != nil {
		r.warnOfAlarms() // an alarm can be why etcd rejects the write
		return notServingError{err}
	}
	return r.diskError(datadir.EndRecovery(r.Settings().Policy.DataDir, r.plan.ID))
}

// barredIDs returns the IDs of the members that the plan bars from returning.
func (r *Recovery) barredIDs() []joiner.ID {
	ids := make([]joiner.ID, len(r.plan.Barred))
	for i, m := range r.plan.Barred {
		ids[i] = m.ID
	}
	return ids
}

// diskError attaches an exit code to an error from the data directory. It returns nil if err is nil.
func (r *Recovery) diskError(err error) error {
	switch {
	case err == nil:
		return nil
	case datadir.Passing(err):
		return exit.NotNow(err)
	}
	return exit.Refused(err)
}
