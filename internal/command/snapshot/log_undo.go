package snapshot

import (
	"path"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
)

// undoable says which deletions restore --keys would undo. It follows the puts, because a deletion has no lease and no value.
type undoable struct {
	skipped map[string]bool // the existing keys that restore would skip
	patroni patroni.Data
	owns    map[string]bool // by directory, because patroni.Owns reads all of it
}

func (u *undoable) observe(kv *mvccpb.KeyValue) {
	key := string(kv.GetKey())
	delete(u.skipped, key)
	if keyhistory.ReasonToSkip(key, false, kv, nil) != "" {
		u.skipped[key] = true
	}
	u.observePatroni(kv)
}

func (u *undoable) observePatroni(kv *mvccpb.KeyValue) {
	u.patroni.Observe(kv.GetKey(), kv.GetValue(), false)
	clear(u.owns)
}

// remove records a deletion.
func (u *undoable) remove(key string) (canUndo bool) {
	defer delete(u.skipped, key)
	if u.skipped[key] || !patroni.MayOwn([]byte(key)) || patroni.IsConfig(key) {
		return !u.skipped[key]
	}
	dir := path.Dir(key)
	if _, isKnown := u.owns[dir]; !isKnown {
		u.owns[dir] = u.patroni.Owns(key)
	}
	return !u.owns[dir]
}
