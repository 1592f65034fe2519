package etcdapi

import (
	"context"
	"errors"
	"fmt"

	"github.com/sttts/elastic-etcd/joiner"
)

// KeepIntent renews this host's membership lock while the member in i cannot answer, as during a
// defragmentation. It therefore sends the request to another member. If the lock has expired and no other
// host has taken it, KeepIntent acquires it again, and stores the new lease in i.
func (a *API) KeepIntent(ctx context.Context, cluster joiner.ID, i *joiner.Intent) error {
	at, err := a.quorumMember(ctx, cluster, i.Member)
	if err == nil {
		err = a.withLockClientAt(ctx, at, func(ctx context.Context, k lockClient) error {
			if err := k.renew(ctx, *i); !errors.Is(err, errLockLost) {
				return err
			}
			i.Revision = 0
			return k.claim(ctx, i)
		})
	}
	if err != nil {
		return fmt.Errorf("renew the membership lock in cluster %s: %w", cluster, err)
	}
	return nil
}
