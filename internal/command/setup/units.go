package setup

import (
	"context"
	"errors"
	"fmt"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// timer renews the certificates.
const timer = "elastic-etcd-maintain.timer"

// unmasked runs the steps with a unit that is not masked. Operators mask it so that its package
// starts no cluster, and systemd tells nothing of such a unit. If the steps refuse, the mask is back.
func (r *run) unmasked(ctx context.Context) error {
	state, err := r.systemd.State(ctx, r.unit)
	switch {
	case err != nil:
		return exit.Unexpected(err)
	case !state.Masked():
		return r.withAnyUnit(ctx)
	}
	r.record(Unmask, r.unit)
	if r.DryRun {
		r.report.Text, err = r.file.Text()
		r.warnf("systemd tells nothing of a masked unit, so neither the data nor the configuration was checked, and more would change")
		return err
	}
	runtime := state.File == "masked-runtime"
	if err = r.setMasked(ctx, false, runtime); err == nil {
		err = r.withAnyUnit(ctx)
	}
	if err != nil && !r.report.did(Write) {
		if stuck := r.setMasked(context.WithoutCancel(ctx), true, runtime); stuck != nil {
			return exit.With(exit.Code(err), fmt.Errorf("%w; %s is not masked any more: %w", err, r.unit, stuck))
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

// withAnyUnit runs the steps with the unit that the host has, or else with one for the packages of etcd.
func (r *run) withAnyUnit(ctx context.Context) error {
	state, err := r.systemd.State(ctx, r.unit)
	if err != nil {
		return exit.Unexpected(err)
	}
	if state.Load == "not-found" {
		return r.withOwnUnit(ctx)
	}
	return r.steps(ctx)
}

// start enables etcd and the timers, and requests their start. It never restarts an etcd that serves,
// and with NoStart it leaves any other stopped.
func (r *run) start(ctx context.Context, d data) error {
	changed := len(r.report.Changes) > 0
	if err := r.checkFirewall(ctx); err != nil { // neither this nor the next is a change for etcd
		return err
	}
	if err := r.scheduleSnapshots(ctx); err != nil {
		return err
	}
	etcd, err := r.systemd.State(ctx, r.unit)
	maintain, timerErr := r.systemd.State(ctx, timer)
	if err := errors.Join(err, timerErr); err != nil {
		return exit.Unexpected(err)
	}
	if err := r.enable(ctx, etcd, maintain); err != nil {
		return err
	}
	if maintain.Load != "loaded" {
		r.warnf("%s is %s, so only a start of etcd renews the certificates: install the package of elastic-etcd, or run elastic-etcd maintain every day", timer, maintain.Load)
	} else if maintain.Active != "active" {
		err = r.restart(ctx, timer)
	}
	switch {
	case d.member && etcd.Active == "active":
		if r.report.did(Write) {
			r.warnf("etcd was not restarted, and gets the new settings at its next start: elastic-etcd restart --if-changed")
		}
	case r.NoStart:
		r.report.Stopped = !d.member
		err = errors.Join(err, r.stop(ctx, etcd))
	case etcd.Active == "activating" && !changed:
	default:
		err = errors.Join(err, r.restart(ctx, r.unit))
	}
	if err != nil {
		return exit.Unexpected(err)
	}
	return nil
}

func (r *run) restart(ctx context.Context, unit string) error {
	r.record(Start, unit)
	if r.DryRun {
		return nil
	}
	return r.systemd.Restart(ctx, unit)
}

// stop ends a start of etcd that is under way.
func (r *run) stop(ctx context.Context, etcd generator.State) error {
	if etcd.Active != "activating" && !etcd.Queued {
		return nil
	}
	r.record(Stop, r.unit)
	if r.DryRun {
		return nil
	}
	return r.systemd.StopAndWait(ctx, r.unit)
}

func (r *run) enable(ctx context.Context, etcd, maintain generator.State) error {
	var units []string
	for i, state := range []generator.State{etcd, maintain} {
		unit := []string{r.unit, timer}[i]
		if state.File == "disabled" || state.File == "enabled-runtime" {
			r.record(Enable, unit)
			units = append(units, unit)
		}
	}
	if len(units) == 0 || r.DryRun {
		return nil
	}
	if err := r.systemd.Enable(ctx, units...); err != nil {
		return exit.Unexpected(err)
	}
	return r.systemd.Reload(ctx)
}
