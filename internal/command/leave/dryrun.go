package leave

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// DryRun returns what leave would do now. It waits neither for Patroni nor for other hosts. It also returns
// its last observation.
func DryRun(ctx context.Context, h *host.Host, awaitsPatroni bool,
) (r render.RemovalDryRun, o joiner.Observation, err error) {
	limited, cancel := context.WithTimeout(ctx, h.Settings().Timeout)
	defer cancel()

	w := host.NewWorld(h)
	if r.Plans, err = joiner.DryRunLeave(limited, h.Settings().Policy, w); err != nil {
		return r, o, exit.Unexpected(err)
	}
	o = w.Observation()

	if awaitsPatroni {
		var delay time.Duration
		delay, _, o = knownPatroniDelay(ctx, h)
		r.PatroniWait = int(delay.Round(time.Second).Seconds())
	}
	return r, o, nil
}
