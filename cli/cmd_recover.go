package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/disaster"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/recovery"
)

func recoverCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "recover",
		Usage:     "bring back a cluster that lost its quorum for good, from one survivor",
		UsageText: "elastic-etcd recover COMMAND [options]",
		Description: `Use it only if most members are lost for good. If their hosts are only down, start them:
then nothing is lost.

In an auto-scaling group, suspend the replacements first. Stop etcd on all hosts. Collect on each
host whose disk can be read, and bring the files to one of them. There the plan says what is lost,
and what to do next.

EXAMPLE, with n2 and n3 lost for good:
   elastic-etcd recover collect --out=n1.json
   elastic-etcd recover plan --lost=n2,n3 n1.json`,
		Commands: []*cli.Command{recoverCollectCommand(a), recoverPlanCommand(a), recoverApplyCommand(a), recoverVerifyCommand(a)},
		Action:   needsCommand,
	})
}

// refuseRecovery logs why a command of recover goes no further, and returns its exit code.
func (a *app) refuseRecovery(r recovery.Refusal) error {
	log, err := a.logger()
	if err != nil {
		return err
	}
	logging.NewReporter(log).End(joiner.Plan{Step: joiner.StepRefuse, Reason: joiner.Reason(r.Reason), Text: r.Text, Hint: r.Hint, Exit: joiner.ExitNeedsHuman})
	return exit.Silently(joiner.ExitNeedsHuman)
}

type recoverCollectCmd struct {
	*app
	out string
}

func recoverCollectCommand(a *app) *cli.Command {
	cmd := &recoverCollectCmd{app: a}
	return a.command(&cli.Command{
		Name:      "collect",
		Usage:     "describe the data of this host, as input for recover plan",
		UsageText: "elastic-etcd recover collect [--out FILE] [--unit UNIT] " + help.GlobalOptions,
		Description: `etcd has to be stopped. The data is only read. On a configured host no flag is needed.

EXAMPLES:
   systemctl stop etcd && elastic-etcd recover collect --out=$(hostname).json
   elastic-etcd recover collect --data-dir=/mnt/old-disk/etcd --out=n3.json`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "out", Destination: &cmd.out, Usage: "write to this `file` instead of standard output"},
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.withReadableConfig(cmd.run),
	})
}

func (cmd *recoverCollectCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	log, err := cmd.logger()
	if err != nil {
		return err
	}
	t, err := cmd.etcdUnit(ctx)
	if err != nil {
		return err
	}
	defer t.Close()
	s, err := disaster.Collect(ctx, cmd.options, t, log)
	if failed := (*exit.Error)(nil); errors.As(err, &failed) {
		return failed
	}
	if err != nil {
		return cmd.refuseRecovery(disaster.WhyNoSurvivor(err, t.Name))
	}
	if err := cmd.writeJSON(cmd.out, "what the data of this host has", s); err != nil {
		return err
	}
	log.Infof("%q has the data of member %s (%q) of cluster %s: it ends with term %d, entry %d", s.DataDir, s.Member, s.Name, s.Cluster, s.LastTerm, s.LastIndex)
	log.Info("what to do: copy the files of all hosts to one, and run there: elastic-etcd recover plan FILE...")
	return nil
}

type recoverPlanCmd struct {
	*app
	lost, out   string
	fromLearner bool
}

func recoverPlanCommand(a *app) *cli.Command {
	cmd := &recoverPlanCmd{app: a}
	return a.command(&cli.Command{
		Name:      "plan",
		Usage:     "find the newest data, and say what is lost and what to do",
		UsageText: "elastic-etcd recover plan [--lost NAMES] [--out FILE] [-o text|json] FILE...",
		Description: `The files are those of elastic-etcd recover collect. It asks no host and changes none. The
plan is written to a file for the chosen host.

Name each member whose disk is lost for good with --lost. Another one could have newer data.

EXAMPLE:
   elastic-etcd recover plan --lost=n2,n3 n1.json`,
		Flags: []cli.Flag{
			a.formatFlag(),
			&cli.StringFlag{Name: "lost", Destination: &cmd.lost, Usage: "`names` or IDs of the members whose data is lost for good, comma-separated"},
			&cli.BoolFlag{Name: "from-learner", Destination: &cmd.fromLearner, Usage: "recover from a learner if that has the newest data"},
			&cli.StringFlag{Name: "out", Destination: &cmd.out, Usage: "write the plan to this `file` (default: recovery-ID.json, or standard output with -o json)"},
		},
		Action: cmd.run,
	})
}

func (cmd *recoverPlanCmd) run(_ context.Context, c *cli.Command) error {
	asJSON, err := cmd.wantsJSON()
	if err != nil {
		return err
	}
	survivors, err := disaster.ReadSurvivors(c.Args().Slice())
	if err != nil {
		return err
	}
	plan, err := recovery.Choose(survivors, recovery.Options{Lost: settings.SplitList(cmd.lost), Learner: cmd.fromLearner})
	var refused *recovery.Refusal
	switch {
	case errors.As(err, &refused):
		return cmd.refuse(*refused, asJSON)
	case err != nil:
		return exit.Unexpected(err)
	case asJSON:
		return cmd.writeJSON(cmd.out, "the plan", plan)
	}
	return cmd.showPlan(plan)
}

