package upgrade

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// Run is one run of `elastic-etcd upgrade`.
type Run struct {
	Member
	Goal          Goal
	Yes           bool // accept the outage of a cluster of one or two voters
	Snapshots     backup.Saver
	IgnorePatroni bool
	Root          string // the root directory of this host's files
	// Printer gets the route before anything is changed, and the path of the snapshot.
	Printer output.Printer
	// Ask is called after the route of the whole cluster is printed. It is nil if nobody can answer.
	Ask func(ctx context.Context, question string) bool

	result Result
}

// Result is the output of the command, which docs/reference/json.md documents.
type Result struct {
	rolloutexec.Result
	From     []string `json:"from"`  // the releases of the members
	Route    []string `json:"route"` // the steps
	Warnings []string `json:"warnings"`
	Snapshot *string  `json:"snapshot"`
	Changed  bool     `json:"changed"` // an etcd was replaced or, in a dry run, would be

	ofFormerEtcd string // the last warning, which is printed with the result
	isDowngrade  bool   // a member ran a newer minor version than the goal
}

// WholeCluster upgrades all members to the goal, with one rolling operation for each minor version.
func (r *Run) WholeCluster(ctx context.Context) (Result, error) {
	r.begin("upgrade --to " + r.Goal.String())
	return r.end(r.wholeCluster(ctx))
}

func (r *Run) wholeCluster(ctx context.Context) error {
	f, err := r.gatherFacts(ctx)
	observed, _ := joiner.StatusOf(f.Policy, f.Observation)
	_, outdated := etcdbin.Outdated(observed.Cluster.Version) // a secret would not help then, and FirstStep says why
	if !r.Host.Settings().CanSign() && !outdated {
		return exit.Refused(errors.New("upgrade needs a cluster with a secret, because its requests to the other hosts must be signed")).
			WithHint(advice.Of("give an adopted cluster a secret with elastic-etcd adopt --all, "+
				"or upgrade by one minor version at a time; for the last step, run this on each host, "+
				"which is safe to do on all hosts at the same time: `elastic-etcd upgrade --this-host --to=%s`", r.Goal).
				On(advice.EachHost))
	}

	if err != nil {
		return err
	}

	first, err := f.FirstStep(r.Goal)
	if err != nil {
		return err
	}

	route, err := r.checkRoute(ctx, f, first, r.Goal)
	if err != nil {
		return r.cannotUpgrade(err)
	}

	status, _ := f.status()
	seemsAtGoal := !r.isDue(ctx, f, route, first) && allRun(status, route.From) && route.From.Version == r.Goal.Minor
	if !seemsAtGoal {
		r.printRoute(f, status.Cluster.Members, first, route)
		restart.WarnOfAllDependents(ctx, r.Host.Log(), r.Host.Store(status.Cluster.ID), r.Unit, status)
		if err := r.confirm(ctx); err != nil {
			return err
		}
	}

	session, err := rolloutexec.Begin(ctx, r.Host, rolloutexec.Options{Title: r.result.Command, DryRun: r.DryRun, Yes: r.Yes, IgnorePatroni: r.IgnorePatroni})
	if err != nil {
		return err
	}

	switch err = r.tryRoute(ctx, f, route); {
	case err != nil:
		err = r.cannotUpgrade(err)
	case seemsAtGoal: // ask the hosts anyway: only they know whether etcd runs from the newest build of its package
		err = r.upgradeChangedHosts(ctx, session, first)
	default:
		err = r.procedureOf(session).run(ctx, status.Cluster.Version, first, r.Goal)
	}

	r.result.Result = session.End(ctx, err)
	r.result.Changed = slices.ContainsFunc(r.result.Orders, func(o rolloutexec.Outcome) bool {
		return slices.ContainsFunc(o.Hosts, func(h rolloutexec.HostOutcome) bool { return h.Took != nil || h.State == rolloutexec.Planned })
	})

	return err
}

// confirm asks a person, because an upgrade is hard to undo. Without a terminal, the upgrade goes ahead, as the
// Ansible role needs.
func (r *Run) confirm(ctx context.Context) error {
	if r.Ask == nil || r.Yes || r.DryRun {
		return nil
	}

	isAgreed := r.Ask(ctx, fmt.Sprintf("Switch all members to etcd %s? That is hard to undo. [y/N] ", r.Goal))
	if !isAgreed {
		return exit.Declined()
	}
	return nil
}

func (r *Run) cannotUpgrade(cause error) error {
	return fmt.Errorf("this host cannot upgrade to %s, and nothing was changed: %w", r.Goal, cause)
}

