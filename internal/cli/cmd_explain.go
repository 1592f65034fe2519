package cli

import (
	"context"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/explain"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/timespec"
)

type explainCmd struct {
	*app
	member, since string
}

func explainCommand(a *app) *cli.Command {
	cmd := &explainCmd{app: a}
	return &cli.Command{
		Name:      "explain",
		Usage:     "show this host's past decisions, and the reasons for them",
		UsageText: "elastic-etcd explain [--member NAME|ID] [--since TIME] [options] " + help.GlobalOptions + " [FILE...]",
		Description: `Lists the decisions that this host has saved in --history-dir. With --member or a FILE, it also
shows the facts on which each decision was based, and which single fact would have changed it.
It repeats each decision on the same facts, and warns if this version of elastic-etcd would
decide differently. It contacts no other host and changes nothing.

To find out why a member was removed, run explain as root on the host that removed it. That is
the host that replaced the member, or the host on which leave or evict was run. If you do not
know which host that was, try them all.

EXAMPLES:
   elastic-etcd explain --since=2h
   elastic-etcd explain --member=n3
   elastic-etcd explain --member=n3 -o html > n3.html`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "member", Destination: &cmd.member, Usage: "show only decisions about the member `NAME|ID`, or made by its host"},
			&cli.StringFlag{Name: "since", Destination: &cmd.since, Usage: "show only decisions since this `time`: " + timespec.Examples},
			a.flags.format(output.HTML), a.flags.hookedUnit(), a.flags.config(),
		},
		Action: a.loader.withReadableConfig(cmd.run),
	}
}

func (cmd *explainCmd) run(ctx context.Context, c *cli.Command) error {
	q := explain.Query{Member: cmd.member, Files: c.Args().Slice(), Dir: cmd.in.options.HistoryDir}
	var err error
	if q.Since, err = timespec.Parse(cmd.since, time.Now()); err != nil {
		return exit.Usagef("--since=%q: %v", cmd.since, err)
	}

	found, err := exit.RunInterruptibly(ctx, func() ([]explain.Decision, error) {
		found, err := q.Find(func(err error) { cmd.term.printMessage("skipped: " + err.Error()) })
		for i := range found {
			found[i].RunReplay(cmd.in.options.Sources.ClusterToken(), version())
		}
		return found, err
	})
	if err != nil {
		return err
	}

	return cmd.term.Result("the explanation", explain.Report{Query: q, Decisions: found})
}
