package detach

import (
	"context"
	"errors"
	"os"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

var (
	// backgroundUnits work for the member while it runs. Each precedes the units that it can start.
	backgroundUnits = []string{
		"elastic-etcd-maintain.timer", "elastic-etcd-wake.service", "elastic-etcd-maintain.service",
		"elastic-etcd-snapshot.timer", "elastic-etcd-snapshot.service",
		"elastic-etcd-frequent.timer", "elastic-etcd-frequent.service",
		"elastic-etcd-metrics.timer", "elastic-etcd-metrics.service",
		"elastic-etcd-endpoints.timer", "elastic-etcd-endpoints.service",
		"elastic-etcd-fleetlock.service",
	}
	// shutdownUnits act when they are stopped. One takes the restart lock, which a detached host would never release.
	shutdownUnits = []string{"elastic-etcd-hold.service", generator.LeaveUnit}
)

// systemd is what detach needs of the service manager.
type systemd interface {
	Unit(ctx context.Context, name string) (generator.Unit, error)
	Stop(ctx context.Context, unit string) error
	// DisableUnits stops and disables all of the units above that are installed.
	DisableUnits(context.Context) error
	Reload(context.Context) error
}

// thisSystemd connects for each request, so that a refusal needs no systemd.
type thisSystemd struct{}

func withManager(ctx context.Context, use func(*generator.Manager) error) error {
	m, err := generator.Connect(ctx)
	if err != nil {
		return err
	}
	defer m.Close()
	return use(m)
}

func (thisSystemd) Unit(ctx context.Context, name string) (generator.Unit, error) {
	t, err := etcdunit.Named(ctx, name)
	if err != nil {
		return generator.Unit{}, err
	}
	defer t.Close()
	return t.Unit, nil
}

func (thisSystemd) Stop(ctx context.Context, unit string) error {
	return withManager(ctx, func(m *generator.Manager) error { return m.StopAndWait(ctx, unit) })
}

func (thisSystemd) Reload(ctx context.Context) error {
	return withManager(ctx, func(m *generator.Manager) error { return (&etcdunit.Target{Manager: m}).Reload(ctx) })
}

func (s thisSystemd) DisableUnits(ctx context.Context) error {
	return withManager(ctx, func(m *generator.Manager) error { return disableUnits(ctx, m, s.Reload) })
}

func disableUnits(ctx context.Context, m *generator.Manager, reload func(context.Context) error) error {
	for _, unit := range backgroundUnits {
		if err := disable(ctx, m, unit); err != nil {
			return err
		}
	}

	for _, unit := range shutdownUnits {
		if err := disableWithoutExecStop(ctx, m, unit, reload); err != nil {
			return err
		}
	}

	return nil
}

func disable(ctx context.Context, m *generator.Manager, unit string) error {
	state, err := m.State(ctx, unit)
	if err != nil || state.Load != "loaded" {
		return err
	}

	if err := errors.Join(m.StopAndWait(ctx, unit), m.Disable(ctx, unit)); err != nil {
		return err
	}

	// An interrupted run counts as a failure, and no later run would clear it.
	state, err = m.State(ctx, unit)
	if err != nil || state.Active != "failed" {
		return err
	}

	return m.ResetFailed(ctx, unit)
}

func disableWithoutExecStop(ctx context.Context, m *generator.Manager, unit string, reload func(context.Context) error) error {
	state, err := m.State(ctx, unit)
	if err != nil {
		return err
	}

	if state.Active != "active" {
		return disable(ctx, m, unit)
	}

	dropIn := generator.DropInPath(generator.RuntimeDir, unit, "zz-elastic-etcd-detach.conf")
	if _, err := atomicfile.Write(dropIn, []byte("[Service]\nExecStop=\n"), 0o644); err != nil {
		return err
	}
	defer os.Remove(dropIn)

	if err := reload(ctx); err != nil {
		return err
	}

	return disable(ctx, m, unit)
}
