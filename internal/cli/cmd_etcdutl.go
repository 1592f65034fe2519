package cli

import (
	"context"
	"os"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdutl"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// etcdutlCommand is the child process of a restore on a host that has no usable etcdutl.
func etcdutlCommand() *cli.Command {
	return &cli.Command{
		Name:   etcdutl.Command,
		Hidden: true,
		Action: func(context.Context, *cli.Command) error {
			if err := etcdutl.Restore(os.Stdin, os.Stderr); err != nil {
				return exit.Unexpected(err)
			}
			return nil
		},
	}
}
