package status

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// printUnadopted is the end of PrintOnce on an unadopted host. It keeps the exit status of result.
func (c Command) printUnadopted(ctx context.Context, h *host.Host, o joiner.Observation, s joiner.Status,
	hasFoundCluster bool, result error,
) error {
	d := c.Unadopted.Diagnose(firstaid.Facts{
		Policy: h.Settings().Policy, Status: s, Seen: o, Certificates: c.Certificates, Now: time.Now(),
	})
	if !hasFoundCluster {
		return d.Explain(result)
	}

	shown := c.gather(ctx, h, o, s)
	shown.firstAid = &d
	// No setting starts the backups here. adopt --all does, and asks for the secret.
	shown.extras.Backup.LacksTimers, shown.extras.Backup.LacksSecret = true, true
	shown.extras.Next = c.Unadopted.Invocation.Complete(shown.nextSteps(result))
	if d.HasTrouble() {
		shown.extras.Next = d.Hint()
	}
	if err := c.Printer.Result("the status", shown); err != nil {
		return err
	}

	if _, isTerminal := c.Printer.Terminal(); isTerminal && d.HasTrouble() && result != nil {
		return exit.Silently(exit.Code(result)) // the screen has said it all
	}
	return d.Explain(result)
}
