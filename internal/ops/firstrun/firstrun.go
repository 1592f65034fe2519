// Package firstrun starts the services of a new or adopted host ahead of their timers. Until they have run, the host has
// no snapshot and no history, and the other hosts know nothing about it.
package firstrun

import (
	"context"
	"errors"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// units are the names that a service and its timer share. maintain comes first, because the generator makes its service
// want the timer of the frequent snapshots. On a host whose etcd was already running, nothing else starts that timer.
var units = []string{"elastic-etcd-maintain", "elastic-etcd-frequent"}

const (
	// maxAdvance is longer than the periods that the timers are shipped with. If an operator has scheduled a service for
	// later than that, the schedule is kept.
	maxAdvance = 2 * time.Minute
	// maxWait limits the wait for each service, which then continues in the background. A run usually takes a fraction
	// of a second, but a large database or a rolling operation can make it take minutes.
	maxWait = 4 * time.Second
)

// Systemd is the part of the service manager that Start uses.
type Systemd interface {
	State(ctx context.Context, unit string) (generator.State, error)
	Start(ctx context.Context, unit string) error
}

// Start runs each service whose timer is about to elapse, and waits briefly for it. An error is only worth a warning,
// because the timer tries again.
func Start(ctx context.Context, systemd Systemd) error {
	var errs []error
	for _, name := range units {
		if err := startIfDue(ctx, systemd, name); !errors.Is(err, context.DeadlineExceeded) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func startIfDue(ctx context.Context, systemd Systemd, name string) error {
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()

	timer, err := systemd.State(ctx, name+".timer")
	if err != nil {
		return err
	}

	hasElapsed := timer.Sub == "running"
	elapsesSoon := timer.Sub == "waiting" && !timer.NextElapse.IsZero() && time.Until(timer.NextElapse) < maxAdvance
	if !hasElapsed && !elapsesSoon {
		return nil
	}

	service := name + ".service"
	if hasElapsed {
		// This only waits for the current run, which may have begun before etcd served.
		_ = systemd.Start(ctx, service)
	}

	if err := systemd.Start(ctx, service); err != nil {
		return advice.Errorf("%w, and its timer tries again. To see why, run: `journalctl -u %s`", err, service)
	}

	return nil
}
