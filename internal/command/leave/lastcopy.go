package leave

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/joiner"
)

// mayHaveLastCopy reports whether the data could be lost with this host, after its attempt to leave.
func mayHaveLastCopy(o joiner.Observation, hasLeft bool) bool {
	d := o.Disk
	switch {
	case d.MemberID == 0:
		return false
	case hasLeft: // it is not enough that a sound voter remains, because that one may be leaving at the same moment
		return slices.ContainsFunc(o.Clusters, hasCorruptMember)
	case d.Running:
		return true
	}
	wasRemoved := d.Departure != nil || d.Removed
	hasNotServed := d.NeverStarted || d.Recovery.Open()
	othersServe := len(o.Clusters) > 0 && !slices.ContainsFunc(o.Clusters, hasCorruptMember)
	return !wasRemoved && !hasNotServed && !othersServe
}

func hasCorruptMember(c joiner.Cluster) bool {
	return slices.Contains(joiner.Status{Cluster: c}.Alarms(), "CORRUPT")
}

// stopUnit asks etcd to stop cleanly, and does not wait for it. Without systemd, unit is "".
func stopUnit(ctx context.Context, unit, dataDir string) error {
	if unit != "" {
		systemd, err := generator.Connect(ctx)
		if err != nil {
			return err
		}
		defer systemd.Close()
		return systemd.StopNow(ctx, unit)
	}
	if pid := datadir.Process(dataDir); pid != 0 {
		return syscall.Kill(pid, syscall.SIGTERM)
	}
	if d, _ := datadir.Read(dataDir, ""); d.Running {
		return fmt.Errorf("cannot find the process that uses %q", dataDir)
	}
	return nil
}

const (
	// firstCopyAfter is long enough for a host that can leave at once, and leaves most of joiner.PowerOffTime for the upload.
	firstCopyAfter = 4 * time.Second
	copyInterval   = 10 * time.Second
	retryInterval  = 2 * time.Second
)

// copyInBackground calls save at intervals, because the cloud may cut the power long before a host has given up on
// leaving. It does so in the background, so that an upload never delays the removal that preserves the quorum.
//
// The function stop interrupts save, and waits for it. With finishFirst, a running call may finish unless an earlier one
// has succeeded, because there may be no time to upload a large database from the start again.
func copyInBackground(ctx context.Context, save func(context.Context) error, log *logrus.Logger) (stop func(finishFirst bool)) {
	ctx, interrupt := context.WithCancel(ctx)
	waiting, endWait := context.WithCancel(ctx)
	var succeeded atomic.Bool
	done := make(chan struct{})
	go func() {
		defer close(done)
		for pause := firstCopyAfter; ; {
			select {
			case <-waiting.Done():
				return
			case <-time.After(pause):
			}
			if err := save(ctx); err == nil {
				succeeded.Store(true)
				pause = copyInterval
			} else if ctx.Err() == nil {
				log.Warn(err)
				pause = retryInterval
			}
		}
	}()
	return func(finishFirst bool) {
		endWait()
		if finishFirst && !succeeded.Load() {
			<-done
		}
		interrupt()
		<-done
	}
}
