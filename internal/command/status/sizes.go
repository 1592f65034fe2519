package status

import (
	"context"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/joiner"
)

// fileSizes returns the cluster size in each host's configuration file, for joiner.Status.FileSizes. It sends no
// request unless resize has set a cluster-wide size.
func fileSizes(ctx context.Context, store etcdapi.Store, c joiner.Cluster) map[joiner.ID]int {
	if c.Size == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, host.StatusTimeout)
	defer cancel()
	infos, _ := hostinfo.ReadAll(ctx, store) // on an error, status simply names no host
	sizes := map[joiner.ID]int{}
	for member, info := range infos {
		sizes[member] = info.Size
	}
	return sizes
}
