package host

import (
	"context"
	"errors"
	"syscall"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Outlook says why later operations would fail. An error is nil if its operation would succeed, or was not predicted.
type Outlook struct {
	Start   error // the next start of this host's etcd
	Rejoin  error // a start of this host with an empty data directory
	NewHost error // the join of a new host
	Restore error // a restore on this host
}

// LookAhead predicts all of the Outlook except Start from the last observation. h must have the settings of the next
// start. It changes nothing.
func (h *Host) LookAhead(ctx context.Context) Outlook {
	p := h.Settings.Policy
	o := h.Last
	o.Preflight.Peers = h.probePeerPorts(ctx, o)

	status, _ := joiner.StatusOf(p, o)
	o.Disk.Short = ""
	if err := datadir.Room(p.DataDir, p.WALDir, status.Own().Details.DBSize); errors.Is(err, syscall.ENOSPC) {
		o.Disk.Short = err.Error()
	}

	return Outlook{
		Rejoin:  errorIfRefused(joiner.RefusedAfterDiskLoss(p, o, recordedPeers(h.Settings).Unlisted)),
		NewHost: errorIfRefused(joiner.RefusedOnNewHost(p, o)),
		Restore: errorIfRefused(joiner.RefusedRestore(p, o)),
	}
}

func errorIfRefused(plan joiner.Plan, isRefused bool) error {
	if !isRefused {
		return nil
	}
	return exit.OfPlan(plan)
}
