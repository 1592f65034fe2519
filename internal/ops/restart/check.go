package restart

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/trial"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Check returns an error if the unit cannot be restarted without stopping other units, or if its etcd would not start
// again. It changes nothing.
func Check(ctx context.Context, h *host.Host, t *etcdunit.Target) error {
	if t.Manager == nil {
		return ErrNoUnit
	}

	t, err := t.Reread(ctx)
	if err != nil {
		return exit.Unexpected(err)
	}

	if !t.Unit.Loaded {
		return exit.Refused(fmt.Errorf("%s is masked, or its unit file is invalid: systemctl status %s says which", t.Name, format.ShellWord(t.Name)))
	}

	if err := t.CheckRestartAlone(ctx); err != nil {
		return err
	}

	s, err := h.NextStart(ctx, t)
	if err == nil && t.Unit.Up { // if etcd is down, trying to start it does no harm, and is the best check
		err = checkStart(ctx, h, s, t)
	}

	return wouldFail(err)
}

// ErrNoUnit is the error on a host whose etcd has no unit.
var ErrNoUnit = exit.Usagef("no systemd unit is known to run etcd: give --unit=UNIT, or run `elastic-etcd hold`, " +
	"and then restart etcd in the way that it was started")

// wouldFail wraps an error from the check of the next start, to say that etcd was not stopped.
func wouldFail(err error) error {
	if err == nil {
		return nil
	}

	failed := exit.Errorf("etcd is not restarted, because its next start would fail: %w", err)
	if exit.Retryable(err) {
		return exit.NotNow(failed)
	}
	return exit.Refused(failed)
}

// checkStart returns an error if the next start is certain to fail. It is stricter than a real start, at which a member
// that has data is allowed to try despite any problem.
func checkStart(ctx context.Context, h *host.Host, s settings.Settings, t *etcdunit.Target) error {
	next, err := h.With(s, logging.NewQuietReporter())
	if err != nil {
		return err
	}
	defer next.Close()

	if _, err := PredictStart(ctx, next, t); err != nil {
		return err
	}

	program := startcheck.ProgramOf(ctx, next.Etcd())
	return unlessPassed(h.Options().LastTrial, trialInputs(s, t, program), func() error { return TryStart(ctx, h, s, t, program) })
}

// trialLifetime limits the reuse of a trial, because its inputs do not cover all of the host.
const trialLifetime = 10 * time.Minute

// unlessPassed calls try unless it has just passed with the same inputs. That saves time in a rolling operation, which
// checks each host when it begins, and again before that host restarts. If last is nil, nothing is remembered.
func unlessPassed(last *host.PassedTrial, inputs string, try func() error) error {
	if last == nil {
		return try()
	}
	if last.Inputs == inputs && time.Since(last.At) < trialLifetime {
		return nil
	}

	if err := try(); err != nil {
		return err
	}

	*last = host.PassedTrial{Inputs: inputs, At: time.Now()}
	return nil
}

func trialInputs(s settings.Settings, t *etcdunit.Target, p startcheck.Program) string {
	yaml, _ := boundedfile.Read(s.EtcdConf.File) // a missing file differs too
	return digest(fmt.Appendf(nil, "%v %v %s %s", inputsOf(s), p, unitDigest(t.Unit), yaml))
}

// unitDigest covers the files of a unit, whether systemd has loaded them, and whether it runs.
func unitDigest(u generator.Unit) string {
	all := fmt.Appendf(nil, "%t %t", u.Stale, u.Up)
	for _, path := range append([]string{u.File}, u.DropIns...) {
		text, _ := boundedfile.Read(path)
		all = append(all, text...)
	}
	return digest(all)
}

// PredictStart makes the checks of a restart that need no trial start, and returns the observation for them. next has
// the settings of the next start.
func PredictStart(ctx context.Context, next *host.Host, t *etcdunit.Target) (joiner.Observation, error) {
	s := next.Settings()
	var refusal *joiner.Plan
	var rejecting []joiner.PeerAnswer
	_, o, err := next.Observe(ctx) // before faultsOf, which needs the etcd package that this call chooses
	if err == nil {
		refusal, rejecting = predictRefusal(ctx, next, o)
	}

	faults := faultsOf(ctx, next.Settings(), next.Etcd(), t.Unit.Execution)
	switch {
	case ctx.Err() != nil:
		return o, exit.NotNow(ctx.Err())
	case len(faults) > 0:
		return o, errors.New(strings.Join(faults, "; "))
	case !t.RunsApply(): // the unit starts etcd without asking elastic-etcd
		return o, nil
	case refusal != nil:
		return o, exit.OfPlan(*refusal)
	case len(rejecting) > 0:
		return o, errors.New(rejecting[0].String())
	case err != nil:
		return o, err
	}

	return o, t.Current().PlanProxy(ctx, s, o, s.BootstrapConfig()).Check(ctx)
}

