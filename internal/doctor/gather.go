package doctor

import (
	"context"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/risk"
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
	var reads sync.WaitGroup
	reads.Go(func() { f.Past = h.Recall(ctx, o) })
	f.Present = risk.Gather(ctx, h, t, o)
	reads.Wait()
	f.Disk, f.Now = o.Disk, time.Now()
	return f, o, nil
}
