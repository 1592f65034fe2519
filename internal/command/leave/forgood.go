package leave

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/guard"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/keptoff"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/joiner"
)

// ForGood removes this host's member, and keeps the host from joining again. It returns the last plan.
func ForGood(ctx context.Context, h *host.Host, t *etcdunit.Target, decide host.Decision) (joiner.Plan, error) {
	plan, o, err := h.RunAsMember(ctx, t, decide)
	if err != nil || plan.Reason != joiner.LeaveDone {
		return plan, err
	}

	// A member can also leave by its name and peer URLs alone, or with a directory that the unit does not use.
	p := h.Settings().Policy
	ofUnit := t.Current().Etcd.Path("data-dir")
	isOfUnit := t.Name != "" && (ofUnit == "" || ofUnit == p.DataDir || fspath.IsSameFile(ofUnit, p.DataDir))
	if p.DataDir == "" || (!isOfUnit && o.Disk.State == joiner.DiskFresh) {
		h.Log().Warn("the data directory of this host's etcd is unknown, so its next start would join again as a new member")
		return plan, nil
	}

	if !isOfUnit {
		t = &etcdunit.Target{}
	}

	// A unit that does not ask elastic-etcd would ignore the record.
	g := guard.Of(h, t)
	p.NeedsUnitFlag = p.NeedsUnitFlag || g.IsNeeded()
	if err := g.Place(ctx); err != nil {
		return plan, exit.Errorf("this host is not a member, but its etcd could start again: %w", err)
	}
	return plan.StaysOff(p, o.Disk), keptoff.AfterLeave(ctx, h.Settings(), t, h.Log())
}
