package cluster

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// EnableAuthForRoot makes one attempt to enable authentication, with Root as the only user.
func EnableAuthForRoot(ctx context.Context, c *clientv3.Client) error {
	// These fail if an earlier attempt has done them. If none has, AuthEnable fails.
	_, _ = c.UserAdd(ctx, Root.Name, Root.Password)
	_, _ = c.RoleAdd(ctx, "root")
	_, _ = c.UserGrantRole(ctx, Root.Name, "root")
	_, err := c.AuthEnable(ctx)
	return err
}
