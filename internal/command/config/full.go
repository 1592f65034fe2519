package config

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/ops/clusterconfexec"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// FullCluster reports how far config set has got with a quota that was reached.
type FullCluster struct {
	Step  clusterconf.RaiseStep `json:"step"`
	Hosts []HostQuota           `json:"hosts"`

	addresses screen.Addresses
}

// HostQuota is the last known state of a member. Quota is null if it is unknown.
type HostQuota struct {
	ID    joiner.ID              `json:"id"`
	Name  string                 `json:"name"`
	State clusterconf.QuotaState `json:"state"`
	Quota *int64                 `json:"db_quota"`
}

func newFullCluster(raise clusterconf.Raise) *FullCluster {
	f := &FullCluster{Step: raise.Next()}
	for _, m := range rollout.ByName(raise.Status.Cluster.Members) {
		f.addresses = f.addresses.With(m.Name, m.PeerURLs)
		f.Hosts = append(f.Hosts, HostQuota{ID: m.ID, Name: m.Name, State: raise.StateOf(m), Quota: format.OrNull(m.Details.DBQuota)})
	}
	return f
}

func changedNoHost(o rolloutexec.Outcome) bool {
	return !slices.ContainsFunc(o.Hosts, func(h rolloutexec.HostOutcome) bool { return h.State != rollout.Unchanged })
}

// afterMakingRoom calls change once the cluster can store a rolling operation. If the command raises a quota that is
// reached, that comes first. change then applies the other settings, and checks the members as it always does.
func (r *Run) afterMakingRoom(ctx context.Context, change func() (Result, error)) (Result, error) {
	if r.Change[clusterconf.Quota] == "" {
		return change()
	}

	s, err := r.awaitQuorum(ctx)
	if err != nil {
		return Result{}, err
	}

	s.Cluster.Members = r.Host.API().Probes.WithQuotas(ctx, s.Cluster.Members)
	if !clusterconf.IsFull(s) {
		return change()
	}

	r.result.Result = rolloutexec.Result{Command: r.Options.Title, DryRun: r.Options.DryRun, Orders: []rolloutexec.Outcome{}}
	if err := r.raiseQuota(ctx, s); err != nil || r.Options.DryRun {
		return r.endWith(err)
	}

	agreed := r.result.Plan
	if _, err = change(); err != nil {
		err = exit.Errorf("the quota is raised, and the cluster accepts writes; as for the rest of the command, %w", err)
	}

	r.result.Changes = agreed.Changes
	r.result.Warnings = agreed.Warnings
	return r.endWith(err)
}

func (r *Run) endWith(err error) (Result, error) {
	r.result.Complete = err == nil
	if err != nil {
		r.result.Error = new(err.Error())
	}
	return r.result, err
}

// raiseQuota checks the change, asks, and returns when the cluster accepts writes.
func (r *Run) raiseQuota(ctx context.Context, s joiner.Status) error {
	if r.Own == nil || s.Data != joiner.OwnMember {
		return exit.Refused(errors.New("the database is full, so the new quota can only be stored through a member that this command restarts")).
			WithHintf("run this command as root on a member's host")
	}

	r.store = clusterconfexec.StoreOf(r.Host, s.Cluster)
	r.maintained = readMaintainedHosts(ctx, r.store)
	q := &raiser{Run: r, raise: clusterconf.Raise{Quota: clusterconf.Values(r.Change).QuotaBytes()}}
	if err := q.awaitAllMembers(ctx); err != nil {
		return err
	}

	r.gatherFacts(ctx, q.raise.Status)
	r.before = q.raise.Record
	if err := r.planFor(q.raise.Status, q.stored); err != nil {
		return err
	}

	q.raise.Replaces = r.after.Replaced[clusterconf.Quota]
	q.raise.Reports = r.after.WithYielding(q.raise.Reports)
	if err := q.checkOwnHost(ctx); err != nil {
		return exit.Errorf("nothing was changed: %w", err)
	}

	r.result.Notes = append(r.result.Notes,
		"The database is full, so the quota is raised first, and the alarm NOSPACE is then cleared. "+
			"The hosts restart in time slots, for which their clocks must differ by less than 5 seconds.")
	for _, m := range q.raise.MembersIn(clusterconf.QuotaWaiting) {
		if obstacle := q.obstacleOf(m); obstacle != "" {
			r.result.Notes = append(r.result.Notes, obstacle)
		}
	}

	if r.Options.DryRun {
		return nil
	}

	if err := r.ask(ctx); err != nil {
		return err
	}

	return q.run(ctx)
}

// checkOwnHost refuses unless this host's member would start with enough room.
func (r *raiser) checkOwnHost(ctx context.Context) error {
	own := r.raise.Status.Own()
	if own.Learner {
		return exit.Refused(errors.New("this host's member is a learner, which accepts no writes")).
			WithHintf("run this command on a voter's host")
	}

	if r.raise.StateOf(own) != clusterconf.QuotaWaiting {
		return nil
	}

	next, err := r.Own.PlanQuotaRestart(ctx, r.raise.Status, r.after.Replaced.Proposal(r.after.Values))
	if err != nil {
		return err
	}

	if !clusterconf.LeavesRoom(next.Quota, own.Details.DBSize) {
		// The reports of the other hosts date from before the alarm, so their lines may be gone.
		isOwnQuota := func(l clusterconf.LocalLine) bool { return l.Name == clusterconf.Quota && l.Member == own.ID }
		lines := filter.Keep(r.result.LocalLines, isOwnQuota)
		return exit.Refused(fmt.Errorf("the database would stay full, because %s", format.Join(lines, "; ", describeLine))).
			WithHint(advice.Of("remove the quota from that file on each host that still has it, " +
				"run `systemctl daemon-reload` there, and then run this command again").On(advice.ThoseHosts))
	}

	if err := next.CheckDisk(); err != nil {
		return err
	}

	return restart.Check(ctx, r.Host, next.Unit)
}

// obstacleOf says what may keep another host from restarting by itself, or returns "". The operator may already have
// removed it, which that host cannot report under the alarm.
func (r *raiser) obstacleOf(m joiner.Member) string {
	if m.ID == r.raise.Status.Self {
		return ""
	}

	var obstacles risk.Remedy
	if own := r.raise.Reports[m.ID].Of(clusterconf.Quota); own.Source == clusterconf.FromHost {
		obstacles = append(obstacles, advice.Of("If %s still sets its own quota in %s, "+
			"the alarm stays until you remove it, and run there: `systemctl daemon-reload`",
			rollout.Name(m), format.Printable(own.Place)).On(advice.ThoseHosts))
	}

	return obstacles.String()
}
