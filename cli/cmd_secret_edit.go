package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/secretrotate"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// secretEditCommand is the hidden command that elastic-etcd-secret@.service runs. It reports a failure
// in the unit's status text, where maintain reads it.
func secretEditCommand(a *app) *cli.Command {
	edit := a.withWholeConfig(a.editSecretFile)
	return a.command(&cli.Command{
		Name:   "edit",
		Hidden: true,
		Description: `EXAMPLE:
   elastic-etcd secret edit check-5e1c07aa`,
		Flags: []cli.Flag{a.configFlag()},
		Action: func(ctx context.Context, c *cli.Command) error {
			err := edit(ctx, c)
			if err != nil {
				logging.Notify("STATUS=" + format.Printable(format.OneLine(err)))
			}
			return err
		},
	})
}

func (a *app) editSecretFile(_ context.Context, c *cli.Command) error {
	edit, err := secretrotate.ParseEdit(c.Args().First())
	if err != nil {
		return exit.Usagef("%w", err)
	}
	if a.options.Fleet.SecretFile == "" {
		return exit.Usagef("this host's configuration does not set a secret file")
	}
	if err := edit.Apply(a.options.Fleet.SecretFile); err != nil {
		return exit.Refused(err)
	}
	return nil
}
