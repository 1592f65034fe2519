package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// unitless stands in for package restart on a host without systemd. It takes the restart lock by the same rules.
// Then it creates a file, which the test removes once it has stopped etcd.
type unitless struct{ h *host.Host }

func orUnitless(p rolloutexec.RestartHandler) rolloutexec.Handler {
	if p.Unit.Manager != nil {
		return p
	}
	return unitless{p.Host}
}

func (unitless) Check(_ context.Context, task rollout.Task) (bool, error) {
	return !task.IfChanged, nil
}

func (u unitless) Do(ctx context.Context, task rollout.Task, confirmation restart.Confirmation) error {
	p := u.h.Settings().Policy
	p.Restart = &joiner.Restart{Outage: task.Outage}
	plan, seen, err := u.h.Run(ctx, func(ctx context.Context, _ joiner.Policy, w joiner.World) (joiner.Plan, error) {
		return joiner.RunRestart(ctx, p, w)
	})

	if err != nil || plan.Step != joiner.StepDone {
		return errors.Join(err, errors.New(plan.Text))
	}

	if err := confirmation.Await(ctx); err != nil {
		joiner.EndRestartLock(ctx, p, seen, host.NewWorld(u.h))
		return err
	}

	request := u.h.Settings().Certs.Dir.Path("restart")
	if err := os.WriteFile(request, nil, 0o644); err != nil {
		return err
	}

	limited, cancel := context.WithTimeout(ctx, u.h.Settings().Timeout)
	defer cancel()
	for sleep.For(limited, 200*time.Millisecond) {
		if _, err := os.Stat(request); err == nil {
			continue
		}
		_, o, err := u.h.Observe(limited)
		if back, _ := joiner.IsBack(p, o); err == nil && o.Disk.Running && back {
			joiner.EndRestartLock(ctx, p, o, host.NewWorld(u.h))
			return nil
		}
	}

	return fmt.Errorf("etcd is not back after %s", u.h.Settings().Timeout)
}
