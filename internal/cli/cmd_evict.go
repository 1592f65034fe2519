package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"os"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

type evictCmd struct {
	*app
	dead, dryRun bool
}

func evictCommand(a *app) *cli.Command {
	cmd := &evictCmd{app: a}
	return &cli.Command{
		Name:      "evict",
		Usage:     "remove a dead member without replacing it",
		UsageText: "elastic-etcd evict [--dry-run] [-o text|json] [--unit UNIT] " + help.GlobalOptions + " --dead|MEMBER",
		Description: `MEMBER is a name or an ID, as shown by elastic-etcd status. You can run this command on any host
that reaches the cluster. On a host that is not a member, pass --secret-file and --hosts, or
--endpoints.

Like a joining host, evict watches the member for --dead-after to make sure that it is dead. It
refuses to remove a member that is not dead: run elastic-etcd leave on that member's host
instead. It waits as long as the removal would put the quorum at risk.

The member's data stays on its host. Disable etcd there, because otherwise elastic-etcd makes
that host join again the next time etcd starts.

EXAMPLES:
   elastic-etcd evict --dry-run n3
   elastic-etcd evict n3
   elastic-etcd evict --dead`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "dead", Destination: &cmd.dead, Usage: "remove all dead members, one at a time"},
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.dryRun, Usage: "only print the steps, and change nothing"},
			a.flags.format(), a.flags.unit(), a.flags.config(),
		},
		Action: a.loader.withWholeConfig(a.withFirstAid(cmd.run)),
	}
}

func (cmd *evictCmd) run(ctx context.Context, c *cli.Command) error {
	member := c.Args().First()
	if c.Args().Len() > 1 || (member != "") == cmd.dead {
		return exit.Usagef("pass the name or ID of one member, as in elastic-etcd evict NAME, or --dead to remove all dead members")
	}

	h, err := cmd.openToEvict(ctx, member)
	if err != nil {
		return err
	}
	defer h.Close()

	if !cmd.dryRun {
		before, _, _ := h.Observe(ctx) // the run reports an error
		plan, seen, err := h.Run(ctx, joiner.RunEvict)
		if err != nil {
			return err
		}
		after, _ := joiner.StatusOf(h.Settings().Policy, seen)
		cmd.deed.isNone = len(after.Cluster.Members) == len(before.Cluster.Members)
		return cmd.term.reportResult(h, plan)
	}

	ctx, cancel := context.WithTimeout(ctx, h.Settings().Timeout)
	defer cancel()
	plans, err := joiner.DryRunEvict(ctx, h.Settings().Policy, host.NewWorld(h))
	if err != nil {
		return exit.Unexpected(err)
	}

	return cmd.term.reportDryRun(h, render.RemovalDryRun{Plans: plans})
}

// reportDryRun prints the steps of a removal, and fails as the removal would.
func (term *terminal) reportDryRun(h *host.Host, r render.RemovalDryRun) error {
	if err := term.Result("the plan", r); err != nil {
		return err
	}
	if r.Outcome().Exit != joiner.ExitDone {
		return h.Finish(r.Outcome())
	}
	return nil
}

// openToEvict connects to the cluster of this host, or to the one that the flags name.
func (cmd *evictCmd) openToEvict(ctx context.Context, member string) (*host.Host, error) {
	s, err := cmd.resolver.observerSettings(ctx, cmd.in.options)
	if err != nil {
		return nil, err
	}

	s.Etcd = etcdbin.Source{Given: true} // the version of this host's etcd does not matter
	hostname, _ := os.Hostname()
	s.Policy.Evicts = member
	s.Policy.Name = cmp.Or(s.Policy.Name, hostname)
	// This run needs its own identity for the membership lock. This host's member may be holding that
	// lock in order to join or to be promoted, and two runs must never share it.
	s.Policy.Own = []string{"evict-" + rand.Text()}
	s.Policy.OwnName = s.Policy.Name
	return cmd.hosts.open(s)
}
