package host

import (
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/internal/target"
	"github.com/sttts/elastic-etcd/joiner"
)

// RunAsMember runs a decision about the member of this host, and then does what follows from its
// end: a voter registers with the discovery service, and the unit of a removed member is stopped.
func (w *Host) RunAsMember(ctx context.Context, t *target.Target, decide Decision) (joiner.Plan, error) {
	plan, err := w.Run(ctx, decide)
	if err != nil {
		return plan, err
	}
	if plan.Step == joiner.StepDone {
		w.announce(ctx, plan)
	}
	if plan.Reason == joiner.LeaveDone && t.Name != "" {
		w.stopRemoved(ctx, t)
	}
	return plan, nil
}

// removalTimeout bounds the wait for a removed etcd, which ends about a second after it
// has applied its removal.
const removalTimeout = 15 * time.Second

// stopRemoved stops the unit of a removed member. An etcd with the defect
// removal-panics fails, so Restart= would start it again and it would join anew.
//
// Only the data on this host justifies the stop. A wrong -data-dir or a forged list
// must not stop the etcd of a member.
func (w *Host) stopRemoved(ctx context.Context, t *target.Target) {
	err := w.awaitRemoval(ctx, t)
	if err == nil {
		err = t.Manager.Stop(ctx, t.Name)
	}
	if err != nil {
		w.Reporter.Log.Warnf("%s not stopped: %v: a restart may join the cluster again. If elastic-etcd status does not list this host, run: systemctl disable --now %[1]s", t.Name, err)
	}
}

// awaitRemoval waits until etcd has written its removal to disk, or has ended.
func (w *Host) awaitRemoval(ctx context.Context, t *target.Target) error {
	p := w.Settings.Policy
	if of := t.Path("data-dir"); of != "" && of != p.DataDir {
		return fmt.Errorf("its data dir is %q, not %q", of, p.DataDir)
	}
	limited, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	for {
		disk, err := w.Disk.Read(p.DataDir, p.WALDir)
		switch {
		case err != nil:
			return err
		case disk.State != joiner.DiskData:
			return fmt.Errorf("data dir %q has no member data", p.DataDir)
		case disk.Removed || !disk.Running:
			return nil
		}
		if !pause.For(limited, 20*time.Millisecond) {
			return fmt.Errorf("its etcd still runs, and data dir %q does not show the removal", p.DataDir)
		}
	}
}

// MayReboot takes the hold for a FleetLock client.
func (w *Host) MayReboot(ctx context.Context) (bool, joiner.Plan, error) {
	plan, err := joiner.RunHold(ctx, w.Settings.Policy, w)
	return plan.Exit == joiner.ExitDone, plan, err
}

// isBack also unlocks, as the protocol says: a client that reports its steady state does not reboot.
func (w *Host) IsBack(ctx context.Context) (bool, joiner.Plan, error) {
	s, o, err := AwaitStatus(ctx, w.Settings.Policy, w.Observe)
	if err != nil {
		return false, joiner.Plan{}, err
	}
	back, why := joiner.IsBack(w.Settings.Policy, o)
	if hold := s.Cluster.Hold; !back || hold == nil || hold.Member != s.Self {
		return back, why, nil
	}
	w.Settings.Policy.Releases = true
	plan, err := joiner.RunHold(ctx, w.Settings.Policy, w)
	return plan.Exit == joiner.ExitDone, plan, err
}
