package etcdapi

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/joiner"
)

// Stir makes a cluster write raft entries from time to time in the next minutes, after this
// process has ended. It grants leases without keys: each expiry is an entry, and changes no
// revision. See joiner.Observation.NeedsEntries.
func (a *API) Stir(ctx context.Context, cluster joiner.ID) error {
	at, err := a.server(ctx, cluster)
	if err != nil {
		return err
	}
	c, err := a.conns.get(at.url)
	if err != nil {
		return err
	}
	const first, last = 2, 512 // seconds: a small database arrives at once, a large one takes minutes
	for ttl := int64(first); ttl <= last; ttl *= 2 {
		if _, err := c.leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: ttl}); err != nil {
			return fmt.Errorf("grant a lease in cluster %s: %w", cluster, err)
		}
	}
	return nil
}
