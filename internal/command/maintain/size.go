package maintain

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// signSize adds the signature of a new secret to the stored cluster size, so that the size stays valid after the old
// secret is dropped, even in a manual rotation.
func signSize(ctx context.Context, r *Run) error {
	o, err := r.observation()
	if err != nil {
		return nil
	}
	s, _ := joiner.StatusOf(r.Host.Settings.Policy, o)
	if s.Data != joiner.OwnMember || !s.Cluster.SizeLacksSignature {
		return nil
	}
	if !r.DryRun {
		if err := r.Host.Secrets().ResignSize(ctx, s.Cluster.ID); err != nil {
			return exit.NotNow(err)
		}
	}
	r.RecordAction("sign the size %d with the secrets %s", s.Cluster.Size, r.Host.Settings.CAs)
	return nil
}
