package maintain

import (
	"context"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// recordDropped updates the record of the secrets that rotations have dropped, in the cluster and on this host's disk.
func recordDropped(ctx context.Context, r *Run) error {
	certs := r.Host.Settings.Certs
	if certs == nil {
		return nil
	}
	o, _ := r.observation() // if no members are known, only the disk is written
	if s, _ := joiner.StatusOf(r.Host.Settings.Policy, o); s.Data == joiner.OwnMember && s.Quorum {
		written, failed := r.Host.Secrets().ShareDropped(ctx, s, r.DryRun)
		if failed != nil { // the next run tries again, and the other hosts do the same
			r.Host.Reporter.Log.Debugf("share the record of dropped secrets: %v", failed)
		} else if len(written) > 0 {
			r.RecordAction("record in the cluster that it has dropped the secret %s", strings.Join(written, " and "))
		}
	}
	if r.DryRun {
		return nil
	}
	if err := certs.RecordDropped(); err != nil {
		return exit.NotNow(fmt.Errorf("record the dropped secrets: %w", err))
	}
	return nil
}
