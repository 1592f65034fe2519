package host

import (
	"context"

	"github.com/sttts/elastic-etcd/joiner"
)

// WithQuotas adds the quotas that an observation lacks. It sends requests only to etcd before 3.6.
func (h *Host) WithQuotas(ctx context.Context, s joiner.Status) joiner.Status {
	s.Cluster.Members = h.API.WithQuotas(ctx, s.Cluster.Members)
	return s
}
