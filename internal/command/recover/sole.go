package recover

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// Consent shows a text, and returns an error unless the operator answers the question with yes.
type Consent func(ctx context.Context, preview output.Result, question string) error

var errInterrupted = exit.NotNow(errors.New("interrupted: the data is unchanged"))

// RunAsSoleSurvivor makes a plan from the data of this host alone, and applies it. It continues a recovery that was
// interrupted, and only checks one that is complete.
func (r *Recovery) RunAsSoleSurvivor(ctx context.Context, declared recovery.Options, consent Consent) (output.Result, error) {
	r.ending = logrole.Detail // the result repeats it
	r.ReadAhead(ctx)
	_, o, err := host.AwaitStatus(ctx, r.Settings().Policy, r.Observe)
	if err != nil {
		return nil, err
	}

	c, hasQuorum := ownCluster(o)
	switch {
	case o.Disk.Recovery != nil:
		err = r.resume(ctx, o.Disk.Recovery.Plan, declared)
	case hasQuorum:
		err = r.checkAlreadyRecovered(ctx, c, declared)
	default:
		err = r.begin(ctx, o, declared, consent)
	}

	if err != nil {
		return nil, r.adviseComparison(err)
	}

	err = r.writeTestKey(ctx)
	r.SaveLastRevisions(ctx) // an alarm that rejects writes does not prevent that
	if err != nil {
		return nil, err
	}

	if len(c.Members) <= 1 { // if the command is repeated, others may have joined
		recovered, _ := ownCluster(r.latest)
		newHost := newHostStep(r.plan, recovered, risk.DescribeHost(r.Settings(), r.latest))
		r.found.rejoin = rejoinSteps(r.plan, r.Settings().IssuesCertificates() && !r.Settings().Policy.HasHook, newHost)
		if r.isUnadopted() {
			r.found.rejoin = unadoptedRejoinSteps(r.plan, r.Reporter().Invocation)
		} else if r.isAdoptedAlone() && len(r.plan.Barred) > 0 {
			r.found.rejoin = append(r.found.rejoin, ifUnadoptedStep(r.plan))
		}
	}

	return r.recovered(), nil
}

// resume continues the plan that is recorded in the data. The operator has already agreed to it.
func (r *Recovery) resume(ctx context.Context, id string, declared recovery.Options) (err error) {
	if r.plan, err = ReadPlan(planFile(r.Settings().Policy.DataDir, id)); err != nil {
		return recovery.Refusal{
			Reason: recovery.OtherPlan,
			Text:   fmt.Sprintf("plan %q is in progress on this host: %v", id, err),
		}.WithHint(advice.Of("to continue it, pass its file to elastic-etcd recover apply"))
	}
	if _, err := recovery.ChooseSole(r.plan.Chosen, declared); err != nil {
		return err
	}
	r.Log().Info("continuing the recovery that was interrupted")
	r.found = r.inspectData()
	return r.Run(ctx, r.plan.ID)
}

// checkAlreadyRecovered refuses a cluster that has a quorum, unless the same command has recovered it on this host.
func (r *Recovery) checkAlreadyRecovered(ctx context.Context, c joiner.Cluster, declared recovery.Options) error {
	mark, err := r.markers.RecoveryMarker(ctx, c.ID)
	if err != nil || mark == nil {
		return refuseQuorum(c.ID)
	}

	if r.plan, err = ReadPlan(planFile(r.Settings().Policy.DataDir, mark.Plan)); err != nil {
		return refuseQuorum(c.ID)
	}

	if _, err := recovery.ChooseSole(r.plan.Chosen, declared); err != nil {
		return refuseQuorum(c.ID)
	}

	r.Log().Infof("the cluster was already recovered from this host at %s UTC, and has a quorum", mark.Time.UTC().Format(time.DateTime))
	r.alarms = r.alarmAdvice(c)
	r.warnOfAlarms()
	return nil
}

