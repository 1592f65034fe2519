package restart

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/joiner"
)

// hostInfoTimeout limits the requests for host info, which is the key in etcd in which each host publishes its state.
// The timeout can be short, because that information is only displayed.
const hostInfoTimeout = 3 * time.Second

// RefreshHostInfo updates the "needs a restart" reasons that this host has published. It is called once etcd has
// started, so that the other hosts do not see outdated reasons until the next run of maintain. If the update fails,
// maintain makes it later.
func RefreshHostInfo(ctx context.Context, h *host.Host, t *etcdunit.Target, o joiner.Observation) {
	s, _ := joiner.StatusOf(h.Settings().Policy, o)
	canPublish := s.Quorum && s.Self != 0
	if t.Manager == nil || !canPublish {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, hostInfoTimeout)
	defer cancel()
	err := hostinfo.Amend(ctx, h.Store(s.Cluster.ID), s.Self, func(info *hostinfo.Info) {
		isUpToDate := info.Restart != nil && len(info.Restart) == 0
		if isUpToDate {
			return
		}
		if now, err := t.Reread(ctx); err == nil {
			info.Restart = Reasons(ctx, h, now, o)
		}
	})
	if err != nil {
		h.Log().Debugf("the host info of this host was not updated: %v", err)
	}
}

// PendingRestartReasons returns why each member needs a restart, for joiner.Status.Restarts. ownReasons is the result of Reasons.
// Unless it is nil, it replaces the reasons that this host has published.
func PendingRestartReasons(ctx context.Context, store etcdapi.Store, s joiner.Status, ownReasons []string) map[joiner.ID][]string {
	all := map[joiner.ID][]string{}
	if s.Quorum {
		ctx, cancel := context.WithTimeout(ctx, hostInfoTimeout)
		defer cancel()
		infos, _ := hostinfo.ReadAll(ctx, store) // the etcd user may lack the permission
		for member, info := range infos {
			all[member] = info.Restart
		}
	}

	if ownReasons != nil {
		all[s.Self] = ownReasons
	}

	return all
}
