package restart

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/joiner"
)

// noteTimeout bounds the requests for notes, which nothing depends on.
const noteTimeout = 3 * time.Second

// RefreshNote takes the reasons for a restart out of this host's note once etcd has started, so that
// the other hosts need not wait for the timer. That makes up for a failure, too.
func RefreshNote(ctx context.Context, h host.View, t *etcdunit.Target) {
	s, _ := joiner.StatusOf(h.Config().Settings.Policy, h.Latest())
	if t.Manager == nil || !s.Quorum || s.Self == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, noteTimeout)
	defer cancel()
	err := hostinfo.Amend(ctx, h.Store(s.Cluster.ID), s.Self, func(n *hostinfo.Note) {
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

// Waiting returns the value of joiner.Status.Restarts. own is the result of Reasons, and beats the
// note of this host unless it is nil.
func Waiting(ctx context.Context, h host.View, s joiner.Status, own []string) map[joiner.ID][]string {
	all := map[joiner.ID][]string{}
	if s.Quorum {
		ctx, cancel := context.WithTimeout(ctx, noteTimeout)
		defer cancel()
		notes, _ := hostinfo.ReadAll(ctx, h.Store(s.Cluster.ID)) // a user may lack the right
		for member, note := range notes {
			all[member] = note.Restart
		}
	}
	if own != nil {
		all[s.Self] = own
	}
	return all
}
