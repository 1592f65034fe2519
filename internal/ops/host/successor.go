package host

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// UnsignedSuccession returns the mark that makes a restored cluster a successor, signed with all secrets
// of this host, if the stored one lacks a signature. Otherwise the key has no name.
func (h *Host) UnsignedSuccession(ctx context.Context, cluster joiner.ID) (etcdapi.Key, error) {
	keys := joiner.SuccessionKeys(h.Settings.CAs.SuccessionKeys())
	if len(keys) < 2 {
		return etcdapi.Key{}, nil
	}
	marks, err := h.API.Store(cluster).List(ctx, joiner.RestoredKeys)
	for _, key := range marks {
		if mark := joiner.ParseRecovered(key.Value); keys.LacksSignature(mark.Succession, cluster) {
			mark.Succession = keys.Sign(mark.Succession)
			key.Value = []byte(mark.Value())
			return key, nil
		}
	}
	return etcdapi.Key{}, err
}

// ResignSuccession signs the record of a successor with all secrets of this host, so that new hosts
// still join once one of them is dropped. It writes nothing in any other cluster.
func (h *Host) ResignSuccession(ctx context.Context, cluster joiner.ID) error {
	const tries = 3 // the other hosts sign it, too
	for range tries {
		key, err := h.UnsignedSuccession(ctx, cluster)
		if err != nil || key.Name == "" {
			return err
		}
		if revision, err := h.API.Store(cluster).PutIf(ctx, key); err != nil || revision != 0 {
			return err
		}
	}
	return fmt.Errorf("sign the record of the restore: another host keeps changing a key below %s", joiner.RestoredKeys)
}
