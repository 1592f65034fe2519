package generator

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// HoldUnit is the unit that runs "elastic-etcd hold", which takes the restart lock. It delays a shutdown until this
// host's etcd can stop safely.
const HoldUnit = "elastic-etcd-hold.service"

// HoldStopsAlone reports whether HoldUnit is being stopped on its own: this process belongs to it, and
// systemd is neither shutting down the host nor stopping etcd's unit. It returns false on any error.
func HoldStopsAlone(ctx context.Context, etcdUnit string) bool {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	m, err := Connect(ctx)
	if err != nil {
		return false
	}
	defer m.Close()

	own, err := m.conn.GetUnitNameByPID(ctx, uint32(os.Getpid()))
	if err != nil || own != HoldUnit {
		return false
	}

	jobs, err := m.conn.ListJobsContext(ctx)
	return err == nil && !stopsEtcd(jobs, etcdUnit)
}

// IsStopping reports whether systemd is shutting down the host or stopping etcd's unit. It returns false on any error.
func IsStopping(ctx context.Context, etcdUnit string) bool {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	m, err := Connect(ctx)
	if err != nil {
		return false
	}
	defer m.Close()

	jobs, err := m.conn.ListJobsContext(ctx)
	return err == nil && stopsEtcd(jobs, etcdUnit)
}

// stopsEtcd reports whether one of systemd's jobs stops etcd. Every kind of shutdown and reboot starts
// shutdown.target. The SystemState property is no substitute, because some systemd releases do not show a
// shutdown there while the host is still booting.
func stopsEtcd(jobs []dbus.JobStatus, etcdUnit string) bool {
	return slices.ContainsFunc(jobs, func(j dbus.JobStatus) bool {
		shutsDown := j.Unit == "shutdown.target" && j.JobType == "start"
		stops := j.JobType == "stop" || j.JobType == "restart"
		stopsUnit := stops && j.Unit == etcdUnit
		return shutsDown || stopsUnit
	})
}

// LeaveUnit is the unit that removes this host's member from the cluster when the host powers off. It is only used on
// the hosts of a group (--group), which a cloud creates and destroys.
const LeaveUnit = "elastic-etcd-leave.service"

// leaveName is the drop-in that pulls in LeaveUnit.
const leaveName = "10-elastic-etcd-leave.conf"

func inGroup(setting func(flag string) string) bool { return environ.IsOn(setting("group")) }

// writeLeaveDropIns makes LeaveUnit start with etcd on a host of a group. It uses Wants= rather than
// Requires=, so that LeaveUnit is not stopped with etcd. The maintenance service wants LeaveUnit too,
// which starts it on a host where --group was set while etcd was already running.
//
// The drop-in also restarts etcd after exit status 0. etcd exits with that status when it learns that its
// member was removed: after an eviction, or after a power-off at which the host removed the member but could not record
// that on its disk. The host only rejoins at the next start of etcd, and nobody logs in to a group host to start it.
func (r generatorRun) writeLeaveDropIns() error {
	if !inGroup(r.setting) {
		return nil
	}
	wants := unit.NewUnitOption("Unit", "Wants", LeaveUnit)
	restart := unit.NewUnitOption("Service", "RestartForceExitStatus", "0")
	return r.writeDropInOfEach(leaveName, map[string][]*unit.UnitOption{
		r.unit:                          {wants, unit.NewUnitOption("Unit", "Before", LeaveUnit), restart},
		"elastic-etcd-maintain.service": {wants},
	})
}

// shutdownUnitsTimeout limits how long StartShutdownUnits delays the start of etcd.
const shutdownUnitsTimeout = 5 * time.Second

// StartShutdownUnits starts HoldUnit and LeaveUnit now, if systemd has queued their start.
//
// Both are ordered after etcd, so that they stop before it. But systemd applies the same order to the start, and runs
// ExecStop= only for a unit that has started. If they waited for their turn, a shutdown during etcd's start would
// cancel their jobs, and stop a member that already votes without the restart lock, the removal or the last snapshot.
// A unit file cannot order only the stop, so this lets the queued jobs ignore the order.
func (m *Manager) StartShutdownUnits(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, shutdownUnitsTimeout)
	defer cancel()
	jobs, err := m.conn.ListJobsContext(ctx)
	if err != nil {
		return fmt.Errorf("ask systemd for its jobs: %w", err)
	}

	var errs []error
	for _, j := range jobs {
		isShutdownUnit := j.Unit == HoldUnit || j.Unit == LeaveUnit
		if isShutdownUnit && j.JobType == "start" {
			errs = append(errs, m.startNow(ctx, j.Unit))
		}
	}

	return errors.Join(errs...)
}

// startNow is like Start, but ignores the order of units.
func (m *Manager) startNow(ctx context.Context, unit string) error {
	done := make(chan string, 1)
	if _, err := m.conn.StartUnitContext(ctx, unit, "ignore-dependencies", done); err != nil {
		return fmt.Errorf("start %s: %w", unit, err)
	}
	return awaitJob(ctx, done, "start "+unit)
}

// PowersOff reports whether systemd is shutting the host down to power it off or to halt it.
func PowersOff(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	m, err := Connect(ctx)
	if err != nil {
		return false, err
	}
	defer m.Close()
	jobs, err := m.conn.ListJobsContext(ctx)
	if err != nil {
		return false, fmt.Errorf("ask systemd for its jobs: %w", err)
	}
	return powersOff(jobs), nil
}

// powersOff reports whether the jobs power off or halt the host. It returns false if a reboot is queued as
// well, because either may happen first.
func powersOff(jobs []dbus.JobStatus) bool {
	starts := func(targets ...string) bool {
		return slices.ContainsFunc(jobs, func(j dbus.JobStatus) bool { return j.JobType == "start" && slices.Contains(targets, j.Unit) })
	}
	return starts("poweroff.target", "halt.target") && !starts("reboot.target", "kexec.target", "soft-reboot.target")
}

// StopNow requests the stop of a unit, and does not wait for it. Unlike Stop, it ignores the order of units. During a
// shutdown, the stop job of etcd would otherwise wait until LeaveUnit has stopped.
func (m *Manager) StopNow(ctx context.Context, unit string) error {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	if _, err := m.conn.StopUnitContext(ctx, unit, "ignore-dependencies", nil); err != nil {
		return fmt.Errorf("stop %s: %w", unit, err)
	}
	return nil
}
