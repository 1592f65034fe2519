package config

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/internal/ops/clusterconfexec"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// Run is one run of config set or config unset.
type Run struct {
	Host   *host.Host
	Own    *clusterconfexec.Member // nil on a machine that is no member
	Change clusterconf.Change
	// Options are those of the session, except for Yes: Consent covers an outage too.
	Options rolloutexec.Options
	Consent func(ctx context.Context, preview output.Result, question string) error
	// CannotConsent means that Consent will refuse, because nobody can answer its question.
	CannotConsent bool
	// Gather reads the facts by which the change is judged. Without it, only the status and the hosts' reports count.
	Gather func(context.Context, *host.Host, joiner.Status) risk.Facts
	// HasAutoCompaction means that this host is configured with --auto-compaction.
	HasAutoCompaction bool

	facts         risk.Facts
	maintained    maintainedHosts
	session       session
	store         clusterconfstore.Store
	before, after clusterconf.Record
	disinherited  []clusterconf.Name
	hasConsent    bool
	alarm         noSpaceAlarm
	disk          joiner.Disk // as of the last awaitQuorum
	result        Result
}

// session is the part of rolloutexec.Session through which a Run reaches the hosts.
type session interface {
	Status() joiner.Status
	Guard(context.Context, rollout.Task) error
	CheckAll(context.Context, rollout.Task) error
	Run(context.Context, rollout.Task) error
	Outcomes() []rolloutexec.Outcome
	End(context.Context, error) rolloutexec.Result
}

// Do makes the change. The result says how far it got, also with an error.
func (r *Run) Do(ctx context.Context) (Result, error) {
	r.alarm = hostAlarm{r}
	begin := func(o rolloutexec.Options) (session, error) { return rolloutexec.Begin(ctx, r.Host, o) }
	return r.afterMakingRoom(ctx, func() (Result, error) { return r.inSession(ctx, begin) })
}

func (r *Run) inSession(ctx context.Context, begin func(rolloutexec.Options) (session, error)) (Result, error) {
	s, err := host.AwaitQuorum(ctx, r.Host.Settings().Policy, r.Host.Observe)
	if err != nil {
		return Result{}, err
	}

	r.Options.Yes = s.Voters < 3
	options := r.Options
	if r.Own != nil {
		options.OwnHandler = clusterconfexec.Handler{Member: *r.Own}
	}
	options.DryRun = options.DryRun || r.CannotConsent // such a session writes nothing, so no host notices it
	if r.session, err = begin(options); err != nil {
		return Result{}, err
	}

	r.store = clusterconfexec.StoreOf(r.Host, r.session.Status().Cluster)
	r.gatherFacts(ctx, r.session.Status())
	r.maintained = readMaintainedHosts(ctx, r.store)
	err = r.change(ctx)

	r.result.Result = r.session.End(ctx, err)
	r.result.DryRun = r.Options.DryRun
	return r.result, err
}

func (r *Run) change(ctx context.Context) error {
	stored, err := r.read(ctx)
	if err != nil {
		return err
	}

	r.before = stored.Newest.Record
	if err := r.plan(stored); err != nil {
		return err
	}

	// Any other run checks the bucket once the hosts have renewed their reports, so that it sees a line that the
	// operator has just added.
	if r.Options.DryRun || r.CannotConsent {
		if err := r.checkBucket(stored); err != nil {
			return err
		}
	}

	first := r.firstTask()
	if r.Options.DryRun {
		return r.session.Run(ctx, first)
	}

	if r.restartsMembers() { // a refusal because of an old Patroni should not come after the trials and the question
		if err := r.session.Guard(ctx, first); err != nil {
			return err
		}
	}

	if r.CannotConsent {
		return r.ask(ctx)
	}

	if err := r.tryAndAsk(ctx, first); err != nil {
		return err
	}

	return r.rollOut(ctx, r.firstTask()) // the hosts have renewed their reports
}

func (r *Run) firstTask() rollout.Task {
	if r.Change.ConcernsEtcd() {
		return r.task(rollout.ApplySettings)
	}
	return r.task(rollout.StoreSettings)
}

// task returns the task that gives the hosts r.after. Unset names only settings that some host has really
// inherited, and Replaced is set only if this change replaces a line that was not replaced before.
func (r *Run) task(verb rollout.Verb) rollout.Task {
	task := taskFor(verb, r.after)
	task.Unset = format.Join(r.disinherited, " ", func(name clusterconf.Name) string { return string(name) })
	if slices.ContainsFunc(clusterconf.Values(r.after.Replaced).Names(), r.replacesAnew) {
		task.Replaced = r.after.Replaced.Text()
	}
	return task
}

func (r *Run) replacesAnew(name clusterconf.Name) bool {
	return r.after.Replaced[name] != r.before.Replaced[name]
}

// rollOut stores the settings only after every member has run with them, so that a member that crashes meanwhile returns
// to the former ones by itself.
func (r *Run) rollOut(ctx context.Context, first rollout.Task) error {
	if first.Restarts() {
		if err := r.session.Run(ctx, first); err != nil {
			return r.rollBack(ctx, err)
		}
	}

	if err := r.commit(ctx); err != nil {
		return err
	}

	if err := r.session.Run(ctx, r.task(rollout.StoreSettings)); err != nil {
		return exit.Errorf("the cluster has the new settings, and maintain copies them to each host within a minute; until then, %w", err)
	}

	if err := clusterconfexec.ForgetBackups(ctx, r.store, r.Change); err != nil {
		return exit.NotNow(fmt.Errorf("the cluster has the new settings, but %w", err)).
			WithHintf("run this command again").Resumable()
	}

	return r.verifyAndRepair(ctx)
}

