package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/room"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Member upgrades the etcd of this host, using the installed packages.
type Member struct {
	Host     *host.Host
	Unit     *etcdunit.Target
	Packages etcdbin.Host
	DryRun   bool
}

// gatherFacts observes the cluster, and runs the etcd of each package to find out its release.
func (m Member) gatherFacts(ctx context.Context) (f Facts, err error) {
	f.Policy = m.Host.Settings().Policy
	f.Policy.DropsV2 = f.Policy.DropsV2 || m.Host.Settings().EtcdConf.Get("v2-deprecation") == settings.SkipV2Check
	if f.Observation, err = observeWithV2(ctx, m.Host); err != nil {
		return f, err
	}

	if f.Observation.Disk.V2.Logged {
		r, err := datadir.ReadV2Replay(f.Policy.DataDir, f.Policy.WALDir)
		f.OnlyV2Reads = err == nil && !r.Writes
	}

	for _, p := range m.Packages.Installed() {
		r, err := etcdapi.LocalVersion(ctx, p.Etcd)
		switch {
		case err != nil:
			m.Host.Log().Warnf("the package %s is ignored: %v", etcdbin.PackageName(p.Minor), err)
		case r.Version != p.Minor:
			m.Host.Log().Warnf("the package %s is ignored: %s is etcd %s", etcdbin.PackageName(p.Minor), p.Etcd, r)
		default:
			f.Installed = append(f.Installed, r)
		}
	}

	return f, nil
}

// withAuthState adds whether auth is off, because a warning about the step from etcd 3.4 applies only with auth. It
// asks no later version, because a member with auth logs the question as a failed login.
func withAuthState(ctx context.Context, h *host.Host, o joiner.Observation) joiner.Observation {
	s, _ := joiner.StatusOf(h.Settings().Policy, o)
	if s.Quorum && s.Cluster.Version == (joiner.Version{Major: 3, Minor: 4}) {
		isOn, err := h.API().PatroniKeys.AuthIsOn(ctx, s.Cluster.ID)
		o.AuthIsOff = err == nil && !isOn
	}
	return o
}

// checkRoute returns this host's route, or an error if the host could not complete it. It also checks etcd's settings
// against each release on the route, and adds the warnings to the route.
func (m Member) checkRoute(ctx context.Context, f Facts, first joiner.Version, goal Goal) (Route, error) {
	next, err := m.nextStart(ctx)
	if err == nil {
		err = next.CheckPackages()
	}

	if err != nil {
		return Route{}, exit.Refused(err)
	}

	f.Observation = withAuthState(ctx, m.Host, f.Observation)
	r, err := f.Route(first, goal)
	if err != nil {
		return r, err
	}

	if err := m.Unit.CheckRestartAlone(ctx); err != nil && len(r.Steps) > 0 {
		return r, err
	}

	currentEtcd := startcheck.Program{Version: r.From.Version, Release: r.From}
	if next.Etcd.Binary != "" {
		if installed, _ := etcdapi.LocalVersion(ctx, next.Etcd.Binary); installed == r.From {
			currentEtcd.Path = next.Etcd.Binary
		}
	}

	programs := m.programsOf(r)
	problems := next.Next.CheckRoute(ctx, currentEtcd, programs...)
	if len(programs) > 0 && !slices.ContainsFunc(problems, startcheck.Problem.IsFatal) { // CheckRoute omits the faults that the current etcd has too
		problems = append(problems, slices.DeleteFunc(next.Next.Check(ctx, programs[0]), func(p startcheck.Problem) bool { return !p.IsFatal() })...)
	}

	var faults []string
	for _, p := range problems {
		if p.IsFatal() {
			faults = append(faults, p.String())
		} else {
			r.Warnings = append(r.Warnings, p.String())
		}
	}

	if len(faults) > 0 {
		return r, exit.Refused(errors.New(strings.Join(faults, "; ")))
	}

	return r, checkRoom(f.Policy.DataDir)
}

func (m Member) programsOf(r Route) []startcheck.Program {
	var programs []startcheck.Program
	for _, step := range r.Steps {
		p, _ := etcdbin.Find(m.Packages.Installed(), step.Version)
		programs = append(programs, startcheck.Program{Path: p.Etcd, PackagedBinary: p.Etcd, Version: step.Version, Release: step})
	}
	return programs
}

// tryRoute does a trial start with each release on the route. That takes seconds, so it follows checkRoute and all
// other checks.
func (m Member) tryRoute(ctx context.Context, f Facts, r Route) error {
	if isAtGoal := len(r.Steps) == 1 && !m.isDue(ctx, f, r, r.Steps[0].Version); isAtGoal {
		return nil
	}

	t, err := m.Unit.Reread(ctx)
	if err != nil {
		return exit.Refused(err)
	}

	next, err := m.Host.NextStart(ctx, t)
	if err != nil {
		return exit.Refused(err)
	}

	for _, p := range m.programsOf(r) {
		if err := restart.TryStart(ctx, m.Host, next, m.Unit, p); exit.Retryable(err) {
			return err
		} else if err != nil {
			return exit.Refused(fmt.Errorf("with etcd %s: %w", p.Release, err))
		}
	}

	return nil
}

