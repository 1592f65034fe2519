package cli

import (
	"context"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/joiner"
)

// readers are the commands that leave nothing half done, wherever they stop. The others finish their current step, such as
// a start of the etcd that they have stopped.
var readers = []string{
	"check-config", "client check", "client list", "config show", "discovery show", "doctor", "endpoints", "explain", "metrics",
	"plan", "recover plan", "snapshot get", "snapshot list", "snapshot log", "status", "upgrade-check",
}

func onlyReads(c *cli.Command, name string) bool {
	isPlainCheck := name == "snapshot check" && !c.Bool("restore") && !c.Bool("serve")
	return slices.Contains(readers, name) || isPlainCheck || c.Bool("dry-run")
}

// signalGrace lets a reader report the signal, and delete what it has written for a test.
const signalGrace = 3 * time.Second

// endingReaders makes a signal end each command below parent that only reads, even if it computes, or if nobody reads its output.
func endingReaders(parent *cli.Command, prefix string, exit func(code int)) {
	for _, c := range parent.Commands {
		name, action := prefix+c.Name, c.Action
		endingReaders(c, name+" ", exit)
		c.Action = func(ctx context.Context, c *cli.Command) error {
			if onlyReads(c, name) {
				context.AfterFunc(ctx, func() { time.AfterFunc(signalGrace, func() { exit(joiner.ExitNotNow) }) })
			}
			return action(ctx, c)
		}
	}
}
