package host

import (
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// RunAsMember runs a decision about this host's member, and then acts on its result: a voter
// registers with the discovery service, and the unit of a removed member is stopped.
func (h *Host) RunAsMember(ctx context.Context, t *etcdunit.Target, decide Decision) (joiner.Plan, error) {
	plan, err := h.Run(ctx, decide)
	if err != nil {
		return plan, err
	}
	if plan.Step == joiner.StepDone {
		h.registerMember(ctx, plan)
	}
	if plan.Reason == joiner.LeaveDone && t.Name != "" {
		if err := stopRemoved(ctx, &h.Disk, h.Settings.Policy, t); err != nil {
			h.Reporter.Log.Warnf("%s was not stopped: %v: if it restarts, it may join the cluster again. "+
				"If elastic-etcd status does not list this host, run: systemctl disable --now %[1]s", t.Name, err)
		}
	}
	return plan, nil
}

// removalTimeout bounds the wait for a removed etcd, which exits about a second after it has
// applied its removal.
const removalTimeout = 15 * time.Second

// stopRemoved stops the unit of a removed member. An etcd with the defect removal-panics exits with
// a failure, so Restart= would start it again and it would rejoin.
//
// The unit is stopped only if the data on this host confirms the removal, because a wrong --data-dir or a forged
// member list must not stop the etcd of a current member.
func stopRemoved(ctx context.Context, reader *datadir.Reader, p joiner.Policy, t *etcdunit.Target) error {
	if err := awaitRemoval(ctx, reader, p, t); err != nil {
		return err
	}
	return t.Manager.Stop(ctx, t.Name)
}

// awaitRemoval waits until etcd has written its removal to disk, or has exited.
func awaitRemoval(ctx context.Context, reader *datadir.Reader, p joiner.Policy, t *etcdunit.Target) error {
	if unitDir := t.Etcd.Path("data-dir"); unitDir != "" && unitDir != p.DataDir {
		return fmt.Errorf("its data directory is %q, not %q", unitDir, p.DataDir)
	}
	limited, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	for {
		disk, err := reader.Read(p.DataDir, p.WALDir)
		switch {
		case err != nil:
			return err
		case disk.State != joiner.DiskData:
			return fmt.Errorf("data directory %q has no member data", p.DataDir)
		case disk.Removed || !disk.Running:
			return nil
		}
		sleep.For(limited, 20*time.Millisecond)
		if limited.Err() != nil {
			return fmt.Errorf("its etcd is still running, and data directory %q does not show the removal", p.DataDir)
		}
	}
}
