package maintain

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
)

// switchAuthOn asks the cluster only on a founder that has not seen auth settled. Without a quorum it
// cannot tell whether anything is due, which is no failure of the upkeep.
func switchAuthOn(ctx context.Context, r *Run) error {
	h := r.Host
	if !h.AuthPending() {
		return nil
	}
	var cluster *etcdauth.Cluster
	o, err := r.look()
	if err == nil {
		cluster, err = h.AdminOf(o)
	}
	if err != nil {
		h.Reporter.Log.Warnf("auth may still be off, and the next run checks again: %v", err)
		return nil
	}
	defer cluster.Close()
	var auth etcdauth.Auth
	if r.DryRun {
		_, auth.Switched, err = cluster.AuthState(ctx, h.AuthRequest(etcdauth.Routine))
	} else {
		auth, err = h.SettleAuth(ctx, cluster)
	}
	if auth.Switched {
		r.Did("switch auth on in cluster %s", cluster.Status.Cluster.ID)
	}
	return err
}