func allRun(s joiner.Status, r joiner.Release) bool {
	return !slices.ContainsFunc(s.Cluster.Members, func(m joiner.Member) bool { return releaseOf(m) != r })
}

func upgradeTask(step joiner.Version, goal Goal) rollout.Task {
	return rollout.Task{Verb: rollout.Upgrade, Version: step.String(), Goal: goal.String()}
}

// upgradeChangedHosts runs the last step on a cluster that appears to be at the goal already. A host acts only if its
// etcd is not yet the binary of the installed package.
func (r *Run) upgradeChangedHosts(ctx context.Context, s *rolloutexec.Session, step joiner.Version) error {
	if r.DryRun {
		return nil
	}
	t := upgradeTask(step, r.Goal)
	t.IfChanged = true
	return s.Run(ctx, t)
}

// procedure holds the actions of a cluster upgrade. They are functions so that tests can check their sequence.
type procedure struct {
	guard, checkAll, runTask func(context.Context, rollout.Task) error
	save                     func(context.Context) error
	awaitVersion             func(context.Context, joiner.Version) error
}

func (r *Run) procedureOf(s *rolloutexec.Session) procedure {
	c := procedure{guard: s.Guard, checkAll: s.CheckAll, runTask: s.Run, save: r.saveSnapshot, awaitVersion: r.awaitVersion}
	if r.DryRun { // a dry run shows the route first, and the session calls Guard afterwards
		c.guard = func(context.Context, rollout.Task) error { return nil }
		return c
	}

	c.runTask = func(ctx context.Context, t rollout.Task) error {
		title := r.result.byDirection("upgrading", "downgrading") + " to " + t.Version
		logrole.Message.WithForm(r.Host.Log(), advice.Form{Verdict: format.Capitalize(title)}).Info(title)
		return s.Run(ctx, t)
	}
	return c
}

// run has all hosts check the whole route, saves a snapshot, and then upgrades to each minor version. clusterVersion is
// the version before the upgrade. The check for an old Patroni comes first, so that the operator sees a refusal without
// waiting for the hosts.
func (p procedure) run(ctx context.Context, clusterVersion, first joiner.Version, goal Goal) error {
	if err := p.guard(ctx, upgradeTask(first, goal)); err != nil {
		return err
	}

	if err := p.checkAll(ctx, upgradeTask(first, goal)); err != nil {
		return err
	}

	if err := p.save(ctx); err != nil {
		return err
	}

	if first.Minor > clusterVersion.Minor { // an interrupted run may have exited just before it waited for this version
		if err := p.awaitVersion(ctx, clusterVersion); err != nil {
			return err
		}
	}

	for step := first; step.Minor <= goal.Minor.Minor; step = etcdbin.NextMinor(step) {
		if err := p.runTask(ctx, upgradeTask(step, goal)); err != nil {
			return err
		}
		if err := p.awaitVersion(ctx, step); err != nil {
			return err
		}
	}

	return nil
}

// awaitVersion waits until etcd has completed the step to a minor version. Until then, members would crash if they were
// started with the following minor version.
func (r *Run) awaitVersion(ctx context.Context, minor joiner.Version) error {
	if r.DryRun {
		return nil
	}
	return r.await(ctx, func(o joiner.Observation) error {
		s, _ := joiner.StatusOf(r.Host.Settings().Policy, o)
		return CheckStepComplete(s, minor)
	})
}

// ThisHost upgrades only this host's member, by one step. It needs no secret, and is safe to run on all hosts at the
// same time.
func (r *Run) ThisHost(ctx context.Context) (Result, error) {
	r.begin("upgrade --this-host --to " + r.Goal.String())
	return r.end(r.thisHost(ctx))
}

func (r *Run) thisHost(ctx context.Context) error {
	f, err := r.awaitFacts(ctx)
	if err != nil {
		return err
	}

	route, err := r.checkRoute(ctx, f, r.Goal.Minor, r.Goal)
	if err != nil {
		return err
	}

	due := r.isDue(ctx, f, route, r.Goal.Minor)
	if err := restart.CheckServing(ctx, r.Host, r.Unit, due); err != nil || !due {
		return err
	}

	status, _ := f.status()
	r.printRoute(f, []joiner.Member{status.Own()}, r.Goal.Minor, route)
	patroni := r.Host.Patroni().Recording(&r.result.PatroniWarnings)
	if err := patroni.GuardRestart(ctx, r.Goal.Minor, r.IgnorePatroni); err != nil {
		return err
	}

	restartAllowed := r.Yes || status.Voters >= 3
	stopsVoter := f.Observation.Disk.Running && !status.Own().Learner
	if stopsVoter && !restartAllowed {
		return exit.Refused(fmt.Errorf("a cluster of %d has no quorum while a voter restarts", status.Voters)).
			WithHintf("to accept that outage, pass --yes")
	}

	if err := r.tryRoute(ctx, f, route); err != nil {
		return err
	}

	to := route.Steps[0]
	// This command is run on each host in turn, and only the first can save the data from before the upgrade.
	upgradeHasBegun := slices.ContainsFunc(status.Cluster.Members, func(m joiner.Member) bool { return releaseOf(m) == to })
	if !upgradeHasBegun && restartAllowed {
		if err := r.saveSnapshot(ctx); err != nil {
			return err
		}
	}

	err = r.upgradeOneStep(ctx, f, route, r.Yes, restart.Local())
	r.result.Changed = err == nil
	return err
}

