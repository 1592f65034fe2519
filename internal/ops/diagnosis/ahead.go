package diagnosis

import (
	"context"
	"errors"
	"os"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// lookAhead predicts whether the next start of etcd would be refused, and likewise a rejoin after the loss of the disk,
// the join of a new host, and a restore. It makes an observation of its own, with the settings of the next start. Only
// root can read those, and they are known only for a unit that the host's configuration controls.
func (own Host) lookAhead(ctx context.Context, h *host.Host, t *etcdunit.Target) risk.Outlook {
	if !own.knowsNextStart(t) || !t.Unit.Up {
		return risk.Outlook{}
	}

	outlook := predict(ctx, h, t)
	if ctx.Err() != nil { // a check that was cut short proves nothing
		return risk.Outlook{}
	}
	return outlook
}

func (own Host) knowsNextStart(t *etcdunit.Target) bool {
	return own.KnowsNextStart && t.Manager != nil && t.RunsApply()
}

// predictSelfRepair is for a host whose etcd is down.
func (own Host) predictSelfRepair(ctx context.Context, h *host.Host, t *etcdunit.Target, o joiner.Observation) joiner.SelfRepairOutlook {
	if o.SelfRepair == nil || !own.knowsNextStart(t) {
		return joiner.SelfRepairOutlook{}
	}

	s, err := h.NextStart(ctx, t)
	if err != nil || isLauncher(s.Etcd) { // its version cannot be read here
		return joiner.SelfRepairOutlook{}
	}
	return restart.PredictSelfRepair(ctx, h, s)
}

func predict(ctx context.Context, h *host.Host, t *etcdunit.Target) risk.Outlook {
	s, err := h.NextStart(ctx, t)
	if err != nil {
		return risk.Outlook{Start: err}
	}

	s.WaitsForAllAddresses = true
	if isLauncher(s.Etcd) { // it could fail in doctor's sandbox, although it works at a start
		s.Etcd = etcdbin.Source{Given: true}
		s.Policy.AnyVersion = true
	}

	next, err := h.With(s, logging.NewQuietReporter())
	if err != nil {
		return risk.Outlook{Start: err}
	}
	defer next.Close()

	o, err := restart.PredictStart(ctx, next, t)
	if err != nil {
		return risk.Outlook{Start: err} // the other operations would only repeat it
	}

	return predictOperations(ctx, next, o)
}

// isLauncher reports whether the version comes from an existing program that is not etcd itself.
func isLauncher(etcd etcdbin.Source) bool {
	program := etcdbin.Program{Source: etcd}
	_, err := os.Stat(etcd.Binary)
	return err == nil && !program.WorksInSandbox()
}

// predictOperations predicts all of the Outlook except Start from the last observation. h must have the settings of
// the next start. It changes nothing.
func predictOperations(ctx context.Context, h *host.Host, o joiner.Observation) risk.Outlook {
	p := h.Settings().Policy
	o.Preflight.Peers = h.Scanner().ProbePeerPorts(ctx, o)

	status, _ := joiner.StatusOf(p, o)
	o.Disk.Short = ""
	if err := datadir.Room(p.DataDir, p.WALDir, status.Own().Details.DBSize); errors.Is(err, syscall.ENOSPC) {
		o.Disk.Short = err.Error()
	}

	return risk.Outlook{
		Rejoin:  errorIfRefused(joiner.RefusedAfterDiskLoss(p, o, host.RecordedPeers(h.Settings()).Unlisted)),
		NewHost: errorIfRefused(joiner.RefusedOnNewHost(p, o)),
		Restore: errorIfRefused(joiner.RefusedRestore(p, o)),

		FixedList: risk.FixedListOf(h.Settings(), o),
		AdminKey:  h.Settings().Next.AdminKeyExposure(),
	}
}

func errorIfRefused(plan joiner.Plan, isRefused bool) error {
	if !isRefused {
		return nil
	}
	return exit.OfPlan(plan)
}
