package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/recovery"
)

func recoverVerifyCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "verify",
		Usage:     "check that the recovered cluster is complete",
		UsageText: "elastic-etcd recover verify PLAN [--unit UNIT] " + globalOptions,
		Description: `It also compares the data of all members, and changes nothing. It ends with 75 while members
are missing. It ends with 78 if the cluster was not recovered by this plan, or if data differs.

EXAMPLE:
   elastic-etcd recover verify recovery-3f2a91c0.json`,
		Flags: []cli.Flag{
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.changing(a.verifyRecovery),
	})
}

func (a *app) verifyRecovery(ctx context.Context, c *cli.Command) error {
	r, err := a.openRecovery(ctx, c)
	if err != nil {
		return err
	}
	defer r.close()
	found, err := r.verify(ctx)
	if refused, is := errors.AsType[*recovery.Refusal](err); is {
		return a.refuseRecovery(*refused)
	}
	if err != nil {
		return err
	}
	return a.deliver("the result", []byte(found+"\n"))
}

// verify checks that the cluster was recovered by the plan, and is complete. It returns a sentence
// that says so.
func (r *recovering) verify(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, r.s.timeout)
	defer cancel()
	running, err := r.running(ctx)
	if denial, denied := joiner.NotRoot(r.s.policy, r.last, "compare the data of its members"); denied {
		return "", deniedEnd(denial)
	}
	if err != nil {
		return "", exit.NotNow(fmt.Errorf("%w: first run elastic-etcd recover apply on the chosen host, and start etcd there", err))
	}
	found, err := r.plan.Verify(running)
	if refused, is := errors.AsType[*recovery.Refusal](err); is && refused.Reason == recovery.MembersMissing {
		return "", exit.NotNow(fmt.Errorf("%s: %s", refused.Text, refused.Hint))
	}
	return found, err
}

// running asks the cluster of the plan.
func (r *recovering) running(ctx context.Context) (found recovery.Running, err error) {
	o, err := r.Observe(ctx)
	if err != nil {
		return found, err
	}
	found.Unfinished = slices.ContainsFunc(o.Clusters, func(c joiner.Cluster) bool {
		return c.ID == r.plan.Cluster && slices.Contains(c.Alarms, joiner.AlarmRecovery)
	})
	mark, err := r.api.Marked(ctx, r.plan.Cluster)
	if err != nil {
		return found, err
	}
	if mark != nil {
		found.Mark = *mark
	}
	copies, err := r.api.Copies(ctx, r.plan.Cluster)
	if err != nil {
		return found, err
	}
	found.Members, found.Revision = copies.Members, copies.Revision
	for _, c := range copies.Of {
		one := recovery.Copy{Member: c.Member, Hash: c.Hash}
		if c.Err != nil {
			one.Error = c.Err.Error()
		}
		found.Copies = append(found.Copies, one)
	}
	return found, nil
}
