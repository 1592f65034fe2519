package doctor

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/target"
	"github.com/sttts/elastic-etcd/joiner"
)

// Gather reads the facts of the cluster, and changes nothing. The caller adds Since and Host.
func Gather(ctx context.Context, h *host.Host, t *target.Target) (f Facts, o joiner.Observation, err error) {
	ctx, cancel := context.WithTimeout(ctx, 4500*time.Millisecond)
	defer cancel()
	if o, err = h.Observe(ctx); err != nil {
		return f, o, err
	}
	f.Disk = o.Disk
	f.Status, _ = joiner.StatusOf(h.Settings.Policy, o)
	f.Past = h.Recall(ctx, o)
	f.Now = time.Now()
	return f, o, nil
}