// begin changes nothing until the operator has agreed.
func (r *Recovery) begin(ctx context.Context, o joiner.Observation, declared recovery.Options, consent Consent) error {
	r.OmitUnreachedWarning() // the preview ends with the same warning

	if err := r.preview(ctx, o, declared); err != nil {
		return err
	}

	r.found = r.inspectData()
	r.inspectDependents(ctx)
	r.logFindings()
	r.hasShownFindings = true
	shown := preview{Plan: r.plan, found: r.found, isUnadopted: r.FirstAid != nil, isAdoptedAlone: r.isAdoptedAlone()}
	if err := consent(ctx, shown, "Recover the cluster from this host?"); err != nil {
		return err
	}

	// The operator may have taken minutes to answer, and the other members may be back.
	_, o, err := r.Observe(ctx)
	if err != nil {
		return exit.Refused(err)
	}

	if err := r.preview(ctx, o, declared); err != nil {
		return err
	}

	// This comes before the stop, so that it also holds if the command is killed. See leaveStopped for the reason.
	if err := r.guard.Place(ctx); err != nil {
		return err
	}

	// A stop writes to the log too, but without a quorum it adds no revision.
	written := datadir.LogWritten(r.Settings().Policy.DataDir, r.Settings().Policy.WALDir)
	if err = r.stop(ctx); err == nil {
		err = r.planAndRun(ctx, declared, written)
	}

	switch d, unread := r.ReadDisk(); {
	case err == nil || unread != nil || d.Recovery != nil:
		return err
	case d.Running: // the stop has failed
		r.guard.Withdraw(ctx)
		return err
	}

	if r.FirstAid != nil || r.guard.IsNeeded() {
		return r.leaveStopped(err)
	}

	if r.target.Unit.Up {
		r.undoStop(ctx)
	}
	return err
}

// preview makes a provisional plan, and returns any refusal that can be foreseen without stopping etcd.
func (r *Recovery) preview(ctx context.Context, o joiner.Observation, declared recovery.Options) error {
	if err := r.checkWiring(); err != nil {
		return err
	}

	if err := checkMayStop(o, r.target.Manager != nil && r.target.Unit.Up); err != nil {
		return err
	}

	if err := r.checkNextStart(ctx); err != nil {
		return err
	}

	s, err := r.provisionalSurvivor(o)
	if err != nil {
		return err
	}

	if r.plan, err = recovery.ChooseSole(s, declared); err != nil {
		return err
	}

	r.seen = recovery.Host{Cluster: s.Cluster, Member: s.Member, Data: s} // as it will be after the stop
	if err := r.observeOldMembers(ctx, o, &r.seen); err != nil {
		return err
	}

	if ctx.Err() != nil { // the probes were cut short, so they prove nothing
		return errInterrupted
	}

	if _, err = r.plan.Next(r.seen, r.plan.ID); err != nil {
		return err
	}
	return r.checkBackups(ctx, s)
}

// checkNextStart keeps a running etcd up if its unit has been edited, so that it would not start on the same data again.
func (r *Recovery) checkNextStart(ctx context.Context) error {
	if r.target.Manager == nil || r.target.Unit.MainPID == 0 {
		return nil
	}

	next, err := r.NextStart(ctx, r.target)
	if err != nil { // this command may lack flags that the start has
		r.Log().Debugf("the next start cannot be checked: %v", err)
		return nil
	}
	return checkSameData(r.Settings().Policy, next.Policy)
}

func checkSameData(running, next joiner.Policy) error {
	resolve := func(p joiner.Policy) (dirs [2]string) {
		for i, dir := range []string{p.DataDir, cmp.Or(p.WALDir, filepath.Join(p.DataDir, "member", "wal"))} {
			target, _ := filepath.EvalSymlinks(dir) // the new one may not exist
			dirs[i] = cmp.Or(target, dir)
		}
		return dirs
	}

	for i, dir := range resolve(running) {
		if other := resolve(next)[i]; other != dir {
			return exit.Refused(fmt.Errorf("etcd was not stopped, because it runs on %q, and its next start would use %q", dir, other)).
				WithHintf("undo that change of etcd's settings, run `systemctl daemon-reload`, and then the same command again")
		}
	}
	return nil
}

func (r *Recovery) provisionalSurvivor(o joiner.Observation) (recovery.Survivor, error) {
	if o.Disk.Running {
		return onThisHost(runningSurvivor(o), r.target.Name, r.Settings().Policy.Group), nil
	}
	return r.readSurvivor()
}

func (r *Recovery) readSurvivor() (recovery.Survivor, error) {
	p := r.Settings().Policy
	s, err := r.ReadSurvivor()
	if err != nil {
		return s, new(WhyNoSurvivor(err, r.target.Name))
	}

	// An earlier run may have configured this host and then failed, but the other hosts are as they were.
	s.Unadopted = r.FirstAid != nil || firstChosen(p.DataDir, s).Unadopted
	return onThisHost(s, r.target.Name, p.Group), nil
}

