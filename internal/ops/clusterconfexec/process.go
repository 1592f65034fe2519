package clusterconfexec

import (
	"context"
	"slices"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/joiner"
)

// Processes asks the etcd of each member when it has started, and with which quota. It needs no write, so it works
// under an alarm.
func Processes(ctx context.Context, h *host.Host, s joiner.Status) map[joiner.ID]clusterconf.Process {
	members := slices.Clone(s.Cluster.Members)
	for i := range members {
		members[i].Details.DBQuota = 0 // an observation may have cached it before a restart
	}

	all := map[joiner.ID]clusterconf.Process{}
	for _, m := range h.API().Probes.WithQuotas(ctx, members) {
		isUp := s.IsHealthy(m) || m.Health.Reached != ""
		all[m.ID] = clusterconf.Process{IsUp: isUp, Started: startOf(ctx, h, m), Quota: m.Details.DBQuota}
	}
	return all
}

// startOf returns the value for clusterconf.Process.Started.
func startOf(ctx context.Context, h *host.Host, m joiner.Member) int64 {
	if m.Health.Reached == "" {
		return 0
	}

	vitals, err := h.API().Probes.HealthSample(ctx, m)
	if err != nil || vitals.Started.IsZero() {
		return 0
	}
	return vitals.Started.UnixMilli()
}
