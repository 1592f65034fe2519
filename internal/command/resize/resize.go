// Package resize sets the cluster-wide size in etcd.
package resize

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Run stores the size in the cluster, or deletes it if size is zero. It does not wait for other hosts, because they
// have nothing to do. A rolling operation relies on the current members, so the size cannot be changed while one is in
// progress.
func Run(ctx context.Context, store etcdapi.Store, keys signed.Keys, c joiner.Cluster, size int, dryRun bool) error {
	current, err := store.Get(ctx, rollout.CurrentKey)
	if err != nil {
		return exit.NotNow(err)
	}

	// The key describes the current rolling operation, and has a lease while that runs. VerifyOrder returns its content
	// even if the signature is wrong. That is accepted, because the coordinating host may have other secrets.
	o, _ := rollout.VerifyOrder(keys, current.Value)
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
