package maintain

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// signSuccession adds the signature of a new secret to the succession record, so that the record stays valid after the
// old secret is dropped. In that record, a restored cluster declares itself the successor of the lost cluster, which is
// how the hosts of an auto-scaling group know that they may join it.
func signSuccession(ctx context.Context, r *Run) error {
	if !r.Host.Settings.Policy.Group {
		return nil
	}
	o, err := r.observation()
	if err != nil || !o.IsMember() {
		return nil
	}
	key, err := r.Host.Secrets().UnsignedSuccession(ctx, o.Disk.ClusterID)
	if key.Name != "" && !r.DryRun {
		err = r.Host.Secrets().ResignSuccession(ctx, o.Disk.ClusterID)
	}
	if err != nil {
		return exit.NotNow(err)
	}
	if key.Name != "" {
		r.RecordAction("sign the record of the restore with the secrets %s", r.Host.Settings.CAs)
	}
	return nil
}
