package secrets

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/joiner"
)

// UnsignedSuccession finds the successor record of a restored cluster: the signed statement that it replaces the
// cluster of a discovery token. That record is part of a recovery marker, which is a key that the restore has written.
// If it lacks the signature of one of this host's secrets, UnsignedSuccession returns the key with a value that is
// signed with all of them. Otherwise, and if the host has only one secret, it returns a key without a name.
func (sm Manager) UnsignedSuccession(ctx context.Context, cluster joiner.ID) (etcdapi.Key, error) {
	keys := joiner.SuccessionKeys(sm.Settings.CAs.SuccessionKeys())
	if len(keys) < 2 {
		return etcdapi.Key{}, nil
	}

	marks, err := sm.Store(cluster).List(ctx, joiner.RestoredKeys)
	for _, key := range marks {
		if mark := joiner.ParseRecoveryMarker(key.Value); keys.LacksSignature(mark.Succession, cluster) {
			mark.Succession = keys.Sign(mark.Succession)
			key.Value = []byte(mark.Value())
			return key, nil
		}
	}

	return etcdapi.Key{}, err
}

// ResignSuccession signs the successor record of a restored cluster again with all of this host's secrets, so that new
// hosts can still join when one of the secrets is dropped. It writes nothing in a cluster that has no such record.
func (sm Manager) ResignSuccession(ctx context.Context, cluster joiner.ID) error {
	const tries = 3 // the other hosts sign it, too
	for range tries {
		key, err := sm.UnsignedSuccession(ctx, cluster)
		if err != nil || key.Name == "" {
			return err
		}
		if revision, err := sm.Store(cluster).PutIf(ctx, key); err != nil || revision != 0 {
			return err
		}
	}
	return fmt.Errorf("sign the record of the restore: another host keeps changing a key below %s", joiner.RestoredKeys)
}

// ResignSize signs the cluster's size again with all of this host's secrets, so that the size stays valid when a
// rotation drops one of them. It writes nothing if there is no size, if the size is invalid, or if it already has all
// the signatures.
func (sm Manager) ResignSize(ctx context.Context, cluster joiner.ID) error {
	store := sm.Store(cluster)
	keys := sm.Settings.SigningKeys()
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
		key.Value = rollout.SignSize(keys, cluster, found.Size)
		key.Lease = 0
		// PutIf returns the revision 0 if another host has changed the key since it was read.
		if revision, err := store.PutIf(ctx, key); err != nil || revision != 0 {
			return err
		}
	}

	return fmt.Errorf("sign the size: another host keeps changing the key %s", joiner.SizeKey)
}