func (r *Run) restartsMembers() bool {
	return slices.ContainsFunc(r.Change.Names(), func(name clusterconf.Name) bool {
		changes := r.Change[name] != r.before.Values[name] || slices.Contains(r.disinherited, name) || r.replacesAnew(name)
		return name.IsEtcds() && changes
	})
}

func taskFor(verb rollout.Verb, r clusterconf.Record) rollout.Task {
	return rollout.Task{Verb: verb, Settings: r.Values.Text(), Generation: r.Generation, IfChanged: verb == rollout.ApplySettings}
}

func (r *Run) read(ctx context.Context) (clusterconfstore.Contents, error) {
	stored, err := r.store.Read(ctx, r.Host.Settings().Cluster.Copy)
	if err != nil {
		return stored, exit.NotNow(err)
	}
	return stored, nil
}

// plan checks the change against what the hosts have reported, and describes it in the result.
func (r *Run) plan(stored clusterconfstore.Contents) error {
	return r.planFor(r.session.Status(), stored)
}

func (r *Run) planFor(s joiner.Status, stored clusterconfstore.Contents) error {
	r.after = r.before.After(r.Change, s.Cluster.Members, stored.Reports)
	r.after.Cluster = s.Cluster.ID
	// From here on, the reports show the lines that will yield to the new record as already replaced.
	stored.Reports = r.after.WithYielding(stored.Reports)

	r.disinherited = r.Change.Disinherits(slices.Collect(maps.Values(stored.Reports)))
	r.result.Plan = newPlan(r.Change, r.before.Values, s, stored, r.maintained)
	r.result.Warnings = r.warnings(stored)
	r.result.Generation = r.before.Generation

	if err := r.Change.Check(r.before.Values, stored.Reports); err != nil {
		return exit.Usagef("%w", err)
	}
	if err := r.Change.CheckHarm(r.before.Values, s.Cluster.Members, stored.Reports); err != nil {
		return exit.Refused(fmt.Errorf("nothing was changed: %w", err))
	}
	return nil
}

// tryAndAsk has all hosts check the task. It then plans again, because each host has renewed its report just before.
func (r *Run) tryAndAsk(ctx context.Context, task rollout.Task) error {
	if err := r.session.CheckAll(ctx, task); err != nil {
		return exit.Errorf("nothing was changed: %w", err)
	}

	stored, err := r.read(ctx)
	if err != nil {
		return err
	}

	if err := r.plan(stored); err != nil {
		return err
	}

	if err := r.checkBucket(stored); err != nil {
		return err
	}

	if renewed := r.firstTask(); renewed.Replaced != task.Replaced { // the hosts have not tried that yet
		if err := r.session.CheckAll(ctx, renewed); err != nil {
			return exit.Errorf("nothing was changed: %w", err)
		}
	}

	if task.NeedsAllMembers() {
		r.result.triedBy = len(r.session.Status().Cluster.Members)
	}

	return r.ask(ctx)
}

func (r *Run) ask(ctx context.Context) error {
	if r.hasConsent {
		return nil
	}

	err := r.Consent(ctx, r.result.Plan, "Change the settings?")
	r.hasConsent = err == nil
	return err
}

// rollBack returns the members that have restarted to the cluster's settings, if a host has failed. After an interruption,
// or while a member is down, no further member may stop, so they keep running as they are.
func (r *Run) rollBack(ctx context.Context, cause error) error {
	outcomes := r.session.Outcomes()
	hasBegun := len(outcomes) > 0 && slices.ContainsFunc(outcomes[len(outcomes)-1].Hosts, func(h rolloutexec.HostOutcome) bool {
		return h.State == rollout.Done || h.State == rollout.Failed
	})

	failure, _ := errors.AsType[*exit.Error](cause)
	if failure == nil || !hasBegun {
		return cause
	}

	const unchanged = "the cluster's settings are unchanged"
	if exit.Retryable(cause) {
		return exit.Errorf("%s, but members that have restarted keep the new values until their next start: %w", unchanged, cause)
	}

	form := advice.Form{Verdict: "Rolling back to the former settings."} // the error repeats the cause
	logrole.Message.WithForm(r.Host.Log(), form).Warnf("rolling back, because %s", failure.Message())
	if err := r.session.Run(ctx, taskFor(rollout.ApplySettings, r.before)); err != nil {
		return exit.Refused(fmt.Errorf("%s; %s, but the rollback is not complete: %s", failure.Message(), unchanged, err.Error())).
			WithHintf("once all members are up, run: `elastic-etcd restart --all --if-changed`")
	}

	return exit.Refused(fmt.Errorf("%s; %s, and all members run with them", failure.Message(), unchanged))
}

// commit stores the new values as the next generation.
func (r *Run) commit(ctx context.Context) error {
	if r.before.SetsSameAs(r.after) {
		// The record needs no change, as when the command is repeated after an interruption.
		return nil
	}

	r.after.Generation++
	if err := r.writeRecord(ctx); err != nil {
		return exit.NotNow(fmt.Errorf("the new settings may not have been stored: %w", err)).
			WithHintf("run this command again").Resumable()
	}

	r.result.Generation = r.after.Generation
	return nil
}

// writeRecord reads the record again, because a host may have repaired it during the restarts. That is no conflict, but
// another generation is.
func (r *Run) writeRecord(ctx context.Context) error {
	stored, err := r.read(ctx)
	if err != nil {
		return err
	}
	if stored.Newest.Generation != r.before.Generation {
		return clusterconfstore.ErrConflict
	}

	return r.store.Write(ctx, stored, r.after)
}
