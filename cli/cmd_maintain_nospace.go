package cli

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/command/maintain"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// freeSpace implements maintain --nospace. Unlike the other maintenance tasks, it runs on any host
// that reaches the cluster.
func (cmd *maintainCmd) freeSpace(ctx context.Context, asJSON bool) error {
	h, err := cmd.openReadOnly(ctx, false)
	if err != nil {
		return err
	}
	defer h.Close()
	if err := cmd.confineHost(h, rightsToReadAll()); err != nil {
		return err
	}
	run := maintain.Run{Host: h, DryRun: cmd.dryRun}
	report, failed := run.FreeSpace(ctx, cmd.assumeRoom)
	if len(report.Done) == 0 && !asJSON && failed != nil {
		return failed
	}
	if err := report.Write(cmd.stdout, asJSON); err != nil {
		return exit.Unexpected(fmt.Errorf("write the report: %w", err))
	}
	return failed
}
