package etcdapi

import (
	"context"
	"errors"
	"fmt"

	"github.com/sttts/elastic-etcd/joiner"
)

// KeepIntent renews our intent while its member is blocked, through another member. If the intent is
// gone and no other host has one, it is claimed again, and i gets the new lease.
func (a *API) KeepIntent(ctx context.Context, cluster joiner.ID, i *joiner.Intent) error {
	at, err := a.quorumMember(ctx, cluster, i.Member)
	if err == nil {
		err = a.keep(ctx, at, func(ctx context.Context, k keeper) error {
			if err := k.renew(ctx, *i); !errors.Is(err, errIntentLost) {
				return err
			}
			i.Revision = 0
			return k.claim(ctx, i)
		})
	}
	if err != nil {
		return fmt.Errorf("renew the intent in cluster %s: %w", cluster, err)
	}
	return nil
}
