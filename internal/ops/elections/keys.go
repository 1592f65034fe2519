package elections

import (
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Keys are the keys of a database that are named like those of Patroni.
//
// It is a stored format.
type Keys struct {
	Existed  []string          `json:"existed"` // includes those that were deleted since the last compaction
	Current  map[string][]byte `json:"current"`
	Revision int64             `json:"revision"` // of the last change of a current key
}

// ReadKeys reads a database of etcd.
func ReadKeys(db io.ReaderAt, size int64) (Keys, error) {
	existed := map[string]bool{}
	current, err := keyspace.Read(db, size, func(key []byte) bool {
		mayOwn := patroni.MayOwn(key)
		if mayOwn {
			existed[string(key)] = true
		}
		return mayOwn
	})

	keys := Keys{Existed: slices.Sorted(maps.Keys(existed)), Current: map[string][]byte{}}
	for name, kv := range current {
		keys.Current[name] = kv.Value
		keys.Revision = max(keys.Revision, kv.ModRevision)
	}
	return keys, err
}

// Nodes returns the keys with which nodes have registered. It ignores those of other applications.
func (k Keys) Nodes() (nodes []string) {
	data := &patroni.Data{}
	k.addTo(data)
	for _, hold := range patroni.Holds(data) {
		nodes = append(nodes, filter.Keep(k.Existed, func(key string) bool { return strings.HasPrefix(key, hold.Dir+"/members/") })...)
	}
	return nodes
}

func (k Keys) addTo(data *patroni.Data) {
	for _, name := range k.Existed {
		data.Observe([]byte(name), nil, true)
	}
	for name, value := range k.Current {
		data.Observe([]byte(name), value, false)
	}
	data.Revision = max(data.Revision, k.Revision)
}
