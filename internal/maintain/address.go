package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/host"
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
		if err := r.restart(ctx, o, r.Host.Run); err != nil {
			return err
		}
	}
	r.Did("restart etcd, so that it goes back to its address %s", s.ReturnsTo)
	return nil
}

// decisionRunner carries out a decision, as host.Host.Run does.
type decisionRunner func(context.Context, host.Decision) (joiner.Plan, error)

// restart takes the hold if the cluster needs one, and restarts etcd. The start releases the hold. If
// the restart fails, it is released here, because it would keep all other hosts from stopping.
func (r *Run) restart(ctx context.Context, o joiner.Observation, run decisionRunner) error {
	p := r.Host.Settings.Policy
	status, _ := joiner.StatusOf(p, o)
	held := returnNeedsHold(o.Disk, status, p.PeerURLs)
	if held {
		plan, err := run(ctx, joiner.RunHold)
		if err != nil {
			return err
		}
		if plan.Exit != joiner.ExitDone {
			return exit.With(plan.Exit, errors.New(logging.WithHint(plan.Text, plan.Hint)))
		}
	}
	err := r.Restart(ctx)
	if err != nil && held {
		_, failed := run(ctx, func(ctx context.Context, p joiner.Policy, w joiner.World) (joiner.Plan, error) {
			p.Releases = true
			return joiner.RunHold(ctx, p, w)
		})
		return errors.Join(err, failed)
	}
	return err
}

// returnNeedsHold reports whether the restart must wait for its turn. A cluster of one or two voters
// grants no hold. A member that has never found a quorum at its present address needs none either,
// because the others do not depend on it.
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
