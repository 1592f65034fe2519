package setup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// timer runs maintain, which among other things renews the certificates.
const timer = "elastic-etcd-maintain.timer"

// withUnitUnmasked unmasks etcd's unit if necessary, and then runs the steps. Operators mask the unit so that
// installing the distribution's package does not start a cluster, but systemd reports no properties of a masked unit.
// If the steps fail before the configuration is written, the unit is masked again.
func (r *run) withUnitUnmasked(ctx context.Context) error {
	state, err := r.systemd.State(ctx, r.unit)
	switch {
	case err != nil:
		return exit.Unexpected(err)
	case !state.Masked():
		return r.withAnyUnit(ctx)
	}

	r.report.recordChange(Unmask, r.unit)
	if r.DryRun {
		r.report.Text, err = r.file.Text()
		r.report.warnf("systemd does not report the settings of a masked unit, so neither the data nor the configuration was checked, " +
			"and a real run would make more changes than are shown")
		return err
	}

	runtime := state.File == "masked-runtime"
	if err = r.setMasked(ctx, false, runtime); err == nil {
		err = r.withAnyUnit(ctx)
	}

	if err != nil && !r.report.hasAction(Write) {
		if undoErr := r.setMasked(context.WithoutCancel(ctx), true, runtime); undoErr != nil {
			return exit.Errorf("%w; also, %s could not be masked again: %w", err, r.unit, undoErr)
		}
	}

	return err
}

func (r *run) setMasked(ctx context.Context, masked, runtime bool) error {
	if err := r.systemd.SetMasked(ctx, r.unit, masked, runtime); err != nil {
		return exit.Unexpected(err)
	}
	return r.systemd.Reload(ctx)
}

// withAnyUnit runs the steps with the host's existing unit. If there is none, it creates a unit for our etcd packages.
func (r *run) withAnyUnit(ctx context.Context) error {
	state, err := r.systemd.State(ctx, r.unit)
	if err != nil {
		return exit.Unexpected(err)
	}
	if state.Load == "not-found" {
		return r.withOwnUnit(ctx)
	}
	return r.runSteps(ctx)
}

// start enables etcd and the timers, and asks systemd to start them. It never restarts the etcd of a serving member.
// With NoStart, any other etcd is left stopped.
func (r *run) start(ctx context.Context, host confwrite.Host, d data) error {
	// Changes to the firewall and to our own units are no reason to restart etcd, so they are not counted. Neither is
	// the removal of a permit that the member's data has used up.
	changed := slices.ContainsFunc(r.report.Changes, func(c Change) bool { return c.Action != ForbidBootstrap || !d.isMember })
	if err := r.checkFirewall(ctx); err != nil {
		return err
	}

	if r.createsSnapshotDir {
		if err := snapshots.CreateDir(filepath.Join(r.root, r.snapshotDir)); err != nil {
			r.report.warnf("%v", err)
		}
	}

	if err := r.installUnits(ctx, host.PrepareUnits()); err != nil {
		return err
	}

	if err := r.takeTimersFromHook(); err != nil {
		return exit.WriteFailed(err)
	}

	u := units{systemd: r.systemd, host: host, etcd: r.unit, dryRun: r.DryRun, report: &r.report}
	if err := u.scheduleSnapshots(ctx, r.DailySnapshot, r.snapshotDir); err != nil {
		return err
	}

	if err := r.updateMetrics(ctx, u); err != nil {
		return exit.Unexpected(err)
	}

	return r.startMember(ctx, u, d, changed)
}

// startMember enables and starts etcd and the timer of maintain. changed means that etcd has new settings.
func (r *run) startMember(ctx context.Context, u units, d data, changed bool) error {
	etcd, err := r.systemd.State(ctx, r.unit)
	maintain, timerErr := r.systemd.State(ctx, timer)
	if err := errors.Join(err, timerErr); err != nil {
		return exit.Unexpected(err)
	}

	if err := u.enable(ctx, etcd, maintain); err != nil {
		return err
	}

	if maintain.Load != "loaded" {
		r.report.warnf("%s is %s, so the certificates are renewed only when etcd starts: %s",
			timer, maintain.LoadText(), u.host.UnitRemedy(timer, maintain))
	} else if maintain.Active != "active" {
		err = u.restart(ctx, timer)
	}

	switch {
	case d.isMember && etcd.Active == "active":
		if r.needsRestart(ctx) {
			r.report.warnf("etcd was not restarted, and gets the new settings at its next start. " +
				"To restart it now, run: `elastic-etcd restart --if-changed`")
		}
	case r.NoStart:
		r.report.Stopped = !d.isMember
		err = errors.Join(err, u.stop(ctx, etcd))
	case etcd.Active == "activating" && !changed:
	default:
		err = errors.Join(err, u.restart(ctx, r.unit))
	}

	if err != nil {
		return exit.Unexpected(err)
	}

	return nil
}

// units enables, starts and stops etcd's unit and the timers, and adds each change to the report.
type units struct {
	systemd systemd
	host    confwrite.Host
	etcd    string // the name of etcd's unit
	dryRun  bool
	report  *Report
}

