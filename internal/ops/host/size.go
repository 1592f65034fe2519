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

// Resize writes the size of a cluster, or deletes it for zero. It waits for no host, because none has to
// act. An order under way counts on the members that it has, so the size stays until that has ended.
func (h *Host) Resize(ctx context.Context, c joiner.Cluster, size int, dryRun bool) error {
	store, keys := h.API.Store(c.ID), h.Settings.CAs.OrderKeys()
	current, err := store.Get(ctx, rollout.CurrentKey)
	if err != nil {
		return exit.NotNow(err)
	}
	if o, _ := rollout.OpenOrder(keys, current.Value); current.Lease != 0 && o.Cluster == c.ID { // its host may have other secrets
		return exit.NotNow(fmt.Errorf("%.80q runs on %.80q: run resize again once that has ended", o.Title, o.By))
	}
	switch {
	case dryRun:
	case size == 0:
		err = store.Delete(ctx, joiner.SizeKey)
	default:
		err = store.Put(ctx, etcdapi.Key{Name: joiner.SizeKey, Value: rollout.SealSize(keys, c.ID, size)})
	}
	if err != nil {
		return exit.NotNow(err)
	}
	return nil
}

// ResignSize signs the size of a cluster with all secrets of this host, so that it still counts once one
// of them is dropped. It writes nothing if there is no size, if that does not count, or if all have signed.
func (h *Host) ResignSize(ctx context.Context, cluster joiner.ID) error {
	store, keys := h.API.Store(cluster), h.Settings.CAs.OrderKeys()
	const tries = 3 // the other hosts sign it, too
	for range tries {
		key, err := store.Get(ctx, joiner.SizeKey)
		if err != nil {
			return err
		}
		found := rollout.OpenSize(keys, cluster, key.Value)
		if !found.SizeLacksSignature {
			return nil
		}
		key.Value, key.Lease = rollout.SealSize(keys, cluster, found.Size), 0
		if revision, err := store.PutIf(ctx, key); err != nil || revision != 0 {
			return err
		}
	}
	return fmt.Errorf("sign the size: another host keeps changing the key %s", joiner.SizeKey)
}

// warnOfSize says once that a host which may join goes by its own file. status has a line for that.
func (h *Host) warnOfSize(o joiner.Observation) {
	for _, c := range o.Clusters {
		if warning := c.SizeWarning(); h.resumes && warning != "" && warning != h.lastWarning[joiner.SizeKey] {
			h.Reporter.Log.Warn(warning)
			h.lastWarning[joiner.SizeKey] = warning
		}
	}
}

// FileSizes returns the value of joiner.Status.FileSizes. It asks nobody unless the cluster has a size.
func (h *Host) FileSizes(ctx context.Context, c joiner.Cluster) map[joiner.ID]int {
	if c.Size == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	notes, _ := hostinfo.ReadAll(ctx, h.API.Store(c.ID)) // without them, no host is named
	sizes := map[joiner.ID]int{}
	for member, note := range notes {
		sizes[member] = note.Size
	}
	return sizes
}
