package cli

import (
	"context"
	"os"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/ops/trial"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// trialCommand is what the transient unit of a trial start runs. Its standard input is a socket.
func trialCommand() *cli.Command {
	return &cli.Command{
		Name:   trial.Command,
		Hidden: true,
		Action: func(ctx context.Context, _ *cli.Command) error {
			if err := trial.Supervise(ctx, os.Stdin); err != nil {
				return exit.Unexpected(err)
			}
			return nil
		},
	}
}
