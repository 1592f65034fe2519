package fleetlock

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/joiner"
)

// MayReboot handles the pre-reboot request of FleetLock, the protocol by which an update agent asks for permission to
// reboot: it tries to take the restart lock for this host's member, and reports whether it succeeded.
func MayReboot(ctx context.Context, h *host.Host) (bool, joiner.Plan, error) {
	plan, err := joiner.RunHold(ctx, h.Settings.Policy, h)
	return plan.Exit == joiner.ExitDone, plan, err
}

// IsBack handles FleetLock's steady-state request: it reports whether this host's member is back in the cluster. If
// so, it releases the member's restart lock, because the protocol says that a client in its steady state is not about
// to reboot.
func IsBack(ctx context.Context, h *host.Host) (bool, joiner.Plan, error) {
	s, o, err := host.AwaitStatus(ctx, h.Settings.Policy, h.Observe)
	if err != nil {
		return false, joiner.Plan{}, err
	}
	back, why := joiner.IsBack(h.Settings.Policy, o)
	if hold := s.Cluster.Hold; !back || hold == nil || hold.Member != s.Self {
		return back, why, nil
	}
	h.Settings.Policy.Releases = true
	plan, err := joiner.RunHold(ctx, h.Settings.Policy, h)
	return plan.Exit == joiner.ExitDone, plan, err
}
