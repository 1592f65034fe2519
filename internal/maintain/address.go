package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

// returnToAddress restarts an etcd that has started at another address because its own was missing,
// once the host has that again. The start then takes it, and promote updates the member's entry.
func returnToAddress(ctx context.Context, r *Run) error {
	s := r.Host.Settings
	if !s.ReturnsTo.IsValid() {
		return nil
	}
	o, err := r.look()
	if err != nil || !o.Disk.Running { // the next start goes back by itself
		return err
	}
	if r.Restart == nil {
		return exit.Refused(fmt.Errorf("etcd has started at another address while %s was missing, and this host has it again: restart etcd, and it goes back", s.ReturnsTo))
	}
	if !r.DryRun {
		if err := r.restart(ctx, o); err != nil {
			return err
		}
	}
	r.Did("restart etcd, so that it goes back to its address %s", s.ReturnsTo)
	return nil
}

func (r *Run) restart(ctx context.Context, o joiner.Observation) error {
	p := r.Host.Settings.Policy
	status, _ := joiner.StatusOf(p, o)
	held := returnNeedsHold(o.Disk, status, p.PeerURLs)
	if held {
		plan, err := r.Host.Run(ctx, joiner.RunHold)
		if err != nil {
			return err
		}
		if plan.Exit != joiner.ExitDone {
			return exit.With(plan.Exit, errors.New(logging.WithHint(plan.Text, plan.Hint)))
		}
	}
	err := r.Restart(ctx)
	if err != nil && held { // only a restart would end the hold
		_, failed := r.Host.Run(ctx, func(ctx context.Context, p joiner.Policy, w joiner.World) (joiner.Plan, error) {
			p.Releases = true
			return joiner.RunHold(ctx, p, w)
		})
		return errors.Join(err, failed)
	}
	return err
}

// returnNeedsHold reports whether the restart must wait for its turn. With one or two voters no hold can
// be had. And a member that has never found a quorum where it runs is of no use to the others there.
func returnNeedsHold(d joiner.Disk, s joiner.Status, runsAt []string) bool {
	voters, entryUpdated := 0, false
	for _, m := range d.Members {
		if !m.Learner {
			voters++
		}
		if m.ID == d.MemberID {
			entryUpdated = slices.Equal(m.PeerURLs, runsAt)
		}
	}
	return max(voters, s.Voters) >= 3 && (s.Quorum || entryUpdated)
}
