package maintain

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
)

// switchAuthOn enables authentication if that is still pending. Only the host of an initial member contacts the cluster
// for this, and only until it has seen that nothing is left to do. Without a quorum, it cannot find out whether
// anything is due, and only warns.
func switchAuthOn(ctx context.Context, r *Run) error {
	h := r.Host
	if !host.AuthDueFile(h.Settings).Pending() {
		return nil
	}
	var cluster *etcdauth.Cluster
	o, err := r.observation()
	if err == nil {
		cluster, err = admin.Of(h).DialObserved(o)
	}
	if err != nil {
		h.Reporter.Log.Warnf("auth may still be off, and the next run checks again: %v", err)
		return nil
	}
	defer cluster.Close()
	var auth etcdauth.Auth
	if r.DryRun {
		_, auth.Switched, err = cluster.AuthState(ctx, admin.Of(h).Request(etcdauth.Routine))
	} else {
		auth, err = admin.Of(h).SettleAuth(ctx, cluster)
	}
	if auth.Switched {
		r.RecordAction("switch auth on in cluster %s", cluster.Status.Cluster.ID)
	}
	return err
}
