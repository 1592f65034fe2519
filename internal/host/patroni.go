package host

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/logging"
	"github.com/sttts/elastic-etcd/internal/patroni"
	"github.com/sttts/elastic-etcd/joiner"
)

// CheckPatroni finds the clusters of Patroni that a restart of members would hurt. It expects the other hosts
// to start the same etcd as this one.
func (h *Host) CheckPatroni(ctx context.Context, c joiner.Cluster, upgrade bool) (patroni.Verdict, error) {
	r := patroni.Restart{Etcds: []joiner.Release{h.Last.EtcdRelease}, Upgrade: upgrade}
	for _, m := range c.Members {
		if release, err := joiner.ParseRelease(m.Details.Version); err == nil {
			r.Etcds = append(r.Etcds, release)
		}
	}
	v, partial, err := patroni.Check(ctx, h.API, c.ID, r)
	if err != nil {
		return v, fmt.Errorf("look for Patroni: %w", err)
	}
	const tooMany = "the cluster has too many keys and leases to find every Patroni: pause each that is older than 4.1.1 while members restart"
	if partial && h.lastWarning["patroni"] != tooMany {
		h.lastWarning["patroni"] = tooMany
		h.Reporter.Log.Warn(tooMany)
	}
	return v, nil
}

// WarnOfPatroni warns before the restart of this host's member alone, which is often run by a program.
func (h *Host) WarnOfPatroni(ctx context.Context, upgrade bool) {
	o, err := h.Observe(ctx)
	s, _ := joiner.StatusOf(h.Settings.Policy, o)
	if err != nil || !s.Quorum {
		return // the restart says so itself
	}
	v, err := h.CheckPatroni(ctx, s.Cluster, upgrade)
	if err != nil {
		h.Reporter.Log.Debug(err)
	}
	if err != nil || len(v.Exposed) == 0 {
		return
	}
	h.Reporter.Log.Warn(logging.WithHint(patroni.Harm(v.Exposed), "pause it while members restart; "+patroni.LocalConfigFile().HowToPause(v.Exposed)))
}
