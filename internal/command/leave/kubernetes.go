package leave

import (
	"context"
	"errors"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/kubernetes"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// CheckKubernetes refuses to remove the only member that kube-apiserver knows, because it never learns of the others.
// Its --etcd-servers cannot be seen from here, so the members' watchers and open files serve as evidence, and without
// that it only warns. If o is the zero value, it observes the cluster itself.
func CheckKubernetes(ctx context.Context, h *host.Host, unit *etcdunit.Target, o joiner.Observation) error {
	ctx, cancel := context.WithTimeout(ctx, h.Settings().Timeout)
	defer cancel()

	if o.Disk.State == "" {
		_, o, _ = h.Observe(ctx) // the removal reports any error
	}

	s, _ := joiner.StatusOf(h.Settings().Policy, o)
	isServing := s.Quorum && s.IsHealthy(s.Own()) && host.CanUseKeys(s.Cluster)
	if !isServing || !hasAPIServer(ctx, h.Store(s.Cluster.ID)) {
		return nil
	}

	others := filter.Keep(s.Cluster.Members, func(m joiner.Member) bool { return m.ID != s.Self && !m.Learner && s.IsHealthy(m) })
	urls := format.Join(others, ",", func(m joiner.Member) string { return strings.Join(m.ClientURLs, ",") })
	if isOnlyServer(ctx, s.Own(), others, h.API().Probes.HealthSample) && !generator.IsStopping(ctx, unit.Name) {
		return exit.Refused(errors.New("this host has not left, because kube-apiserver seems to use no other member")).
			WithHintf("restart each kube-apiserver with --etcd-servers=%s, and run this command again; "+
				"or take the risk with --ignore-kubernetes", urls)
	}

	if len(others) > 0 {
		h.Reporter().Warn("kube-apiserver uses this cluster, and does not learn of changes to its members",
			advice.Of("make sure that each one runs with --etcd-servers=%s", urls))
	}
	return nil
}

// hasAPIServer ignores what cannot be read, because a refusal needs evidence.
func hasAPIServer(ctx context.Context, store etcdapi.Store) bool {
	ctx, cancel := context.WithTimeout(ctx, host.StatusTimeout)
	defer cancel()

	leases, _ := store.List(ctx, kubernetes.ServerLeases)
	compaction, _ := store.Get(ctx, kubernetes.CompactionKey)
	return len(leases) > 0 || compaction.Revision != 0
}

func isOnlyServer(ctx context.Context, own joiner.Member, others []joiner.Member, vitals host.HealthSampleFunc) bool {
	var loads []kubernetes.Load
	for _, m := range append([]joiner.Member{own}, others...) {
		v, err := vitals(ctx, m)
		if err != nil {
			return false
		}
		loads = append(loads, kubernetes.Load{Watchers: v.Watchers, OpenFiles: v.OpenFiles})
	}
	return kubernetes.UsesOnly(loads[0], loads[1:])
}
