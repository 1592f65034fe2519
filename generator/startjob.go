package generator

// This file has what a waiting or failing apply does to the start of etcd that is in progress.

import (
	"context"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"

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

const bootTarget = "multi-user.target"

// ReleaseBoot lets the boot finish while etcd's start is still waiting, by making systemd reach multi-user.target. It
// acts only if the job of the unit named starting is the only one that still runs. If starting is "", it acts whatever
// else runs. It cancels no job, so the units that need etcd go on waiting, and so does systemctl start.
func (m *Manager) ReleaseBoot(ctx context.Context, starting string) (isReleased bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()

	jobs, err := m.conn.ListJobsContext(ctx)
	if err != nil || !holdsUpBoot(starting, jobs) {
		return false, err
	}

	_, err = m.conn.StartUnitContext(ctx, bootTarget, "ignore-dependencies", nil)
	return err == nil, err
}

// holdsUpBoot reports whether the boot is not over, and no job of another unit is running. If unit is "", it ignores
// the other jobs.
func holdsUpBoot(unit string, jobs []dbus.JobStatus) bool {
	isBoot := func(job dbus.JobStatus) bool { return job.Unit == bootTarget && job.JobType == "start" }
	isOther := func(job dbus.JobStatus) bool { return job.Unit != unit && job.Status == "running" }
	return slices.ContainsFunc(jobs, isBoot) && (unit == "" || !slices.ContainsFunc(jobs, isOther))
}
