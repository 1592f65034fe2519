package systemd

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// FillDatabase writes new keys below a prefix until etcd raises the alarm NOSPACE.
func FillDatabase(ctx context.Context, c *clientv3.Client, prefix string) error {
	value := strings.Repeat("x", 500_000)
	for {
		_, err := c.Put(ctx, prefix+rand.Text(), value)
		if errors.Is(err, rpctypes.ErrNoSpace) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
