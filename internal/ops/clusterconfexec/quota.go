package clusterconfexec

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// QuotaRestart is a restart that gives the member of a full cluster a higher quota: see clusterconf.Raise. Such a
// cluster can store neither a rolling operation nor the restart lock, so each host restarts by itself, in a time slot
// that follows from the clock and its member's ID.
type QuotaRestart struct {
	Member
	// Quota is that of the next start. It differs from the cluster's if the host sets its own.
	Quota int64

	values  clusterconf.Values
	running joiner.Details
	cause   clusterconf.Record // the record that asks for the restart, or zero if config set does
}

// PlanQuotaRestart returns the restart with these values. The status must have the members' quotas.
func (m Member) PlanQuotaRestart(ctx context.Context, s joiner.Status, values clusterconf.Values) (QuotaRestart, error) {
	if !m.SharesSettings() || !m.Unit.RunsApply() {
		return QuotaRestart{}, exit.Refused(errNoConfiguration)
	}

	unit, err := m.Unit.Reread(ctx)
	if err != nil {
		return QuotaRestart{}, err
	}

	m.Unit = unit.WithProposal(values)
	next, err := m.Host.NextStart(ctx, m.Unit)
	if err != nil {
		return QuotaRestart{}, err
	}

	if err := next.EtcdConf.CheckDelivery(next.BootstrapConfig()); err != nil {
		return QuotaRestart{}, exit.Refused(err)
	}

	return QuotaRestart{Member: m, Quota: next.Next.Quota().Bytes, values: values, running: s.Own().Details}, nil
}

// DueQuotaRestart returns the restart that this host's copy of the settings asks for, if any. Only a restart that has
// failed is repeated, so that a quota which does not reach etcd causes no loop.
func (m Member) DueQuotaRestart(ctx context.Context, s joiner.Status) (q QuotaRestart, isDue bool, err error) {
	if !m.SharesSettings() || !slices.Contains(s.Alarms(), joiner.AlarmNoSpace) {
		return q, false, nil
	}

	file := m.Host.Settings().Cluster.File
	own, _ := file.Read() // Sync replaces a damaged copy
	if own.Values.QuotaBytes() == 0 || file.HasRestarted(own.Record) {
		return q, false, nil
	}

	s.Cluster.Members = m.Host.API().Probes.WithQuotas(ctx, s.Cluster.Members)
	if q, err = m.PlanQuotaRestart(ctx, s, own.Values); err != nil {
		return q, false, err
	}

	q.cause = own.Record
	return q, own.RestartsFullMember(s, q.Quota), nil
}

// CheckDisk refuses if the database has hardly any room to grow, and warns if it cannot reach the new quota.
func (q QuotaRestart) CheckDisk() error {
	free, err := datadir.FreeBesideDatabase(q.Host.Settings().Policy.DataDir)
	if err != nil {
		return fmt.Errorf("read the free space of the data directory: %w", err)
	}

	if err := clusterconf.CheckDiskForRaise(q.running.DBSize, free); err != nil {
		return exit.Refused(err).WithHintf("enlarge that disk or free some space on it, " +
			"but delete nothing in the data directory")
	}

	if q.running.DBSize+free < q.Quota {
		q.Host.Reporter().Warn(fmt.Sprintf("the disk of this host's member has %s free, so it would fill up before the quota of %s is reached",
			format.Bytes(free), format.Bytes(q.Quota)), nil)
	}

	return nil
}

var errRestartedMeanwhile = errors.New("etcd has been restarted in the meantime")

// Run restarts etcd in this host's time slot, unless someone else does so first.
func (q QuotaRestart) Run(ctx context.Context) error {
	_, err := restart.Run(ctx, q.Host, q.Unit, restart.Options{
		Confirmation:      restart.ByCoordinator(q.confirm),
		Yes:               true, // the operator has agreed to config set
		Before:            func(context.Context) error { return q.setPending(q.values) },
		BeforeNeedsNoLock: true,
		Undo:              q.undo,
	})
	if errors.Is(err, errRestartedMeanwhile) {
		return nil
	}
	return err
}

// confirm is the last check before etcd stops. It takes the place of a coordinator's confirmation, and records the
// restart on this host's disk, so that DueQuotaRestart does not repeat it for this generation.
func (q QuotaRestart) confirm(ctx context.Context) error {
	now, err := q.Unit.Manager.State(ctx, q.Unit.Name)
	if err != nil {
		return err
	}
	if now.Invocation != q.Unit.Unit.Invocation {
		// systemd or another command has restarted etcd while this run waited for its time slot.
		return errRestartedMeanwhile
	}

	if !q.cause.Exists() {
		return nil
	}
	return q.Host.Settings().Cluster.File.MarkRestarted(q.cause)
}

// undo returns a failed etcd to the quota that it ran with, because this host's copy may already have the new one.
func (q QuotaRestart) undo(_ context.Context, stopped bool) (undone bool, err error) {
	if err := q.Host.Settings().Cluster.File.MarkFailed(q.cause); err != nil {
		q.Host.Log().Warnf("this restart will not be repeated: %v", err)
	}

	if !stopped {
		return true, q.Host.Settings().Cluster.File.ClearPending()
	}
	return true, q.setPending(clusterconf.Change{clusterconf.Quota: fmt.Sprint(q.running.DBQuota)}.Apply(q.values))
}

func (q QuotaRestart) setPending(values clusterconf.Values) error {
	if err := q.Host.Settings().Cluster.File.SetPending(values); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}
