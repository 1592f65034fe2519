package maintain

import (
	"context"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/util/exit"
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
	if r.Unit.Manager == nil {
		return exit.Refused(fmt.Errorf("etcd was started at another address while %s was missing, and this host has that address again: restart etcd to move it back", s.ReturnsTo))
	}
	if !r.DryRun {
		status, _ := joiner.StatusOf(s.Policy, o)
		unneeded := !returnNeedsHold(o.Disk, status, s.Policy.PeerURLs)
		if _, err := restart.Run(ctx, r.Host, r.Unit, restart.Options{WithoutHold: unneeded}); err != nil {
			return err
		}
	}
	r.Did("restart etcd, so that it goes back to its address %s", s.ReturnsTo)
	return nil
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
