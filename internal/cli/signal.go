package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/joiner"
)

// readers are the commands that leave nothing half done, wherever they stop. The others finish their current step, such as
// a start of the etcd that they have stopped.
var readers = []string{
	"check-config", "client check", "client list", "config show", "discovery show", "doctor", "endpoints", "explain", "metrics",
	"plan", "recover plan", "snapshot get", "snapshot list", "snapshot log", "status", "upgrade-check",
	"completion", "version",
}

func onlyReads(c *cli.Command, name string) bool {
	isPlainCheck := name == "snapshot check" && !c.Bool("restore") && !c.Bool("serve")
	return slices.Contains(readers, name) || isPlainCheck || c.Bool("dry-run")
}

// signalGrace lets a reader report the signal, and delete what it has written for a test.
const signalGrace = 3 * time.Second

// exitAfterSignal ends the process even if it computes, or if nobody reads its output, unless stop is called first.
func (a *app) exitAfterSignal(ctx context.Context) (stop func() bool) {
	return context.AfterFunc(ctx, func() { time.AfterFunc(signalGrace, func() { a.exit(joiner.ExitNotNow) }) })
}

// spareWriters suspends exitAfterSignal while a command below parent runs that may change something.
func (a *app) spareWriters(parent *cli.Command, prefix string) {
	for _, c := range parent.Commands {
		a.spareWriters(c, prefix+c.Name+" ")
	}

	name, action := strings.TrimSpace(prefix), parent.Action
	if action == nil {
		return
	}
	parent.Action = func(ctx context.Context, c *cli.Command) error {
		if !onlyReads(c, name) {
			a.cancelExit()
			defer func() { a.cancelExit = a.exitAfterSignal(ctx) }()
		}
		return action(ctx, c)
	}
}
