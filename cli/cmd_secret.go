package cli

import (
	"context"
	"fmt"
	"os"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/secret"
)

func secretCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "secret",
		Usage:     "create and rotate a cluster's secret",
		UsageText: "elastic-etcd secret COMMAND",
		Description: `The secret is the one file that all hosts of a cluster share. The certificate authority (CA) and
the hosts' credentials are derived from it.

EXAMPLE:
   elastic-etcd secret new >etcd.secret`,
		Action: needsCommand,
		Commands: append([]*cli.Command{a.command(&cli.Command{
			Name:      "new",
			Usage:     "print a new secret",
			UsageText: "elastic-etcd secret new",
			Description: `Use a separate secret for each cluster. Anyone who can read the secret has full control of that
cluster. If standard output is a file, its permissions are changed so that only its owner can
read it.

EXAMPLE:
   elastic-etcd secret new >etcd.secret`,
			Action: withoutArguments(a.newSecret),
		})}, rotationCommands(a)...),
	})
}

func (a *app) newSecret(_ context.Context, _ *cli.Command) error {
	line := secret.New().Reveal() + "\n"
	if f, is := a.stdout.(*os.File); is {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			_ = f.Chmod(info.Mode() & 0o700) // if this fails, the first command that uses the file complains about its permissions
			if !endsWithNewline(f, info.Size()) {
				line = "\n" + line
			}
		}
	}
	return a.deliver("the secret", []byte(line))
}

// endsWithNewline reports whether text that is appended to f would begin on a new line. The shell has
// opened the file only for writing, so the file is reopened for reading. If that fails, the result is
// false, because an extra empty line does no harm.
func endsWithNewline(f *os.File, size int64) bool {
	if size == 0 {
		return true
	}
	readable, err := os.Open(fmt.Sprintf("/proc/self/fd/%d", f.Fd()))
	if err != nil {
		return false
	}
	defer readable.Close()
	var last [1]byte
	_, err = readable.ReadAt(last[:], size-1)
	return err == nil && last[0] == '\n'
}
