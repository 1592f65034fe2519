package restart

import (
	"context"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/sys/dependents"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// warnOfDependents names the units of this host that the restart leaves running, and that a failure
// would still stop. Check refuses a restart that cannot leave them running.
func warnOfDependents(ctx context.Context, h host.View, t *etcdunit.Target) {
	if t.CanRestartAlone(ctx) != nil {
		return
	}
	for _, f := range t.CheckDependents(ctx) {
		h.Config().Reporter.Log.Warn(f.Text)
	}
}

// WarnOfAllDependents names the units that stop with etcd on every host, before a rolling operation.
// Those of the other hosts are as old as their last run of maintain.
func WarnOfAllDependents(ctx context.Context, h host.View, t *etcdunit.Target, s joiner.Status) {
	warnOfDependents(ctx, h, t)
	ctx, cancel := context.WithTimeout(ctx, noteTimeout)
	defer cancel()
	notes, _ := hostinfo.ReadAll(ctx, h.Store(s.Cluster.ID)) // each host checks its own units in any case
	for _, m := range s.Cluster.Members {
		if units := notes[m.ID].Dependents; units != "" && m.ID != s.Self {
			h.Config().Reporter.Log.Warnf("on host %q, systemd stops %s if etcd fails to start. To see how to remove that dependency, run there: elastic-etcd check-config",
				m.Name, format.Printable(units))
		}
	}
}

// stopRetries stops the unit after the new etcd has exited, if other units depend on it: systemd would
// restart them with each further try, whatever the mode of our own job was. It leaves the tries alone
// if the cluster needs this member, or if etcd has not run, because the start may then only be waiting.
func (r *run) stopRetries(ctx context.Context, s *start, now generator.State) {
	const fewestVoters = 3 // of a cluster that has a quorum without this member
	status, _ := joiner.StatusOf(r.h.Settings.Policy, r.h.Latest())
	ran := now.MainStarted != s.before.MainStarted && now.MainStarted != 0
	pausing := strings.HasPrefix(now.Sub, "auto-restart")
	dispensable := r.held && status.Voters >= fewestVoters
	if !ran || !pausing || !dispensable {
		return
	}
	ctx = context.WithoutCancel(ctx)
	d, err := r.t.Dependents(ctx)
	if err != nil || !dependents.RestartedByRetries(d) {
		return
	}
	if err := r.t.Manager.Stop(ctx, r.t.Name); err != nil {
		r.h.Reporter.Log.Warn(err)
		return
	}
	r.stoppedFor = d.Running
}

// withStoppedRetries adds to a failure that etcd stays down.
func (r *run) withStoppedRetries(err error) error {
	if err == nil || r.stoppedFor == nil {
		return err
	}
	return exit.With(exit.Code(err), fmt.Errorf("%w; etcd stays stopped, because each further attempt to start it would restart %s: correct the cause, and run on that host: elastic-etcd restart",
		err, strings.Join(r.stoppedFor, ", ")))
}
