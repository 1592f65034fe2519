package restore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/keptoff"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// PermitFreshStart is repair --fresh-start, the alternative to a restore. It lets a host without data bootstrap from its
// list despite its records and snapshots, starts etcd without waiting for it, and returns the last plan.
func PermitFreshStart(ctx context.Context, h *host.Host, t *etcdunit.Target) (joiner.Plan, error) {
	if err := checkHasList(h.Settings(), t); err != nil {
		return joiner.Plan{}, err
	}

	plan, err := decideFreshStart(h)
	if err != nil || plan.Step != joiner.StepRecord {
		return plan, err
	}
	if err := keptoff.EndOn(ctx, h, t); err != nil {
		return joiner.Plan{}, err
	}
	if t.Manager == nil {
		return writePermit(h)
	}

	// A start that is waiting may have settings that allow no bootstrap.
	if err := t.Manager.StopAndWait(ctx, t.Name); err != nil {
		return joiner.Plan{}, exit.NotNow(err)
	}

	plan, err = writePermit(h)
	if startErr := t.Manager.RequestStart(ctx, t.Name); startErr != nil && err == nil {
		return plan, exit.NotNow(startErr)
	}
	return plan, err
}

// checkHasList accepts a host without a unit, because its list may be known only to the script that starts etcd.
func checkHasList(s settings.Settings, t *etcdunit.Target) error {
	switch {
	case s.Sources.HasToken:
		return exit.Refused(errors.New("nothing is changed: this host has a discovery token, which bootstraps only once")).
			WithHintf("to start with an empty cluster, give all hosts a new token: `elastic-etcd discovery new`")
	case t.Manager != nil && s.Config != nil && s.Sources.InitialMembers == "":
		return exit.Refused(errors.New("nothing is changed: this host has no list of hosts from which to bootstrap")).
			WithHintf("to see how this host starts with an empty cluster, run: `elastic-etcd status`")
	}
	return nil
}

func decideFreshStart(h *host.Host) (joiner.Plan, error) {
	d, err := h.ReadDisk()
	if err != nil {
		return joiner.Plan{}, exit.Refused(err)
	}
	return joiner.DecideFreshStart(h.Settings().Policy, d), checkIsDataDir(h.Settings(), d)
}

// checkIsDataDir catches a mistyped --data-dir, which no unit can contradict. The permit would be written where no start
// reads it. The right directory is empty, or this host has some record of it.
func checkIsDataDir(s settings.Settings, d joiner.Disk) error {
	isKnown := s.Policy.Unit != "" || d.State != joiner.DiskFresh || d.Unmounted != nil
	hasRecord := d.Record != nil || len(d.Archives) > 0 || s.PeersFile().Exists()
	if isKnown || hasRecord {
		return nil
	}

	dir := s.Policy.DataDir
	entries, err := os.ReadDir(dir)
	isForeign := func(e fs.DirEntry) bool { return e.Name() != "member" && e.Name() != "lost+found" }
	if err == nil && !slices.ContainsFunc(entries, isForeign) {
		return nil
	}
	return exit.Refused(fmt.Errorf("nothing is changed: nothing shows that %q is the data directory of etcd", dir)).
		WithHintf("check --data-dir; the start of etcd prints the complete command if it needs a fresh start")
}

// writePermit decides again, because the start that was waiting may have joined a cluster meanwhile.
func writePermit(h *host.Host) (joiner.Plan, error) {
	plan, err := decideFreshStart(h)
	if err != nil || plan.Step != joiner.StepRecord {
		return plan, err
	}

	if err := forgetRestoredCluster(h.Settings()); err != nil {
		return joiner.Plan{}, exit.WriteFailed(err)
	}
	if err := h.WriteFreshStartPermit(); err != nil {
		return joiner.Plan{}, exit.WriteFailed(err)
	}
	return joiner.FreshStartPermitted(h.Settings().Policy), nil
}

// forgetRestoredCluster undoes repair --join, after which a host joins only that cluster, and bootstraps none.
func forgetRestoredCluster(s settings.Settings) error {
	record := s.PeersFile().Read()
	if !record.Restored {
		return nil
	}
	record.Restored = false
	return s.PeersFile().Save(record)
}