// refuse logs a refusal, and with -o json also prints it.
func (cmd *recoverPlanCmd) refuse(r recovery.Refusal, asJSON bool) error {
	if asJSON {
		if err := format.WriteJSON(cmd.stdout, r); err != nil {
			return exit.Unexpected(err)
		}
	}
	return cmd.refuseRecovery(r)
}

// showPlan writes the plan to its file, and then prints the text, which refers to that file.
func (cmd *recoverPlanCmd) showPlan(plan recovery.Plan) error {
	file := cmd.out
	if file == "" {
		file = "recovery-" + plan.ID + ".json"
	}
	var b bytes.Buffer
	if err := format.WriteJSON(&b, plan); err != nil {
		return exit.Unexpected(err)
	}
	if _, err := atomicfile.Write(file, b.Bytes(), 0o644); err != nil {
		return exit.WriteFailed(fmt.Errorf("%w: give another file with --out", err))
	}
	return cmd.deliver("the plan", []byte(format.PrintableLines(plan.Text(file))))
}

type recoverApplyCmd struct {
	*app
	confirm string
}

func recoverApplyCommand(a *app) *cli.Command {
	cmd := &recoverApplyCmd{app: a}
	return a.command(&cli.Command{
		Name:      "apply",
		Usage:     "carry out a recovery plan on this host",
		UsageText: "elastic-etcd recover apply PLAN [--confirm ID] [--unit UNIT] " + help.GlobalOptions,
		Description: `On the host that the plan has chosen, it copies the data, starts etcd as a cluster of one,
and waits until that serves. On another host of the plan it archives the data, so that the
host joins as a new member. Nothing is deleted.

Without --confirm it prints what it would do, and changes nothing. If it is interrupted, run
it again: it continues.

The revision, the raft index and the raft term jump above all that clients have seen. So a watch
from an old revision ends with "compacted", and no client needs a restart. An alarm NOSPACE or
CORRUPT remains, and the command says how to clear it.

EXAMPLE:
   elastic-etcd recover apply recovery-3f2a91c0.json --confirm 3f2a91c0`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "confirm", Destination: &cmd.confirm, Usage: "the `ID` of the plan"},
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.withWholeConfig(cmd.run),
	})
}

func (cmd *recoverApplyCmd) run(ctx context.Context, c *cli.Command) error {
	r, err := cmd.openRecovery(ctx, c)
	if err != nil {
		return err
	}
	defer r.Close()
	err = r.Run(ctx, cmd.confirm)
	refused := (*recovery.Refusal)(nil)
	if !errors.As(err, &refused) {
		return err
	}
	if refused.Reason == recovery.NotConfirmed {
		if err := cmd.deliver("what the plan does", []byte(format.PrintableLines(r.Consequences()))); err != nil {
			return err
		}
	}
	return cmd.refuseRecovery(*refused)
}

func (a *app) openRecovery(ctx context.Context, c *cli.Command) (*disaster.Recovery, error) {
	if c.Args().Len() != 1 {
		return nil, exit.Usagef("give the file of elastic-etcd recover plan")
	}
	plan, err := disaster.ReadPlan(c.Args().First())
	if err != nil {
		return nil, err
	}
	t, err := a.etcdUnit(ctx)
	if err != nil {
		return nil, err
	}
	s, err := a.rehearsedSettings(ctx, t)
	if err == nil {
		s.Etcd = etcdbin.Source{Given: true} // the start of etcd checks its version
		var h *host.Host
		if h, err = a.open(s); err == nil {
			return disaster.NewRecovery(h, t, a.host, plan), nil
		}
	}
	t.Close()
	return nil, err
}

func recoverVerifyCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "verify",
		Usage:     "check that the recovered cluster is complete",
		UsageText: "elastic-etcd recover verify PLAN [--unit UNIT] " + help.GlobalOptions,
		Description: `It also compares the data of all members, and changes nothing. It ends with 75 while members
are missing. It ends with 78 if the cluster was not recovered by this plan, or if data differs.

EXAMPLE:
   elastic-etcd recover verify recovery-3f2a91c0.json`,
		Flags: []cli.Flag{
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.withWholeConfig(a.verifyRecovery),
	})
}

func (a *app) verifyRecovery(ctx context.Context, c *cli.Command) error {
	r, err := a.openRecovery(ctx, c)
	if err != nil {
		return err
	}
	defer r.Close()
	found, err := r.Verify(ctx)
	if refused, is := errors.AsType[*recovery.Refusal](err); is {
		return a.refuseRecovery(*refused)
	}
	if err != nil {
		return err
	}
	return a.deliver("the result", []byte(found+"\n"))
}
