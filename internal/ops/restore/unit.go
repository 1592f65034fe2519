package restore

import (
	"context"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/guard"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/keptoff"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// RunForUnit is Run for the data directory of etcd's unit, if there is one. It stops no etcd that may serve clients.
func (p *Prepared) RunForUnit(ctx context.Context, t *etcdunit.Target) (joiner.Plan, error) {
	h := p.Host
	p.Guard = *guard.Of(h, t)

	// A start that waits for the other members would begin on the restored data before the restore is complete.
	d, _ := h.ReadDisk() // the decision reports the error
	isWaiting := t.Manager != nil && t.Unit.Up && t.Unit.MainPID == 0 && !d.Running
	consents := h.Settings().Policy.Consents
	stopsUnit := isWaiting && (consents || d.State == joiner.DiskFresh)
	if runsInUnit := t.Manager != nil && t.Unit.MainPID != 0 && d.Running; runsInUnit && consents {
		stopsUnit = p.runsAlone(ctx)
	}

	if stopsUnit {
		if err := t.Manager.StopAndWait(ctx, t.Name); err != nil {
			return joiner.Plan{}, exit.NotNow(err)
		}
	}

	plan, err := p.Run(ctx)
	if err == nil && plan.Reason == joiner.RestoreDone {
		t.EnableIfDisabled(ctx, h.Log())
		return plan, keptoff.EndOn(ctx, h, t)
	}

	if stopsUnit && !p.hasChangedData {
		if err := t.Manager.RequestStart(ctx, t.Name); err != nil {
			logrole.Warnf(h.Log(), "%s is stopped (%v): run `systemctl start --no-block %[1]s`", t.Name, err)
		}
	}
	return plan, err
}

// runsAlone reports whether this host's etcd says that it has no quorum, and no other member answers.
func (p *Prepared) runsAlone(ctx context.Context) bool {
	s, o, err := host.AwaitStatus(ctx, p.Host.Settings().Policy, p.Host.Observe)
	claimsQuorum := slices.ContainsFunc(o.Views, func(v joiner.View) bool { return v.Claims })
	return err == nil && joiner.IsSoleSurvivor(o, s) && s.Own().Health.Reached != "" && !claimsQuorum
}
