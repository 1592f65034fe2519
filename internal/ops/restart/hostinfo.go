package restart

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/joiner"
)

// hostInfoTimeout limits the requests for host info, which is only displayed.
const hostInfoTimeout = 3 * time.Second

// RefreshHostInfo removes the reasons for a restart from this host's host info once etcd has started, so that the other
// hosts see the change before the next run of maintain. If it fails, that run makes the change.
func RefreshHostInfo(ctx context.Context, h host.View, t *etcdunit.Target) {
	s, _ := joiner.StatusOf(h.Config().Settings.Policy, h.Latest())
	if t.Manager == nil || !s.Quorum || s.Self == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, hostInfoTimeout)
	defer cancel()
	err := hostinfo.Amend(ctx, h.Store(s.Cluster.ID), s.Self, func(n *hostinfo.Info) {
		if current := n.Restart != nil && len(n.Restart) == 0; current {
			return
		}
		if now, err := t.Reread(ctx); err == nil {
			n.Restart = Reasons(ctx, h, now)
		}
	})
	if err != nil {
		h.Config().Reporter.Log.Debugf("the host info of this host was not updated: %v", err)
	}
}

// Waiting returns why each member needs a restart, for joiner.Status.Restarts. own is the result of Reasons. Unless
// it is nil, it takes precedence over this host's host info.
func Waiting(ctx context.Context, h host.View, s joiner.Status, own []string) map[joiner.ID][]string {
	all := map[joiner.ID][]string{}
	if s.Quorum {
		ctx, cancel := context.WithTimeout(ctx, hostInfoTimeout)
		defer cancel()
		infos, _ := hostinfo.ReadAll(ctx, h.Store(s.Cluster.ID)) // the etcd user may lack the permission
		for member, info := range infos {
			all[member] = info.Restart
		}
	}
	if own != nil {
		all[s.Self] = own
	}
	return all
}
