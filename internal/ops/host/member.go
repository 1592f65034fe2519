package host

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// RegisterMember registers this host's member with the discovery service, and warns if that fails.
func (h *Host) RegisterMember(ctx context.Context, plan joiner.Plan) {
	if plan.Entry == nil || h.api.Sources.Bootstrapping == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := h.api.Sources.Bootstrapping.Register(ctx, *plan.Entry); err != nil {
		h.Log().Warnf("this member is not registered with the token, so later hosts may not find the cluster: %v", err)
	}
}

// AuthDueFile returns the file in which an initial member records that it still has to enable auth.
func AuthDueFile(certs *membercerts.Host) statedir.AuthDue {
	if certs == nil {
		return ""
	}
	return statedir.AuthDueIn(string(certs.Dir))
}

// RecordEtcd records which etcd version the unit runs on the data from now on. A failure is only a warning, because
// the next start can work out the right version from the data and the cluster. RecordEtcd also logs why a host that has
// two minor versions joins with the older one.
func (h *Host) RecordEtcd(o joiner.Observation) {
	v := h.scanner.versionsIn(o)
	if v.NoUpgrade != "" && o.EtcdVersion == v.Cluster && h.scanner.nextVersion.isInstalled {
		h.Log().Warnf("this host joins with etcd %s, although it has %s: %s", v.Cluster, v.Cluster.Next(), v.NoUpgrade)
	}
	if err := h.etcd.RecordStart(o.EtcdVersion); err != nil {
		h.Log().Warnf("the minor version of this host's etcd is not recorded: %v", err)
	}
}

// RunAsMember runs a decision about this host's member, and then acts on its result: a voter registers with the
// discovery service, and the unit of a removed member is stopped. That stop is needed because some releases of etcd
// panic when their member is removed (the defect removal-panics). Restart= would then start etcd again, and it would
// rejoin.
func (h *Host) RunAsMember(ctx context.Context, t *etcdunit.Target, decide Decision,
) (joiner.Plan, joiner.Observation, error) {
	plan, o, err := h.Run(ctx, decide)
	if err != nil {
		return plan, o, err
	}

	if plan.Step == joiner.StepDone {
		h.RegisterMember(ctx, plan)
	}

	if plan.Reason == joiner.LeaveDone && t.Name != "" {
		logging.ConsoleOf(h.Log()).SetActivity("waiting for etcd to stop")
		err := awaitRemoval(ctx, &h.disk, h.settings.Policy, t)
		if err == nil {
			err = t.Manager.Stop(ctx, t.Name)
		}
		if err != nil {
			h.Log().Warnf("%s was not stopped: %v", t.Name, err)
		}
	}

	return plan, o, nil
}

// removalTimeout bounds the wait for a removed etcd, which exits about a second after it has
// applied its removal.
const removalTimeout = 15 * time.Second

// awaitRemoval waits until etcd has written its removal to disk, or has exited. Only then may the unit be stopped,
// because a wrong --data-dir or a forged member list must not stop the etcd of a current member.
func awaitRemoval(ctx context.Context, reader *datadir.Reader, p joiner.Policy, t *etcdunit.Target) error {
	if unitDir := t.Current().Etcd.Path("data-dir"); unitDir != "" && unitDir != p.DataDir {
		return fmt.Errorf("its data directory is %q, not %q", unitDir, p.DataDir)
	}

	limited, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	for {
		disk, err := reader.Read(p.DataDir, p.WALDir)
		switch {
		case err != nil:
			return err
		case disk.State == joiner.DiskFresh && t.Unit.MainPID == 0: // a spare host, whose start is waiting
			return nil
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

// PromotionUnit returns the transient unit in which promote runs after each start of etcd's unit.
func PromotionUnit(etcdUnit string) string {
	return generator.BesideName("elastic-etcd-promote", etcdUnit)
}

// StartPromotion runs this program in the PromotionUnit with args, which are the arguments of a promote command. It
// does nothing if that unit is already running.
func StartPromotion(ctx context.Context, m etcdunit.Manager, etcdUnit string, args, env []string) error {
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	return m.StartBeside(ctx, generator.Beside{
		Unit:        etcdUnit,
		Name:        PromotionUnit(etcdUnit),
		Description: "Make the etcd learner of " + etcdUnit + " a voter",
		Command:     append([]string{binary}, args...),
		Environment: env,
	})
}

// IsActiveOrStarting reports whether a unit is running, or is about to start.
func IsActiveOrStarting(s generator.State) bool {
	return s.Active == "active" || s.Active == "activating" || s.Queued
}
