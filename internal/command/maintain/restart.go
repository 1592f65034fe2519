package maintain

import (
	"context"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/ops/clusterconfexec"
	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// returnToAddress handles an etcd that was started at another address because its usual address was missing. Once the
// host has the usual address again, it restarts etcd. The start then uses that address, and promote updates the
// member list.
func returnToAddress(ctx context.Context, r *Run) error {
	s := r.Host.Settings()
	if !s.AddressToReturnTo.IsValid() {
		return nil
	}

	o, err := r.observation()
	if err != nil || !o.Disk.Running { // if etcd is down, its next start uses the usual address anyway
		return err
	}

	if r.Unit.Manager == nil {
		return exit.Refused(fmt.Errorf("etcd was started at another address while %s was missing, "+
			"and this host has that address again: restart etcd to move it back", s.AddressToReturnTo))
	}

	return r.Change(fmt.Sprintf("restart etcd, so that it goes back to its address %s", s.AddressToReturnTo), func() error {
		skipLock := !returnNeedsLock(o.Disk, r.status(), s.Policy.PeerURLs)
		_, err := restart.Run(ctx, r.Host, r.Unit, restart.Options{Confirmation: restart.Local(), WithoutHold: skipLock})
		return err
	})
}

// returnNeedsLock reports whether the restart must take the restart lock. A cluster of one or two voters never grants
// the lock. The lock is also skipped if the member has never reached a quorum from its current address, because the
// other members then do not depend on it.
func returnNeedsLock(d joiner.Disk, s joiner.Status, runsAt []string) bool {
	voters := 0
	entryUpdated := false
	for _, m := range d.Members {
		if !m.Learner {
			voters++
		}
		if m.ID == d.MemberID {
			entryUpdated = slices.Equal(m.PeerURLs, runsAt)
		}
	}

	hasReachedQuorum := s.Quorum || entryUpdated
	return max(voters, s.Voters) >= 3 && hasReachedQuorum
}

// raiseQuota restarts this host's member if config set has stored a larger quota in a full cluster. Such a cluster
// cannot store a rolling operation, so each host restarts by itself, in a time slot that follows from the clock.
func raiseQuota(ctx context.Context, r *Run) error {
	q, isDue, err := clusterconfexec.Member{Host: r.Host, Unit: r.Unit}.DueQuotaRestart(ctx, r.status())
	if !isDue {
		return err
	}
	if err := q.CheckDisk(); err != nil {
		return err
	}

	return r.Change("restart etcd with a quota of "+format.Bytes(q.Quota), func() error { return q.Run(ctx) })
}

// restartForNextWAL restarts an etcd that has failed to allocate its next WAL file on a disk that was full. It would exit at the
// end of its current file, and so would the other members in the same state, because they all write the same log.
func restartForNextWAL(ctx context.Context, r *Run) error {
	if p := r.Host.Settings().Policy; !datadir.LacksNextSegment(p.DataDir, p.WALDir) {
		return nil
	}

	return r.Change("restart etcd, which has found no room for its next WAL file, and would exit when it needs that file", func() error {
		// A cluster of one or two cannot avoid the outage, and a restart is shorter than the wait after a crash.
		result, err := restart.Run(ctx, r.Host, r.Unit, restart.Options{Confirmation: restart.Local(), Yes: true, IfChanged: true})
		r.hasHealed = result.Action != restart.None
		return err
	})
}

// rejoin starts an etcd that has exited because its member was removed as dead. It exits with status 0 then, so
// Restart=on-failure leaves it down. A unit that an operator has stopped or disabled is left alone.
func rejoin(ctx context.Context, r *Run) error {
	o := r.observed()
	if o.Disk.Running {
		return nil
	}

	state, err := r.Unit.Manager.State(ctx, r.Unit.Name)
	hasExited := err == nil && state.Active == "inactive" && !state.Queued && state.ExitedByItself
	isDisabled := state.File == "disabled" || state.Masked()
	if !hasExited || isDisabled || !joiner.ShouldRejoin(r.Host.Settings().Policy, o) {
		return nil
	}

	start := func() error { return r.Unit.Manager.Restart(ctx, r.Unit.Name) }
	if err := r.Change("start etcd, so that this host joins again after its member was removed as dead", start); err != nil {
		return exit.NotNow(err)
	}

	return nil
}

// restartAbandonedBootstrap restarts an etcd that has never had a leader, once the other initial members prove that it
// never will. No client can depend on that etcd, so it needs no restart lock.
func restartAbandonedBootstrap(ctx context.Context, r *Run) error {
	o := r.observed()
	o.EmptyHosts = new(peerport.Prover).Ask(ctx, r.Host.Settings().SigningKeys(), o.HostsToAskAboutBootstrap()).Hosts
	if !o.IsBootstrapAbandoned() {
		return nil
	}

	restart := func() error { return r.Unit.Manager.Restart(ctx, r.Unit.Name) }
	if err := r.Change("restart etcd, so that its bootstrap begins again", restart); err != nil {
		return exit.NotNow(err)
	}
	return nil
}

// reportSkippedStart makes the run fail while etcd is down after a start that systemd has skipped, because no other unit
// fails then. It does not start etcd, because an operator may be working on its data.
func reportSkippedStart(ctx context.Context, r *Run) error {
	return restart.CheckNotSkipped(ctx, r.Unit)
}

// joinRollingOperation takes part in a rolling operation if one is running, and returns when its coordinator exits.
func joinRollingOperation(ctx context.Context, r *Run) error {
	if r.Open == nil {
		return nil
	}

	o := r.observed()
	r.Host.CloseIdleConnections()
	participant := rolloutexec.Participant{DryRun: r.DryRun, Open: r.Open, RecordAction: r.RecordAction, ReadDisk: r.Host.ReadDisk}
	return participant.Run(ctx, r.Host.Log(), r.Host.Store(o.Disk.ClusterID), r.Host.Settings(), o)
}