// nextStart returns the settings that etcd's files contain now, so that the upgrade sees any fixes that the operator
// has made.
func (m Member) nextStart(ctx context.Context) (s settings.Settings, err error) {
	if m.Unit.Manager == nil {
		return s, restart.ErrNoUnit
	}

	t, err := m.Unit.Reread(ctx)
	if err != nil {
		return s, err
	}

	if s, err = m.Host.NextStart(ctx, t); err != nil || !t.Unit.Stale {
		return s, err
	}

	if m.DryRun {
		m.Host.Log().Warnf("the files of %s have changed, and a dry run sees that only after systemctl daemon-reload", t.Name)
		return s, nil
	}

	if err := t.Reload(ctx); err != nil {
		return s, err
	}

	if t, err = t.Reread(ctx); err != nil {
		return s, err
	}

	return m.Host.NextStart(ctx, t)
}

// checkRoom requires the space of the WAL file that each start allocates. In addition, a new minor version writes a raft
// snapshot and converts the database.
func checkRoom(dataDir string) error {
	if free, err := datadir.FreeBesideDatabase(dataDir); err == nil && free < room.WALFile {
		return exit.NotNow(fmt.Errorf("the disk of %s has %s free, and the new etcd needs %s to start: free some space",
			dataDir, format.Bytes(free), format.Bytes(room.WALFile)))
	}
	return nil
}

// isDue reports whether this host still has to upgrade to the minor version step.
func (m Member) isDue(ctx context.Context, f Facts, r Route, step joiner.Version) bool {
	if len(r.Steps) == 0 || r.Steps[0].Version != step {
		return false
	}

	record, _ := m.Packages.Read()
	// Even with the right release, the step is due if etcd does not run from our package yet, or if an interrupted run
	// has left its upgrade unfinished.
	if r.From != r.Steps[0] || !record.InUse || record.Minor != step || record.Upgrade != nil {
		return true
	}

	t, err := m.Unit.Reread(ctx)
	if err != nil || !t.Unit.Up {
		return true
	}

	changes, _ := restart.PendingChanges(ctx, m.Host, t, f.Observation) // a package may bring another build of the same release
	return slices.ContainsFunc(changes, func(c restart.Change) bool { return c.Kind == restart.Binary })
}

// upgradeOneStep replaces this host's etcd by the first package on its route.
func (m Member) upgradeOneStep(ctx context.Context, f Facts, r Route, acceptOutage bool, confirmation restart.Confirmation) error {
	from := r.From.Version
	to := r.Steps[0]
	record, _ := m.Packages.Read()
	if u := record.Upgrade; u != nil && u.To == to.Version && u.Tried && r.From == to { // an earlier run was interrupted just before it finished
		return m.finish(to)
	}

	err := m.await(ctx, func(o joiner.Observation) error {
		f.Observation = o
		return f.CheckReplacement(to)
	})

	if err == nil {
		err = m.forceRaftSnapshot(ctx, f.Observation.Disk, from, to.Version)
	}

	if err != nil {
		return err
	}

	result, err := restart.Run(ctx, m.Host, m.Unit, restart.Options{
		Confirmation: confirmation,
		Yes:          acceptOutage,
		DryRun:       m.DryRun,
		Before: func(context.Context) error {
			if err := m.Packages.BeginUpgrade(from, to.Version); err != nil {
				return exit.WriteFailed(fmt.Errorf("record the upgrade: %w", err))
			}
			return nil
		},
		Undo: func(ctx context.Context, stopped bool) (bool, error) {
			return undo(m.Packages, stopped, func() error { return m.checkRollback(ctx, from) })
		},
	})

	if errors.Is(err, serving.ErrLost) && result.Action != restart.None { // the new etcd is running despite the error
		return errors.Join(err, m.finish(to))
	}

	if err != nil || m.DryRun {
		return err
	}

	return m.finish(to)
}

// undo implements restart.Options.Undo. It abandons the upgrade, unless the new etcd has started and checkRollback
// forbids going back.
//
// If stopped is false, the restart has failed while the old etcd was still running. If it is true, the old etcd has
// stopped, and the new one has failed. The caller then starts etcd once more, but only if undone is true and err is
// nil. Otherwise etcd stays as it is, and the caller reports the failure of the restart.
func undo(packages etcdbin.Host, stopped bool, checkRollback func() error) (undone bool, err error) {
	r, _ := packages.Read()
	if r.Upgrade == nil { // systemd has retried, and that start has already gone back to the old etcd
		return true, nil
	}

	// Tx is set by the first start of the new etcd, and is kept if the upgrade is begun again.
	if stopped || r.Upgrade.Tx != 0 { // an earlier attempt may have opened the data
		if err := checkRollback(); err != nil {
			// The hint begins with restart because upgrade needs a quorum, which a cluster of one or two voters has
			// only once this member runs.
			return false, exit.Refused(err).WithHint(advice.Of("correct the cause, and run on that host: "+
				"`elastic-etcd restart --if-changed && elastic-etcd upgrade --this-host --to=%s`",
				r.Upgrade.To.String()).On(advice.ThoseHosts))
		}
	}

	overwritten := r.InUse && r.Minor == r.Upgrade.To // a patch release replaces the older one, so there is nothing to go back to
	return !overwritten, packages.AbandonUpgrade()
}

