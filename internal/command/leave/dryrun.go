package leave

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// DryRun returns what leave would do now. It waits neither for Patroni nor for other hosts.
func DryRun(ctx context.Context, h *host.Host, awaitsPatroni bool) (r render.RemovalDryRun, err error) {
	limited, cancel := context.WithTimeout(ctx, h.Settings.Timeout)
	defer cancel()

	if r.Plans, err = joiner.RehearseLeave(limited, h.Settings.Policy, h); err != nil {
		return r, exit.Unexpected(err)
	}

	if awaitsPatroni {
		delay, _ := knownPatroniDelay(ctx, h)
		r.PatroniWait = int(delay.Round(time.Second).Seconds())
	}
	return r, nil
}
