package hosttest

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
)

// Started simulates a successful start of etcd's unit, after which the member is healthy.
func (w *World) Started() {
	n := w.State.MainStarted + 1
	w.State = generator.State{Load: "loaded", Active: "active", Sub: "running", Invocation: fmt.Sprint("start-", n), MainStarted: n}
	w.Loaded.Up = true
	w.Loaded.Invocation = w.State.Invocation
	w.Disk.Running = true
	w.Up(1)
}

// Crashed simulates a start of the unit after which etcd exits with an error.
func (w *World) Crashed() {
	w.Started()
	w.Stopped()
	w.State.Active = "failed"
	w.State.Sub = "failed"
	w.State.MainStatus = 1
}

// Stopped simulates a stop of the unit.
func (w *World) Stopped() {
	w.State.Active = "inactive"
	w.State.Sub = "dead"
	w.Loaded.Up = false
	w.Disk.Running = false
	w.Down(1)
}

// systemd implements etcdunit.Manager. It knows only the unit of etcd.
type systemd struct {
	etcdunit.Manager
	*World
}

func (s systemd) Unit(_ context.Context, name string) (generator.Unit, error) {
	if err := s.read(ReadUnit); err != nil || name != s.Loaded.Name {
		return generator.Unit{}, err
	}
	return s.Loaded, nil
}

func (s systemd) State(_ context.Context, name string) (generator.State, error) {
	if err := s.read(ReadState); err != nil || name != s.Loaded.Name {
		return generator.State{}, err
	}
	return s.World.State, nil
}

func (s systemd) DefaultEnvironment() (map[string]string, error) { return nil, nil }

func (s systemd) Reload(context.Context) error {
	return s.change(Reload, func() { s.Loaded.Stale = false })
}

func (s systemd) Restart(context.Context, string) error { return s.change(Restart, s.Boot) }

func (s systemd) Stop(context.Context, string) error { return s.change(Stop, s.Stopped) }

func (s systemd) Dependents(context.Context, string) (generator.Dependents, error) {
	return s.World.Dependents, nil
}

func (s systemd) StartShutdownUnits(context.Context) error { return nil }

func (s systemd) Unmounted(context.Context, string) (string, error) { return "", nil }

func (s systemd) Close() {}
