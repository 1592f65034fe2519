package restorekeys

import (
	"context"
	"hash/maphash"
	"maps"
	"runtime/debug"
	"slices"

	"github.com/sttts/elastic-etcd/internal/etcd/kubernetes"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// A database may have a gigabyte, of which a few keys differ. So only those are kept in memory.

// scan calls do with the former keys in some spans. A later call for a key replaces an earlier one, and kv is nil if the
// key was deleted.
type scan func(spans keyhistory.Spans, do func(key string, kv *mvccpb.KeyValue)) error

// collect returns the former keys that keep accepts.
func (each scan) collect(spans keyhistory.Spans, keep func(string, *mvccpb.KeyValue) bool) (keys, error) {
	found := keys{}
	err := each(spans, func(key string, kv *mvccpb.KeyValue) {
		delete(found, key)
		if kv != nil && keep(key, kv) {
			found[key] = kv
		}
	})
	return found, err
}

// difference has both versions of the keys that may differ, and of those by which Patroni is recognized.
type difference struct {
	keys, now keys
	revision  int64 // of now

	spans      keyhistory.Spans // which contain all selected keys
	isSelected func(key string) bool
	hadAny     bool // a selected key existed then
	verdicts   map[string]kubernetes.Verdict
}

// differ reads the former keys and the current ones.
type differ func(context.Context, scan) (difference, error)

// digest identifies a key or a value. The seeds are random, so no client can cause a collision.
type digest [2]uint64

var seeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func digestOf(b []byte) digest { return digest{maphash.Bytes(seeds[0], b), maphash.Bytes(seeds[1], b)} }

// differInSelection is the differ for --keys. It scans the former keys twice: for their digests, and for the values that
// turn out to differ.
func (r *Restore) differInSelection(ctx context.Context, former scan) (difference, error) {
	defer debug.SetGCPercent(debug.SetGCPercent(15)) // collections are cheap, because the digests have no pointers

	d := difference{spans: r.Keys, isSelected: r.Keys.Contain}
	spans := r.Keys.WithEvidence()

	values := map[digest]digest{}
	err := former(spans, func(key string, kv *mvccpb.KeyValue) {
		if kv == nil {
			delete(values, digestOf([]byte(key)))
		} else {
			values[digestOf(kv.Key)] = digestOf(kv.Value)
		}
	})
	if err != nil {
		return d, err
	}

	isNeeded := func(kv *mvccpb.KeyValue) bool {
		return patroni.MayOwn(kv.Key) || slices.Contains(r.Keys, keyhistory.Span{Key: string(kv.Key)})
	}
	d.now, d.revision, err = r.readKeys(ctx, 0, spans, func(kv *mvccpb.KeyValue) bool {
		id := digestOf(kv.Key)
		isSame := values[id] == digestOf(kv.Value) || values[id] == matched // spans may overlap
		if isSame && !isNeeded(kv) {
			values[id] = matched
			d.hadAny = d.hadAny || r.Keys.Contain(string(kv.Key))
		}
		return values[id] != matched
	})
	if err != nil {
		return d, err
	}

	d.keys, err = former.collect(spans, func(_ string, kv *mvccpb.KeyValue) bool {
		value, existed := values[digestOf(kv.Key)]
		return existed && value != matched
	})
	d.hadAny = d.hadAny || slices.ContainsFunc(slices.Collect(maps.Keys(d.keys)), r.Keys.Contain)
	return d, err
}

// matched replaces the digest of a value that is the same now.
var matched = digest{1, 1}

// differInWritten returns the differ for --undo.
func (r *Restore) differInWritten(spans keyhistory.Spans, written map[string]entry) differ {
	isSelected := func(key string) bool { return written[key].Key != nil }
	isNeeded := func(kv *mvccpb.KeyValue) bool { return isSelected(string(kv.Key)) || patroni.MayOwn(kv.Key) }

	return func(ctx context.Context, former scan) (d difference, err error) {
		d = difference{spans: spans, isSelected: isSelected}
		d.keys, err = former.collect(spans.WithEvidence(), func(_ string, kv *mvccpb.KeyValue) bool { return isNeeded(kv) })
		if err == nil {
			d.now, d.revision, err = r.readKeys(ctx, 0, spans.WithEvidence(), isNeeded)
		}
		return d, err
	}
}

// readKeys returns the keys that keep accepts, at a revision or, if that is 0, at the current one.
func (r *Restore) readKeys(ctx context.Context, revision int64, spans keyhistory.Spans, keep func(*mvccpb.KeyValue) bool) (keys, int64, error) {
	var size int64
	for _, m := range r.Etcd.Cluster.Members {
		size = max(size, m.Details.DBInUse)
	}
	defer r.showReading(size)()

	found := keys{}
	revision, err := r.Etcd.Each(ctx, revision, spans, func(kv *mvccpb.KeyValue) {
		if keep(kv) {
			found[string(kv.Key)] = kv
		}
	})
	if err != nil {
		return nil, 0, errReading(err)
	}
	return found, revision, nil
}
