package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/joiner"
)

func leaveCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "leave",
		Usage:     "remove this host from its cluster for good",
		UsageText: "elastic-etcd leave [-o text|json] [--unit UNIT] " + globalOptions,
		Description: `It passes on the leadership if needed, and removes the member of this host. It refuses
if this is the last voter. It waits while the quorum would be at risk. A removed etcd ends by
itself. With --unit the unit is stopped, too, so that Restart= does not start it again.

The data stays in place. Disable the unit: the next start of etcd under elastic-etcd would
archive the data and join again.

EXAMPLE:
   elastic-etcd leave && systemctl disable --now etcd`,
		Flags: []cli.Flag{
			a.formatFlag(),
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.changing(func(ctx context.Context, c *cli.Command) error {
			if err := noArguments(c); err != nil {
				return err
			}
			return a.changeOwnMember(ctx, a.options, joiner.RunLeave)
		}),
	})
}

// removalShown bounds the wait for a removed etcd, which ends about a second after it
// has applied its removal.
const removalShown = 15 * time.Second

// stopRemoved stops the unit of a removed member. An etcd with the defect
// removal-panics fails, so Restart= would start it again and it would join anew.
//
// Only the data on this host justifies the stop. A wrong -data-dir or a forged list
// must not stop the etcd of a member.
func (w *host) stopRemoved(ctx context.Context, t *target) {
	err := w.awaitRemoval(ctx, t)
	if err == nil {
		err = t.manager.Stop(ctx, t.name)
	}
	if err != nil {
		w.reporter.log.Warnf("%s not stopped: %v: a restart may join the cluster again. If elastic-etcd status does not list this host, run: systemctl disable --now %[1]s", t.name, err)
	}
}

// awaitRemoval waits until etcd has written its removal to disk, or has ended.
func (w *host) awaitRemoval(ctx context.Context, t *target) error {
	p := w.s.policy
	if of := t.path("data-dir"); of != "" && of != p.DataDir {
		return fmt.Errorf("its data dir is %q, not %q", of, p.DataDir)
	}
	limited, cancel := context.WithTimeout(ctx, removalShown)
	defer cancel()
	for {
		disk, err := w.disk.Read(p.DataDir, p.WALDir)
		switch {
		case err != nil:
			return err
		case disk.State != joiner.DiskData:
			return fmt.Errorf("data dir %q has no member data", p.DataDir)
		case disk.Removed || !disk.Running:
			return nil
		}
		if !pause.For(limited, 20*time.Millisecond) {
			return fmt.Errorf("its etcd still runs, and data dir %q does not show the removal", p.DataDir)
		}
	}
}

// runAsMember runs a decision about the member of this host, and then does what follows from its
// end: a voter registers with the discovery service, and the unit of a removed member is stopped.
func (w *host) runAsMember(ctx context.Context, t *target, decide decision) (joiner.Plan, error) {
	plan, err := w.run(ctx, decide)
	if err != nil {
		return plan, err
	}
	if plan.Step == joiner.StepDone {
		w.announce(ctx, plan)
	}
	if plan.Reason == joiner.LeaveDone && t.name != "" {
		w.stopRemoved(ctx, t)
	}
	return plan, nil
}
