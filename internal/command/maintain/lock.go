package maintain

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// releaseStaleLock releases the restart lock of a process on this host that was killed before it stopped etcd.
func releaseStaleLock(ctx context.Context, r *Run) error {
	s := r.status()
	lock, orphaned := orphanedLock(s, processExists)
	if !orphaned {
		return nil
	}

	// The process may have asked systemd for the restart before it died, so read the state of the unit only now that
	// the process is known to be gone.
	unit, err := r.Unit.Manager.State(ctx, r.Unit.Name)
	if err != nil || !keepsRunning(unit) {
		return err
	}

	// This deletes only the observed revision of the key, so it cannot delete a lock that was taken since.
	release := func() error { return r.Host.API().Locks.Release(ctx, s.Cluster.ID, lock) }
	action := fmt.Sprintf("release the restart lock of process %d, which has exited", lock.PID)
	if err := r.Change(action, release); err != nil {
		return exit.NotNow(err)
	}

	return nil
}

// orphanedLock returns the restart lock if it was taken by a process on this host that has since exited. A lock that
// was taken with elastic-etcd hold names no process, so it is never orphaned.
func orphanedLock(s joiner.Status, exists func(pid int) bool) (lock joiner.Lock, orphaned bool) {
	if s.Cluster.RestartLock == nil {
		return lock, false
	}
	lock = *s.Cluster.RestartLock
	// This makes a release apply to the record of the restart lock, which is Cluster.RestartLock.
	lock.Record = true
	ofLocalProcess := s.Self != 0 && lock.Member == s.Self && lock.PID > 0
	return lock, ofLocalProcess && !exists(lock.PID)
}

// keepsRunning reports whether the unit is running and systemd is not about to stop it. An etcd that is stopping
// needs its lock, and its next start releases the lock.
func keepsRunning(unit generator.State) bool { return unit.Active == "active" && !unit.Queued }

func processExists(pid int) bool { return !errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) }
