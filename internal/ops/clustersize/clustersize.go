// Package clustersize sets the cluster-wide size in etcd, and reads the sizes that the hosts have configured.
package clustersize

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Resize stores the size in the cluster, or deletes it if size is zero. It does not wait for other hosts, because they
// have nothing to do. A rolling operation relies on the current members, so the size cannot be changed while one is in
// progress.
func Resize(ctx context.Context, store etcdapi.Store, keys rollout.Keys, c joiner.Cluster, size int, dryRun bool) error {
	current, err := store.Get(ctx, rollout.CurrentKey)
	if err != nil {
		return exit.NotNow(err)
	}
	o, _ := rollout.VerifyOrder(keys, current.Value) // the signature is not required: the coordinating host may have other secrets
	if current.Lease != 0 && o.Cluster == c.ID {
		return exit.NotNow(fmt.Errorf("%.80q is running on %.80q: run resize again once it has finished", o.Title, o.By))
	}
	switch {
	case dryRun:
	case size == 0:
		err = store.Delete(ctx, joiner.SizeKey)
	default:
		err = store.Put(ctx, etcdapi.Key{Name: joiner.SizeKey, Value: rollout.SignSize(keys, c.ID, size)})
	}
	if err != nil {
		return exit.NotNow(err)
	}
	return nil
}

// FileSizes returns the cluster size in each host's configuration file, for joiner.Status.FileSizes. It sends no
// request unless resize has set a cluster-wide size.
func FileSizes(ctx context.Context, store etcdapi.Store, c joiner.Cluster) map[joiner.ID]int {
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
