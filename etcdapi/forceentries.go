package etcdapi

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/joiner"
)

// Stir makes an idle cluster write a raft entry from time to time during the next minutes, even after this
// process has exited. A member that has just received a raft snapshot needs such an entry to finish
// starting. It grants leases without keys, because the expiry of a lease is a raft entry that does not
// change the revision. See joiner.Observation.NeedsEntries.
func (a *API) Stir(ctx context.Context, cluster joiner.ID) error {
	at, err := a.preferredServer(ctx, cluster)
	if err != nil {
		return err
	}
	c, err := a.conns.get(at.url)
	if err != nil {
		return err
	}
	const first, last = 2, 512 // seconds; a new member receives a small database immediately, a large one in minutes
	for ttl := int64(first); ttl <= last; ttl *= 2 {
		if _, err := c.leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: ttl}); err != nil {
			return fmt.Errorf("grant a lease in cluster %s: %w", cluster, err)
		}
	}
	return nil
}
