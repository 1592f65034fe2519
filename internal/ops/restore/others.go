package restore

import (
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/guard"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/startblock"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Limits keep the command that restore prints for the other hosts from doing harm if it is run again later. It must not
// archive the data with which a host has joined the restored cluster since.
type Limits struct {
	Keep    joiner.ID   // a cluster whose data stays, or zero
	Members []joiner.ID // if there are any, the data of all other members stays
}

// PrepareOtherHost is repair --for-restore. It stops etcd and archives its data, unless the limits exclude that, and
// returns the last plan. A repetition completes an interrupted run. firstAid is nil unless the host is unadopted, and can
// be configured.
func PrepareOtherHost(ctx context.Context, h *host.Host, t *etcdunit.Target, limits Limits, firstAid *firstaid.Config,
) (_ joiner.Plan, err error) {
	p, keep := h.Settings().Policy, limits.Keep
	d, err := readForArchive(h)
	if err != nil {
		return joiner.Plan{}, err
	}

	if !d.MayBeOf(limits.Members) {
		return joiner.RefuseOtherMember(d), nil
	}
	if keep != 0 && d.State == joiner.DiskData && d.ClusterID != keep {
		_, o, _ := h.Observe(ctx) // what cannot be observed shows no quorum
		if refusal, isRefused := joiner.RefusedKeep(o, keep); isRefused {
			return refusal, nil
		}
	}

	plan := joiner.DecideRepairForRestore(p, d, keep)
	canStop := plan.Reason == joiner.RepairRunning && t.Manager != nil
	if plan.Step != joiner.StepArchive && !canStop {
		if plan.Exit == joiner.ExitDone {
			err = firstAid.Install(ctx, h.Log())
		}
		return plan, err
	}

	g := guard.Of(h, t)
	if err := g.Place(ctx); err != nil {
		return joiner.Plan{}, err
	}

	plan, err = archiveForRestore(ctx, h, t, keep, firstAid)
	switch d, _ = h.ReadDisk(); {
	case d.State != joiner.DiskFresh:
		g.Withdraw(ctx)
	case err != nil:
		g.WarnOfBlock(advice.Rerun("remove the cause, and run this command again"))
	case firstAid == nil:
		g.WarnOfBlock(advice.Of("set this host up; or add its member by hand, and allow it to start: `%s`", startblock.Lift(t.Name)))
	}
	return plan, err
}

func archiveForRestore(ctx context.Context, h *host.Host, t *etcdunit.Target, keep joiner.ID, firstAid *firstaid.Config,
) (joiner.Plan, error) {
	// A unit without a running etcd is stopped too, because its start may be about to bootstrap.
	if t.Manager != nil {
		h.Log().Infof("stopping %s", t.Name)
		if err := t.Manager.StopAndWait(ctx, t.Name); err != nil {
			return joiner.Plan{}, exit.NotNow(err)
		}
	}

	p := h.Settings().Policy
	d, err := readForArchive(h)
	if plan := joiner.DecideRepairForRestore(p, d, keep); err != nil || plan.Step != joiner.StepArchive {
		return plan, err
	}

	if err := firstAid.Install(ctx, h.Log()); err != nil {
		return joiner.Plan{}, err
	}
	if err := forbidBootstrap(h.Settings(), h.Options().Root, d); err != nil {
		return joiner.Plan{}, exit.WriteFailed(err)
	}

	if d.State != joiner.DiskFresh {
		if _, err := datadir.Archive(p.DataDir, p.WALDir, time.Now()); err != nil {
			return joiner.Plan{}, exit.WriteFailed(fmt.Errorf("the data was not archived: %w", err))
		}
	}

	if h.Settings().Cluster.File != "" { // status must not offer to complete a restore that this host has given up
		if err := statedir.JobFileOf(h.Options().Root).Finish("restore"); err != nil {
			return joiner.Plan{}, exit.WriteFailed(err)
		}
	}

	d, err = readForArchive(h)
	return joiner.RepairedForRestore(p, d), err
}

func readForArchive(h *host.Host) (joiner.Disk, error) {
	d, err := h.ReadDisk()
	if err != nil {
		return d, exit.Refused(err)
	}
	return d, nil
}

// forbidBootstrap keeps this host from bootstrapping a cluster once its data is gone. It records in the data directory
// that etcd has run here, which every source of initial members respects, and removes the permit of setup --new. It
// must precede the archiving, so that no start finds an empty directory without the record.
func forbidBootstrap(s settings.Settings, root string, d joiner.Disk) error {
	p := s.Policy
	if p.Unit != "" {
		if err := statedir.BootstrapPermitOf(root, p.Unit).Remove(); err != nil {
			return err
		}
	}

	if err := s.Next.Owner().MakeDirs(p.DataDir, ""); err != nil {
		return err
	}

	return datadir.RecordForRestore(p.DataDir, s.Sources.Bootstrap.Token, d.MemberID)
}