func (m Member) finish(to joiner.Release) error {
	if m.DryRun {
		return nil
	}
	if err := m.Packages.FinishUpgrade(to.Version); err != nil {
		return exit.Refused(fmt.Errorf("%w: journalctl -u %s says why", err, format.ShellWord(m.Unit.Name)))
	}
	return nil
}

// checkRollback returns nil if it is safe to start the old etcd again after the new one has failed.
func (m Member) checkRollback(ctx context.Context, from joiner.Version) error {
	s, _, err := host.AwaitStatus(ctx, m.Host.Settings().Policy, m.Host.Observe)
	failed := etcdbin.FailedUpgrade{From: from, HasOpenedData: m.Packages.MayHaveOpenedData(m.Host.Settings().Policy.DataDir), Self: s.Self}
	if err == nil && s.Quorum {
		failed.Cluster = &s.Cluster
	}
	return etcdbin.CheckRollback(failed)
}

// await polls the cluster until the function condition returns nil or a permanent error, or until --timeout expires. In
// a rolling operation, the coordinator displays this wait, and limits it by its own --timeout.
func (m Member) await(ctx context.Context, condition func(joiner.Observation) error) error {
	end := time.Now().Add(m.Host.Settings().Timeout)
	loggedReason := ""
	reporter := m.Host.Reporter()
	defer reporter.Waiting("")
	for {
		_, o, err := m.Host.Observe(ctx)
		if err != nil {
			return exit.Refused(err)
		}
		err = condition(o)
		if err == nil || exit.Code(err) != joiner.ExitNotNow || m.DryRun || time.Now().After(end) {
			return err
		}
		if why := exit.Errorf("%w", err).Message(); why != loggedReason {
			reporter.Waiting(why)
			loggedReason = why
		}
		sleep.For(ctx, host.RetryPause)
		if ctx.Err() != nil {
			return exit.Errorf("interrupted: %w", err).Resumable()
		}
	}
}

// awaitFacts waits until the cluster has a quorum and a version, and then calls gatherFacts. The wait is needed because
// other hosts may be restarting.
func (m Member) awaitFacts(ctx context.Context) (Facts, error) {
	err := m.await(ctx, func(o joiner.Observation) error {
		s, err := Facts{Policy: m.Host.Settings().Policy, Observation: o}.status()
		if err == nil && o.Disk.Running && !releaseOf(s.Own()).Known() {
			return exit.NotNow(errors.New("the etcd of this host is running, but does not report its version: elastic-etcd status shows why"))
		}
		return err
	})
	if err != nil {
		return Facts{}, err
	}
	return m.gatherFacts(ctx)
}

// Check implements rolloutexec.Handler. It checks the whole route, from the task's version to its goal.
func (m Member) Check(ctx context.Context, t rollout.Task) (due bool, err error) {
	f, route, step, err := m.plan(ctx, t)
	return err == nil && m.isDue(ctx, f, route, step), err
}

// Do implements rolloutexec.Handler. It upgrades this host to the task's version.
func (m Member) Do(ctx context.Context, t rollout.Task, confirmation restart.Confirmation) error {
	f, route, step, err := m.plan(ctx, t)
	if err != nil || !m.isDue(ctx, f, route, step) {
		return err
	}
	for _, warning := range route.Warnings {
		m.Host.Log().Warn(format.Printable(warning))
	}
	return m.upgradeOneStep(ctx, f, route, t.Outage, confirmation)
}

func (m Member) plan(ctx context.Context, t rollout.Task) (f Facts, r Route, step joiner.Version, err error) {
	goal, err := ParseGoal(t.Goal)
	if err == nil {
		step, err = etcdbin.ParseMinor(t.Version)
	}

	if err == nil {
		f, err = m.awaitFacts(ctx)
	}

	if err == nil {
		r, err = m.checkRoute(ctx, f, step, goal)
	}

	if err == nil {
		err = m.tryRoute(ctx, f, r)
	}

	return f, r, step, err
}

// observeWithV2 returns a conclusive observation that includes the data of the v2 API, which etcd 3.6 and later no
// longer have.
func observeWithV2(ctx context.Context, h *host.Host) (joiner.Observation, error) {
	_, o, err := host.AwaitStatus(ctx, h.Settings().Policy, h.Observe)
	if err != nil {
		return o, err
	}

	for i, c := range o.Clusters {
		if c.MayHaveV2() {
			o.Disk.V2 = host.OwnV2(h.Settings().Policy, o.Disk)
			o.Clusters[i].V2 = h.API().Probes.V2Data(ctx, c.ID)
		}
	}
	return o, nil
}