// planAndRun makes the final plan from the data of the stopped etcd, saves it, and applies it. The parameter
// written is when etcd last wrote to its log before it was stopped.
func (r *Recovery) planAndRun(ctx context.Context, declared recovery.Options, written time.Time) error {
	s, err := r.readSurvivor()
	if err != nil {
		return err
	}

	if ctx.Err() != nil {
		return errInterrupted
	}

	dataDir := r.Settings().Policy.DataDir
	s.Written = written

	// The copy of the data is named after Taken, so a repeated run completes an interrupted copy, and does not need the
	// space for another.
	first := firstChosen(dataDir, s)
	s.Taken, s.Written = first.Taken, first.Written
	if r.plan, err = recovery.ChooseSole(s, declared); err != nil {
		// The log has a membership change that the running etcd did not show, so the next preview would be wrong again.
		r.Log().Warn("etcd's log differs from what the running etcd reported: stop etcd yourself before you run recover again")
		return err
	}

	if err := writePlan(dataDir, r.plan); err != nil {
		return r.diskError(fmt.Errorf("%w: the data is unchanged; %s, then run the same command again", err, copyHint(err)))
	}

	return r.Run(ctx, r.plan.ID)
}

// stop stops the unit even if no etcd is running, because systemd may be about to retry a start.
func (r *Recovery) stop(ctx context.Context) error {
	if r.target.Manager == nil {
		return nil
	}
	logrole.Activity.In(r.Log()).Info("stopping " + r.target.Name)
	if err := r.target.Manager.StopAndWait(ctx, r.target.Name); err != nil {
		return exit.NotNow(fmt.Errorf("%w: run the same command again", err))
	}
	return nil
}

// undoStop starts etcd again if the recovery failed before it changed the data, so that the cluster gets its quorum back
// if another member returns. It does not wait, because without a quorum the start does not complete.
func (r *Recovery) undoStop(ctx context.Context) {
	err := ctx.Err()
	if err == nil {
		err = r.target.Manager.Restart(ctx, r.target.Name)
	}
	if err != nil {
		r.Log().Warnf("etcd is stopped, and its data is unchanged (%v): run the same command again, or systemctl start --no-block %s", err, r.target.Name)
		return
	}
	r.Log().Infof("starting %s again, with its data unchanged", r.target.Name)
}

var testKey = records.WriteTest.Name

// writeTestKey writes a key and deletes it. A quorum does not prove that clients can write, because an alarm may be active.
func (r *Recovery) writeTestKey(ctx context.Context) error {
	if c, _ := ownCluster(r.latest); c.API == "v2" { // etcd 2 has no alarms, and has accepted the write of the recovery marker
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, r.Settings().Timeout)
	defer cancel()
	store := r.Store(r.plan.Cluster)
	err := store.Put(ctx, etcdapi.Key{Name: testKey})
	if err == nil {
		err = store.Delete(ctx, testKey)
	}

	switch {
	case err == nil:
		return nil
	case len(r.alarms) > 0:
		return exit.Refused(fmt.Errorf("the cluster has a quorum, but rejects writes: %w: clear the alarm as shown above; then run the same command again", err))
	}

	return exit.NotNow(fmt.Errorf("the cluster has a quorum, but a write failed: %w: run the same command again", err))
}

// planFile returns where a sole survivor keeps its plan, in the format of recover plan. A later run needs the file,
// because the plan cannot be made again once the data has been rewritten. The ID may come from the cluster.
func planFile(dataDir, id string) string {
	return filepath.Join(dataDir, "recovery-"+url.PathEscape(id)+".json")
}

func writePlan(dataDir string, p recovery.Plan) error {
	var b bytes.Buffer
	if err := format.WriteJSON(&b, p); err != nil {
		return err
	}
	_, err := atomicfile.Write(planFile(dataDir, p.ID), b.Bytes(), 0o644)
	return err
}

// firstChosen returns the survivor in the first plan that was made from the same data, or s if there is no such plan.
func firstChosen(dataDir string, s recovery.Survivor) recovery.Survivor {
	files, _ := filepath.Glob(filepath.Join(dataDir, "recovery-*.json"))
	for _, file := range files {
		if p, err := ReadPlan(file); err == nil && p.Chosen.SameData(s) {
			return p.Chosen
		}
	}
	return s
}