func (r *Run) begin(title string) {
	r.result = Result{
		Command: title, DryRun: r.DryRun, Orders: []rolloutexec.Outcome{},
		From:     []string{},
		Route:    []string{},
		Warnings: []string{},
	}
}

// After an upgrade, etcd still uses the unit and the user from Debian's package, although that package's binary is
// not run.
const (
	debianPackage     = "/var/lib/dpkg/info/etcd-server.list"
	keepDebianPackage = "keep the package etcd-server installed and held on each host that has it: " +
		"removing it deletes etcd's systemd unit, and purging it deletes /var/lib/etcd"
)

func (r *Run) end(err error) (Result, error) {
	if hasUpgraded := err == nil && r.result.Changed && !r.DryRun; hasUpgraded {
		r.result.ofFormerEtcd = formerEtcdWarning(r.Root, r.Unit.Current().Etcd.Program())
	}
	if r.result.ofFormerEtcd != "" {
		r.result.Warnings = append(r.result.Warnings, r.result.ofFormerEtcd)
	}

	r.result.Complete = err == nil
	if err != nil {
		r.result.Error = format.OrNull(err.Error())
		if _, isClassified := err.(*exit.Error); !isClassified { //nolint:errorlint // wrapping would drop its form
			err = exit.With(exit.Code(err), err)
		}
	}
	return r.result, err
}

// printRoute prints the route from the releases of these members to the releases that are installed on this host.
func (r *Run) printRoute(f Facts, members []joiner.Member, first joiner.Version, ownRoute Route) {
	for _, m := range members {
		if release := releaseOf(m).String(); !slices.Contains(r.result.From, release) {
			r.result.From = append(r.result.From, release)
		}
		if releaseOf(m).Minor > r.Goal.Minor.Minor {
			r.result.isDowngrade = true
		}
	}

	slices.Sort(r.result.From)
	for step := first; step.Minor <= r.Goal.Minor.Minor; step = etcdbin.NextMinor(step) {
		text := step.String()
		if release, found := f.installedRelease(step); found {
			text = release.String()
		}
		r.result.Route = append(r.result.Route, text)
	}

	route := fmt.Sprintf("etcd %s -> %s", strings.Join(r.result.From, " and "), strings.Join(r.result.Route, " -> "))
	r.announce(func(p *screen.Page) { p.Text(route) })
	r.result.Warnings = append(r.result.Warnings, ownRoute.Warnings...)
	for _, warning := range ownRoute.Warnings {
		r.Host.Log().Warn(format.Printable(warning))
	}
}

func (r *Run) saveSnapshot(ctx context.Context) error {
	if r.DryRun {
		r.announce(func(p *screen.Page) { p.Text("Would save a snapshot in " + r.Snapshots.Dir) })
		return nil
	}
	saved, _, err := snapshots.Save(ctx, r.Host, r.Snapshots)
	if err != nil {
		return fmt.Errorf("no etcd is replaced without a snapshot, for which ELASTIC_ETCD_SNAPSHOT_DIR names the directory: %w", err)
	}
	r.result.Snapshot = &saved.File
	r.announce(func(p *screen.Page) {
		p.Text("Saved a snapshot in " + filepath.Dir(saved.File))
		p.Details(func() { p.Indent(func() { p.Verbatim(saved.File) }) })
	})
	return nil
}

// formerEtcdWarning says what has become of the program that etcd's own unit names, or is "".
func formerEtcdWarning(root, program string) string {
	if _, err := os.Stat(filepath.Join(root, debianPackage)); err == nil {
		return keepDebianPackage
	}

	file, err := os.Stat(filepath.Join(root, program))
	if err != nil || file.IsDir() || strings.HasPrefix(program, etcdbin.Dir) {
		return ""
	}
	return format.Printable(program) + " is no longer the etcd that runs: a playbook that replaces that file does not " +
		"upgrade the cluster, and one that asks it for the version gets the old one"
}
