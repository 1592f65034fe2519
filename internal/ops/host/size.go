package host

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Resize stores the size in the cluster, or deletes it if size is zero. It does not wait for other hosts, because they
// have nothing to do. A rolling operation relies on the current members, so the size cannot be changed while one is in
// progress.
func (h *Host) Resize(ctx context.Context, c joiner.Cluster, size int, dryRun bool) error {
	store, keys := h.API.Store(c.ID), h.Settings.CAs.RolloutKeys()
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

// ResignSize signs the cluster's size again with all of this host's secrets, so that the size stays valid when a
// rotation drops one of them. It writes nothing if there is no size, if the size is invalid, or if it already has all
// the signatures.
func (h *Host) ResignSize(ctx context.Context, cluster joiner.ID) error {
	store, keys := h.API.Store(cluster), h.Settings.CAs.RolloutKeys()
	const tries = 3 // the other hosts sign it, too
	for range tries {
		key, err := store.Get(ctx, joiner.SizeKey)
		if err != nil {
			return err
		}
		found := rollout.VerifySize(keys, cluster, key.Value)
		if !found.SizeLacksSignature {
			return nil
		}
		key.Value, key.Lease = rollout.SignSize(keys, cluster, found.Size), 0
		if revision, err := store.PutIf(ctx, key); err != nil || revision != 0 {
			return err
		}
	}
	return fmt.Errorf("sign the size: another host keeps changing the key %s", joiner.SizeKey)
}

// warnOfSize warns once if a starting host ignores the cluster-wide size, and uses its own configuration. Other
// commands do not warn, because status has a line for that.
func (h *Host) warnOfSize(o joiner.Observation) {
	for _, c := range o.Clusters {
		if warning := c.SizeWarning(); h.decidesStart && warning != "" && warning != h.lastWarning[joiner.SizeKey] {
			h.Reporter.Log.Warn(warning)
			h.lastWarning[joiner.SizeKey] = warning
		}
	}
}

// FileSizes returns the cluster size in each host's configuration file, for joiner.Status.FileSizes. It sends no
// request unless resize has set a cluster-wide size.
func (h *Host) FileSizes(ctx context.Context, c joiner.Cluster) map[joiner.ID]int {
	if c.Size == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	infos, _ := hostinfo.ReadAll(ctx, h.API.Store(c.ID)) // on an error, status simply names no host
	sizes := map[joiner.ID]int{}
	for member, info := range infos {
		sizes[member] = info.Size
	}
	return sizes
}
