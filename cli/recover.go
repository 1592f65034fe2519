package cli

import (
	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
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

Stop etcd on all hosts. Collect on each host whose disk can be read, and bring the files to
one of them. There the plan says what is lost, and what to do next.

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
	newReporter(log).end(joiner.Plan{Step: joiner.StepRefuse, Reason: joiner.Reason(r.Reason), Text: r.Text, Hint: r.Hint, Exit: joiner.ExitNeedsHuman})
	return exit.Silently(joiner.ExitNeedsHuman)
}