func (u units) restart(ctx context.Context, unit string) error {
	u.report.recordChange(Start, unit)
	if u.dryRun {
		return nil
	}
	return u.systemd.Restart(ctx, unit)
}

// stop cancels a start of etcd that is in progress.
func (u units) stop(ctx context.Context, etcd generator.State) error {
	if etcd.Active != "activating" && !etcd.Queued {
		return nil
	}
	u.report.recordChange(Stop, u.etcd)
	if u.dryRun {
		return nil
	}
	return u.systemd.StopAndWait(ctx, u.etcd)
}

func (u units) enable(ctx context.Context, etcd, maintain generator.State) error {
	var units []string
	for i, state := range []generator.State{etcd, maintain} {
		unit := []string{u.etcd, timer}[i]
		if state.File == "disabled" || state.File == "enabled-runtime" {
			u.report.recordChange(Enable, unit)
			units = append(units, unit)
		}
	}

	if len(units) == 0 || u.dryRun {
		return nil
	}

	if err := u.systemd.Enable(ctx, units...); err != nil {
		return exit.Unexpected(err)
	}

	return u.systemd.Reload(ctx)
}

// systemd is the part of the service manager and its tools that setup uses.
type systemd interface {
	State(ctx context.Context, unit string) (generator.State, error)
	SetMasked(ctx context.Context, unit string, masked, runtime bool) error
	Enable(ctx context.Context, units ...string) error
	Disable(ctx context.Context, units ...string) error
	Restart(ctx context.Context, unit string) error
	StopAndWait(ctx context.Context, unit string) error
	Reload(ctx context.Context) error
	RunningEtcds(ctx context.Context) ([]string, error)
	HasUser(name string) bool
	AddUser(ctx context.Context, name, home string) error
	// MakeHome creates a directory that only the given user can access.
	MakeHome(user, dir string) error
	// Host reads a unit so that it can be configured. The caller must close the Target of the result.
	Host(ctx context.Context, unit string) (confwrite.Host, error)
}

// manager is the systemd of this host.
type manager struct{ *generator.Manager }

// Reload tries again if systemd limits the rate of reloads.
func (m manager) Reload(ctx context.Context) error {
	return (&etcdunit.Target{Manager: m.Manager}).Reload(ctx)
}

func (manager) Host(ctx context.Context, unit string) (confwrite.Host, error) {
	t, err := etcdunit.Named(ctx, unit)
	if err != nil {
		return confwrite.Host{}, err
	}
	return confwrite.ThisHost(t), nil
}

func (manager) HasUser(name string) bool {
	_, err := account.Lookup(name, "", nil)
	return err == nil
}

// AddUser creates a system user and its group. It uses systemd-sysusers, because every host with systemd has that
// tool, which is not true of useradd.
func (manager) AddUser(ctx context.Context, name, home string) error {
	out, err := exec.CommandContext(ctx, "systemd-sysusers", "--inline", fmt.Sprintf("u %s - - %s", name, home)).CombinedOutput()
	if err != nil {
		return fmt.Errorf("create the user %s with systemd-sysusers: %w: %s", name, err, bytes.TrimSpace(out))
	}
	return atomicfile.SyncNames("/etc/passwd") // systemd-sysusers syncs its files, but not their renames
}

func (manager) MakeHome(user, dir string) error {
	owner, err := account.Lookup(user, "", nil)
	if err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	return errors.Join(os.Lchown(dir, owner.UID, owner.GID), atomicfile.Sync(dir))
}

// path returns the path of one of the host's files below r.root.
func (r *run) path(file string) string { return filepath.Join(r.root, file) }

const metricsTimer = "elastic-etcd-metrics.timer"

// updateMetrics enables the timer if --metrics-dir is given. If the daily snapshot is turned off, it removes the time of
// the last upload, which would otherwise raise an alert forever.
func (r *run) updateMetrics(ctx context.Context, u units) error {
	stopsUploads := r.DailySnapshot == "no" && r.report.hasAction(Disable)
	if stopsUploads && r.metricsDir != "" && !r.DryRun {
		err := atomicfile.Remove(filepath.Join(r.path(r.metricsDir), snapshots.MetricsFile))
		if err != nil {
			r.report.warn(err.Error())
		}
	}

	if r.Flags["metrics-dir"] == "" {
		return nil
	}

	state, err := r.systemd.State(ctx, metricsTimer)
	switch {
	case err != nil:
		return err
	case state.Load != "loaded":
		r.report.warnf("%s is %s, so this host writes no metrics: %s",
			metricsTimer, state.LoadText(), u.host.UnitRemedy(metricsTimer, state))
		return nil
	}

	r.report.metrics = r.describeMetrics()
	if state.File != "enabled" || state.Active != "active" {
		r.report.recordChange(Enable, metricsTimer)
		return u.switchTimer(ctx, metricsTimer, r.systemd.Enable, r.systemd.Restart)
	}

	return nil
}
