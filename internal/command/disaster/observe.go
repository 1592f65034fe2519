package disaster

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/recovery"
)

// observe returns what the plan needs to know about this host and its cluster.
func (r *Recovery) observe(ctx context.Context) (seen recovery.Host, err error) {
	o, err := r.Observe(ctx)
	if err != nil {
		return seen, exit.Refused(err)
	}
	d := o.Disk
	seen = recovery.Host{Cluster: d.ClusterID, Member: d.MemberID, Running: d.Running, Archived: len(d.Archives) > 0}
	if d.Recovery != nil {
		seen.Begun, seen.Open = d.Recovery.Plan, d.Recovery.Open()
	}
	if denial, denied := joiner.NotRoot(r.Settings.Policy, o, "finish a recovery"); denied && denial.Reason != joiner.TLSFailed && r.plan.AsksCluster(seen) {
		denial.Hint += "; then run the same command again"
		return seen, host.DeniedExit(denial)
	}
	if c, found := r.plan.Trusted(o); found {
		if err := r.observeCluster(ctx, c, &seen); err != nil {
			return seen, err
		}
	}
	if err := r.observeOldMembers(ctx, o, &seen); err != nil {
		return seen, err
	}
	if d.State != joiner.DiskFresh && !d.Running && seen.Begun == "" {
		if seen.Data, err = r.Disk.Survivor(r.Settings.Policy.DataDir, r.Settings.Policy.WALDir); err != nil {
			refused := WhyNoSurvivor(err, r.target.Name)
			return seen, &refused
		}
	}
	return seen, nil
}

// observeOldMembers probes the members that the plan leaves behind, once before anything is changed, and again when
// etcd is up on this host. An old member that starts even later will itself detect the recovered cluster.
func (r *Recovery) observeOldMembers(ctx context.Context, o joiner.Observation, seen *recovery.Host) error {
	if !r.plan.AsksOthers(*seen) {
		return nil
	}
	if plan, restored := joiner.BesideRestore(r.Settings.Policy, o); restored && seen.Begun == "" && seen.Quorum == nil {
		return r.Finish(plan)
	}
	s, found := r.plan.Former(r.Settings.Policy.Unrelated).MayRun(r.Survey(ctx, r.plan.Others(o.Disk.Members), o))
	if !found || s.Cluster != 0 {
		seen.Elsewhere = s.URL
		return nil
	}
	text, hint := s.Doubt()
	if seen.Begun == "" {
		return exit.NotNow(fmt.Errorf("nothing was changed: %s; %s; then run the same command again", text, hint))
	}
	return notServingError{fmt.Errorf("%s; %s", text, hint)}
}

// observeCluster adds the members and the recovery marker of c to seen.
func (r *Recovery) observeCluster(ctx context.Context, c joiner.Cluster, seen *recovery.Host) error {
	for _, m := range c.Members {
		seen.Quorum = append(seen.Quorum, m.ID)
	}
	r.alarms = r.alarmAdvice(c)
	mark, err := r.Client.Marked(ctx, c.ID)
	if err != nil {
		return notServingError{err}
	}
	if mark != nil {
		seen.Mark = mark.Plan
	}
	return nil
}
