package rolloutexec

import (
	"context"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/joiner"
)

// InProgress returns the cluster's running operation. It returns nil if there is none, or if this host cannot find out.
func InProgress(ctx context.Context, h *host.Host, s joiner.Status) *rollout.Progress {
	if h.Settings.CAs == nil || !s.Quorum {
		return nil
	}
	values, _ := readValues(ctx, h.API.Store(s.Cluster.ID))
	progress, err := rollout.ProgressIn(KeysOf(h.Settings).Require, s.Cluster.ID, values)
	if err != nil {
		h.Reporter.Log.Warnf("the rolling operation in the key %s is ignored on this host, because %v", rollout.CurrentKey, err)
	}
	return progress
}

// readValues returns the stored Order and reports, by key name.
func readValues(ctx context.Context, store etcdapi.Store) (map[string][]byte, error) {
	keys, err := store.List(ctx, rollout.Prefix)
	values := map[string][]byte{}
	for _, k := range keys {
		values[k.Name] = k.Value
	}
	return values, err
}
