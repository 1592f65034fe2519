package restart

import (
	"context"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/sys/dependents"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// warnOfDependents names the units on this host that keep running during the restart, but that systemd would stop if
// etcd failed to start. If the restart itself would stop them, there is no warning, because Check refuses such a
// restart.
func warnOfDependents(ctx context.Context, log *logrus.Logger, t *etcdunit.Target) {
	if t.CheckRestartAlone(ctx) != nil {
		return
	}

	for _, f := range t.CheckDependents(ctx) {
		log.Warn(f.Text)
	}
}

// WarnOfAllDependents names the units on all hosts that systemd stops together with etcd. It is called before a
// rolling operation. What it knows about another host dates from the last run of maintain there.
func WarnOfAllDependents(ctx context.Context, log *logrus.Logger, store etcdapi.Store, t *etcdunit.Target, s joiner.Status) {
	warnOfDependents(ctx, log, t)

	ctx, cancel := context.WithTimeout(ctx, hostInfoTimeout)
	defer cancel()

	infos, _ := hostinfo.ReadAll(ctx, store) // each host checks its own units in any case
	for _, m := range s.Cluster.Members {
		if units := infos[m.ID].Dependents; units != "" && m.ID != s.Self {
			logrole.Warnf(log, "on host %q, systemd stops %s if etcd fails to start. "+
				"To see how to remove that dependency, run there: `elastic-etcd check-config`",
				m.Name, format.Printable(units))
		}
	}
}

// stopRetries stops the unit after the new etcd has exited, if other units depend on it. Otherwise systemd would
// restart those units with each retry, even though our own restart request told systemd to leave them alone.
// stopRetries lets systemd keep retrying if the cluster needs this member. It also does so if etcd has not run yet,
// because elastic-etcd may then only be waiting for the cluster before it lets etcd start.
func (r *run) stopRetries(ctx context.Context, s *start, now generator.State) {
	const fewestVoters = 3 // the smallest cluster that has a quorum without this member
	etcdHasRun := now.MainStarted != s.before.MainStarted && now.MainStarted != 0
	awaitsRetry := strings.HasPrefix(now.Sub, "auto-restart")
	clusterCanSpareMember := r.hasLock && r.result.Status.Voters >= fewestVoters
	if !etcdHasRun || !awaitsRetry || !clusterCanSpareMember {
		return
	}

	ctx = context.WithoutCancel(ctx)
	d, err := r.t.Dependents(ctx)
	if err != nil || !dependents.RestartedByRetries(d) {
		return
	}

	if err := r.t.Manager.Stop(ctx, r.t.Name); err != nil {
		r.h.Log().Warn(err)
		return
	}

	r.protectedUnits = d.Running
}

// noteEtcdStaysStopped adds to an error that etcd stays stopped, if stopRetries has stopped it.
func (r *run) noteEtcdStaysStopped(err error) error {
	if err == nil || r.protectedUnits == nil {
		return err
	}
	return exit.Errorf("%w; etcd stays stopped, because each further attempt to start it would restart %s: "+
		"correct the cause, and run on that host: `elastic-etcd restart`", err, strings.Join(r.protectedUnits, ", "))
}
