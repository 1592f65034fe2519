package resize

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestResize(t *testing.T) {
	keys, cluster := signed.Keys{"0a0a0a0a": []byte("key")}, joiner.Cluster{ID: 9}
	operation := func(in joiner.ID, lease int64) etcdapi.Key {
		signer := signed.Keys{"0b0b0b0b": []byte("another key")}
		return etcdapi.Key{Name: rollout.CurrentKey, Value: rollout.Order{Cluster: in}.Sign(signer), Lease: lease}
	}

	for name, c := range map[string]struct {
		current    etcdapi.Key
		size       int
		dryRun     bool
		want, code int
	}{
		"a new size":                         {size: 5, want: 5},
		"no size":                            {size: 0, want: 0},
		"a dry run":                          {size: 5, dryRun: true, want: 3},
		"an operation runs":                  {current: operation(9, 1), size: 5, want: 3, code: 75},
		"an operation has ended":             {current: operation(9, 0), size: 5, want: 5},
		"an operation from before a restore": {current: operation(8, 1), size: 5, want: 5},
	} {
		store := &hosttest.Store{}
		_ = store.Put(t.Context(), etcdapi.Key{Name: joiner.SizeKey, Value: rollout.SignSize(keys, cluster.ID, 3)})
		_ = store.Put(t.Context(), c.current)
		err := Run(t.Context(), store, keys, cluster, c.size, c.dryRun)
		key, _ := store.Get(t.Context(), joiner.SizeKey)
		size := rollout.VerifySize(keys, cluster.ID, key.Value).Size
		if exists := key.Revision != 0; size != c.want || exists != (c.want != 0) || int(exit.Code(err)) != c.code {
			t.Errorf("%s: the size is %d (%q), want %d: %v", name, size, key.Value, c.want, err)
		}
	}
}
