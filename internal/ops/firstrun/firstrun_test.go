package firstrun

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/generator"
)

const (
	maintain = "elastic-etcd-maintain.service"
	frequent = "elastic-etcd-frequent.service"
)

// fakeSystemd has the same state for all timers.
type fakeSystemd struct {
	timer       generator.State
	runMaintain func(context.Context) error
	started     []string
}

func (f *fakeSystemd) State(context.Context, string) (generator.State, error) { return f.timer, nil }

func (f *fakeSystemd) Start(ctx context.Context, unit string) error {
	f.started = append(f.started, unit)
	if unit == maintain && f.runMaintain != nil {
		return f.runMaintain(ctx)
	}
	return nil
}

func elapsingIn(d time.Duration) generator.State {
	return generator.State{Sub: "waiting", NextElapse: time.Now().Add(d)}
}

func TestStartFollowsTheTimers(t *testing.T) {
	for name, c := range map[string]struct {
		timer generator.State
		want  []string
	}{
		"as shipped":        {elapsingIn(time.Minute), []string{maintain, frequent}},
		"a run is underway": {generator.State{Sub: "running"}, []string{maintain, maintain, frequent, frequent}},
		"postponed":         {elapsingIn(time.Hour), nil},
		"by the calendar":   {generator.State{Sub: "waiting"}, nil},
		"stopped":           {generator.State{Sub: "dead", NextElapse: time.Now()}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			systemd := &fakeSystemd{timer: c.timer}
			if err := Start(t.Context(), systemd); err != nil {
				t.Errorf("Start = %v, want no error", err)
			}
			if !slices.Equal(systemd.started, c.want) {
				t.Errorf("started %q, want %q", systemd.started, c.want)
			}
		})
	}
}

func TestSnapshotDoesNotDependOnMaintain(t *testing.T) {
	failed := errors.New("injected failure")
	hang := func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	}

	for name, c := range map[string]struct {
		runMaintain func(context.Context) error
		want        error
	}{
		"fails":         {func(context.Context) error { return failed }, failed},
		"keeps running": {hang, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				systemd := &fakeSystemd{timer: elapsingIn(time.Minute), runMaintain: c.runMaintain}
				if err := Start(t.Context(), systemd); !errors.Is(err, c.want) {
					t.Errorf("Start = %v, want %v", err, c.want)
				}
				if !slices.Contains(systemd.started, frequent) {
					t.Errorf("started %q, want %s too", systemd.started, frequent)
				}
			})
		})
	}
}
