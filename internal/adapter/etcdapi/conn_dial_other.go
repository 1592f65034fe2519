//go:build !linux

package etcdapi

import (
	"context"
	"net"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/joiner"
)

func dialShortLived(ctx context.Context, own joiner.Member, address string) (net.Conn, error) {
	return etcdconn.Dialer{Own: own}.Dial(ctx, address)
}
