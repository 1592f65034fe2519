package cli

import (
	"context"
	"os"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/secret"
)

func secretCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "secret",
		Usage:     "make and rotate the secret of a cluster",
		UsageText: "elastic-etcd secret COMMAND",
		Description: `EXAMPLE:
   elastic-etcd secret new >etcd.secret`,
		Action: needsCommand,
		Commands: append([]*cli.Command{a.command(&cli.Command{
			Name:      "new",
			Usage:     "print a new secret",
			UsageText: "elastic-etcd secret new",
			Description: `One secret serves one cluster, and whoever can read it owns that cluster. If standard output
is a file, only its owner can read it afterwards.

EXAMPLE:
   elastic-etcd secret new >etcd.secret`,
			Action: a.newSecret,
		})}, rotationCommands(a)...),
	})
}

func (a *app) newSecret(_ context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	if f, is := a.stdout.(*os.File); is {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			_ = f.Chmod(info.Mode() & 0o700) // if the file system has no modes, its first use names that
		}
	}
	return a.deliver("the secret", []byte(secret.New().Reveal()+"\n"))
}