// PredictSelfRepair says what a start with the settings s would do with data that is damaged or has diverged.
func PredictSelfRepair(ctx context.Context, h *host.Host, s settings.Settings) joiner.SelfRepairOutlook {
	next, err := h.With(s, logging.NewQuietReporter())
	if err != nil {
		return joiner.SelfRepairOutlook{}
	}
	defer next.Close()

	_, o, err := next.Observe(ctx)
	if err == nil && o.Disk.Running { // a scan leaves that out
		o = next.Scanner().WithSelfRepair(ctx, o)
	}
	if err != nil || ctx.Err() != nil {
		return joiner.SelfRepairOutlook{}
	}
	return joiner.PredictSelfRepair(s.Policy, o)
}

// warnOfBadData is for a dry run. A real start logs the same.
func (r *run) warnOfBadData(ctx context.Context) {
	s, err := r.h.NextStart(ctx, r.t)
	if err != nil || !r.t.RunsApply() {
		return
	}

	const cause = "this host's data is damaged, or differs from that of the others"
	switch outlook := PredictSelfRepair(ctx, r.h, s); {
	case outlook.Repairs:
		r.h.Reporter().Warn(cause+": the start would archive it, and join as a new member", nil)
	case outlook.Text != "":
		r.h.Reporter().Warn(cause+", so etcd would stay down: "+outlook.Text, nil)
	}
}

// predictRefusal is a dry run of a restart with the settings of h. If elastic-etcd would refuse the start once the
// running etcd has stopped, it returns that refusal. Otherwise it returns the members that would reject the certificate
// of the restarted etcd.
func predictRefusal(ctx context.Context, h *host.Host, o joiner.Observation) (*joiner.Plan, []joiner.PeerAnswer) {
	if slices.ContainsFunc(o.Clusters, o.NeedsOwnV2) {
		o.Disk.V2 = host.OwnV2(h.Settings().Policy, o.Disk)
	}

	if plan, refused := joiner.RefusedAfterStop(h.Settings().Policy, o); refused {
		return &plan, nil
	}

	o.Preflight.Peers = h.Scanner().ProbePeerPorts(ctx, o)
	if o.ToleratesRejections(h.Settings().Policy) {
		return nil, nil
	}

	// Dated means that only the validity period of a certificate is wrong.
	return nil, filter.Drop(o.Preflight.Peers, func(a joiner.PeerAnswer) bool { return !a.Rejects || a.Dated })
}

// TryStart returns an error if a program exits in a trial start with these settings. It warns if the trial is inconclusive.
func TryStart(ctx context.Context, h *host.Host, s settings.Settings, t *etcdunit.Target, p startcheck.Program) error {
	console := logging.ConsoleOf(h.Log())
	console.SetActivity("trying the next start with a separate etcd")
	defer console.SetActivity("")

	problem := trial.Run(ctx, trial.Start{Settings: s, Program: p, Unit: t.Unit})
	switch {
	case ctx.Err() != nil:
		return exit.NotNow(ctx.Err())
	case problem == nil:
		return nil
	case !problem.Uncertain:
		return errors.New(problem.String())
	}

	h.Reporter().Warn(problem.String(), nil)
	return nil
}

// faultsOf returns the settings and files that would make etcd exit, or make the other members reject it.
func faultsOf(ctx context.Context, s settings.Settings, etcd *etcdbin.Program, unit generator.Execution) (faults []string) {
	release, err := etcd.Release(ctx) // if the release is unknown, only the rules common to all versions apply
	if missingPackage := etcd.Lack(release.Version); missingPackage != nil {
		return []string{missingPackage.Text + ": " + missingPackage.Hint}
	}

	unitMayProvideProgram := unit.OwnRoot || len(unit.Before) > 0 // in its own root directory, or by an ExecStartPre= command
	isMissing := errors.Is(err, fs.ErrNotExist) && filepath.IsAbs(etcd.Binary)
	if isMissing && !unitMayProvideProgram {
		faults = append(faults, "the program "+etcd.Binary+" does not exist")
	}

	// A member that runs in a container without a volume has no data on this host, and could not start again.
	if err := cmp.Or(s.EtcdConf.CheckResume(s.BootstrapConfig()), s.CheckWrapper()); err != nil {
		faults = append(faults, err.Error())
	}

	for _, p := range s.Next.Check(ctx, startcheck.ProgramOf(ctx, etcd)) {
		if !p.Uncertain && !p.Advisory {
			faults = append(faults, strings.TrimPrefix(p.Place+": "+p.Text, ": "))
		}
	}

	certificateFaults, _ := s.Next.Certificate(s.OwnCerts, s.Policy.PeerURLs, release.Version, time.Now())
	for _, f := range certificateFaults {
		renewedAtStart := f.Dated && s.Certs != nil // only the validity period is wrong, and the start issues a new certificate
		if !f.Doubtful && !renewedAtStart {
			faults = append(faults, f.String())
		}
	}

	return faults
}

// guardPatroni refuses, or warns of, a restart that would harm an old version of Patroni. Starting an etcd that is
// down is always allowed.
func (r *run) guardPatroni(ctx context.Context) (err error) {
	checker := r.h.Patroni().Recording(&r.result.PatroniWarnings)
	switch {
	case !r.t.Unit.Up:
	case r.ProtectPatroni:
		err = checker.GuardRestart(ctx, joiner.Version{}, false)
	default: // a timer or a command on another host has requested the restart
		checker.WarnOfRestart(ctx)
	}
	return err
}
