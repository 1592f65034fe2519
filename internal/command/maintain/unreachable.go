package maintain

import (
	"context"
	"errors"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// silenceAPI is the part of etcdapi.API that is needed to keep the down-since timestamps.
type silenceAPI interface {
	KeepsSilences(ctx context.Context, cluster joiner.ID) bool
	RecordSilence(ctx context.Context, s joiner.NewSilence) (written bool, err error)
	ForgetSilence(ctx context.Context, cluster joiner.ID, f joiner.FoundSilence) error
}

// recordUnreachable records in the cluster since when a member has been unreachable, which starts the clock for
// --dead-after. It deletes that record once the member is back. Without a quorum, nothing can be recorded.
func recordUnreachable(ctx context.Context, r *Run) error {
	o, err := r.observation()
	if err != nil {
		return nil
	}
	u, api := o.SilenceUpkeep(), r.silenceAPI
	var errs []error
	for _, f := range u.Delete {
		var err error
		if !r.DryRun {
			err = api.ForgetSilence(ctx, u.Cluster, f)
		}
		errs = append(errs, err)
		if err == nil {
			r.RecordAction("delete the outdated record %s", f.StoredAt)
		}
	}
	if len(u.Write) > 0 && !api.KeepsSilences(ctx, u.Cluster) {
		u.Write = nil
	}
	for _, s := range u.Write {
		written, err := r.DryRun, error(nil)
		if !r.DryRun {
			written, err = api.RecordSilence(ctx, s)
		}
		errs = append(errs, err)
		if written {
			r.RecordAction("record that member %s is unreachable", s.Member)
		}
	}
	if err := errors.Join(errs...); err != nil {
		return exit.NotNow(err)
	}
	return nil
}
