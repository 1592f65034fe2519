package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"os"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func (a *app) evictCommand() *cli.Command {
	return a.command(&cli.Command{
		Name:      "evict",
		Usage:     "remove a dead member that no host replaces",
		UsageText: "elastic-etcd evict [--dry-run] [-o text|json] [--unit UNIT] " + globalOptions + " --dead|MEMBER",
		Description: `MEMBER is a name or an ID, as in elastic-etcd status. It runs on any host that reaches the
cluster, also on one that is no member.

It watches for -dead-after whether the member is dead, as a host does that joins. It refuses
if the member is not dead: then run elastic-etcd leave on its host. It waits while the quorum
would be at risk.

The data of the member stays on its host. Disable etcd there: its next start under
elastic-etcd would join again.

EXAMPLES:
   elastic-etcd evict --dry-run n3
   elastic-etcd evict n3
   elastic-etcd evict --dead`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "dead", Usage: "remove every dead member, one after another"},
			&cli.BoolFlag{Name: "dry-run", Usage: "print the steps, and change nothing"},
			formatFlag(),
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.changing(a.evict),
	})
}

func (a *app) evict(ctx context.Context, c *cli.Command) error {
	who := c.Args().First()
	if c.Args().Len() > 1 || (who != "") == c.Bool("dead") {
		return exit.Usagef("say which member to remove, by one name or ID, or --dead for every dead one: elastic-etcd evict NAME")
	}
	show, err := stepsFormat(c)
	if err != nil {
		return err
	}
	w, err := a.openToEvict(ctx, c, who)
	if err != nil {
		return err
	}
	defer w.close()
	if !c.Bool("dry-run") {
		plan, err := w.run(ctx, joiner.RunEvict)
		if err != nil {
			return err
		}
		return a.finish(c, w, plan)
	}
	ctx, cancel := context.WithTimeout(ctx, w.s.timeout)
	defer cancel()
	plans, err := joiner.RehearseEvict(ctx, w.s.policy, w)
	if err != nil {
		return exit.Unexpected(err)
	}
	if err := show(a.stdout, plans); err != nil {
		return exit.Unexpected(err)
	}
	if last := plans[len(plans)-1]; last.Exit != joiner.ExitDone {
		return w.finish(last)
	}
	return nil
}

// openToEvict connects to the cluster of this host, or to the one that the flags lead to.
func (a *app) openToEvict(ctx context.Context, c *cli.Command, who string) (*host, error) {
	s, err := a.anyMember(ctx, c, func(d unitDefaults) values { return d })
	if err != nil {
		return nil, err
	}
	s.etcd = localEtcd{told: true} // its version does not matter
	hostname, _ := os.Hostname()
	s.policy.Evicts, s.policy.Name = who, cmp.Or(s.policy.Name, hostname)
	// An own identity: the member of this host may hold an intent to join or to promote,
	// and two runs must not share one.
	s.policy.Own, s.policy.OwnName = []string{"evict-" + rand.Text()}, s.policy.Name
	return a.open(c, s)
}
