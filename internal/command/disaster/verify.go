package disaster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/recovery"
)

// Verify checks that the cluster was recovered by this plan, and is complete. On success it returns
// a sentence for the operator.
func (r *Recovery) Verify(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Settings.Timeout)
	defer cancel()
	running, err := r.observeRecovered(ctx)
	if denial, denied := joiner.NotRoot(r.Settings.Policy, r.Last, "compare the data of its members"); denied {
		return "", host.DeniedExit(denial)
	}
	if err != nil {
		return "", exit.NotNow(fmt.Errorf("%w: first run elastic-etcd recover apply on the chosen host, and start etcd there", err))
	}
	found, err := r.plan.Verify(running)
	if refused, ok := errors.AsType[*recovery.Refusal](err); ok && refused.Reason == recovery.MembersMissing {
		return "", exit.NotNow(fmt.Errorf("%s: %s", refused.Text, refused.Hint))
	}
	return found, err
}

// observeRecovered queries the plan's cluster for its recovery marker, and for the hash of each member's data.
func (r *Recovery) observeRecovered(ctx context.Context) (found recovery.Running, err error) {
	o, err := r.Observe(ctx)
	if err != nil {
		return found, err
	}
	found.Unfinished = slices.ContainsFunc(o.Clusters, func(c joiner.Cluster) bool {
		return c.ID == r.plan.Cluster && slices.Contains(c.Alarms, joiner.AlarmRecovery)
	})
	mark, err := r.Client.Marked(ctx, r.plan.Cluster)
	if err != nil {
		return found, err
	}
	if mark != nil {
		found.Mark = *mark
	}
	copies, err := r.Client.Copies(ctx, r.plan.Cluster)
	if err != nil {
		return found, err
	}
	found.Members, found.Revision = copies.Members, copies.Revision
	for _, c := range copies.Of {
		one := recovery.Copy{Member: c.Member, Hash: c.Hash}
		if c.Err != nil {
			one.Error = c.Err.Error()
		}
		found.Copies = append(found.Copies, one)
	}
	return found, nil
}
