package generator

// This file has what a waiting or failing apply does to the start of etcd that is in progress.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// AbortStart makes sure that a start of the unit does not reach ExecStart= after this process has failed, whatever
// becomes of its exit status.
func (m *Manager) AbortStart(ctx context.Context, u Unit) error {
	if OwnUnit() != u.Name {
		return m.StopNow(ctx, u.Name)
	}

	// Unlike a stop, a failed command leaves Restart= in force, and needs no privileges.
	switch obeysCommand := u.controlPID != 0 && !u.mayIgnoreCurrent; {
	case obeysCommand && u.controlPID == os.Getpid():
		return nil
	case obeysCommand:
		return syscall.Kill(u.controlPID, syscall.SIGKILL)
	}

	if err := m.StopNow(ctx, u.Name); err != nil {
		return err
	}
	sleep.For(ctx, 10*time.Second) // until systemd's signal, because it would start etcd if this process exited first
	return nil
}

// WaitingFor returns the units whose start is queued behind that of one of these units.
func (m *Manager) WaitingFor(ctx context.Context, units ...string) (waiting []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()

	later, err := m.listed(ctx, units, "Before")
	if err != nil {
		return nil, err
	}

	jobs, err := m.conn.ListJobsContext(ctx)
	for _, job := range jobs {
		isLater := slices.Contains(later, job.Unit) && !slices.Contains(units, job.Unit)
		if isLater && job.JobType == "start" && job.Status == "waiting" {
			waiting = append(waiting, job.Unit)
		}
	}
	return waiting, err
}

// RequeueStart lets the units go on that wait for the start of a unit, as they would if it had failed. The start
// itself goes on too, and so does that of runner, in which this process runs.
func (m *Manager) RequeueStart(ctx context.Context, unit, runner string) error {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()

	waiting, err := m.WaitingFor(ctx, unit, runner)
	if err != nil {
		return err
	}
	dependents, err := m.listed(ctx, []string{unit}, "RequiredBy", "BoundBy")
	if err != nil {
		return err
	}

	// Canceling a job does not stop a unit that is activating, but systemd also cancels the jobs that require it.
	for _, name := range []string{unit, runner} {
		if state, _ := m.State(ctx, name); state.Queued {
			err = errors.Join(err, m.conn.CancelJob(ctx, state.Job))
		}
	}

	sleep.For(ctx, time.Second) // systemd runs a waiting job only if the new ones are not queued yet
	canceled := filter.Keep(waiting, func(name string) bool {
		return slices.Contains(dependents, name) && !strings.HasSuffix(name, ".target")
	})
	for _, name := range append([]string{unit}, canceled...) {
		if _, failure := m.conn.StartUnitContext(ctx, name, "fail", nil); failure != nil { // "fail" respects a stop
			err = errors.Join(err, fmt.Errorf("start %s: %w", name, failure))
		}
	}
	return err
}

// listed returns the units that some properties of some units name.
func (m *Manager) listed(ctx context.Context, units []string, names ...string) (all []string, err error) {
	for _, unit := range units {
		props, err := m.conn.GetUnitPropertiesContext(ctx, unit)
		if err != nil {
			return nil, fmt.Errorf("ask systemd about %s: %w", unit, err)
		}
		for _, name := range names {
			all = append(all, properties(props).list(name)...)
		}
	}
	return all, nil
}
