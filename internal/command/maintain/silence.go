package maintain

import (
	"context"
	"errors"

	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// recordSilence starts the clock of -dead-after in the cluster for a member that is down, and stops it
// for one that is back. Without a quorum there is nothing to record.
func recordSilence(ctx context.Context, r *Run) error {
	o, err := r.look()
	if err != nil {
		return nil
	}
	u, api := o.SilenceUpkeep(), r.Host.API
	var errs []error
	for _, f := range u.Delete {
		var err error
		if !r.DryRun {
			err = api.ForgetSilence(ctx, u.Cluster, f)
		}
		errs = append(errs, err)
		if err == nil {
			r.Did("delete the outdated record %s", f.StoredAt)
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
			r.Did("record that member %s is unreachable", s.Member)
		}
	}
	if err := errors.Join(errs...); err != nil {
		return exit.NotNow(err)
	}
	return nil
}
