// Package mvccdb runs etcd's own storage inside a test, without raft and without a network. Its file is that of a real
// member.
package mvccdb

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/etcdserver/txn"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"
)

// DB is the database of a member.
type DB struct {
	DataDir string

	t       testing.TB
	backend backend.Backend
	kv      mvcc.KV
}

// New returns a database without keys.
func New(t testing.TB) *DB {
	db := FromSnapshot(t, nil)
	db.change(func(tx backend.BatchTx) {
		for _, bucket := range []backend.Bucket{schema.Members, schema.Lease, schema.Alarm} {
			tx.UnsafeCreateBucket(bucket)
		}
	})
	db.AddMember(1)
	return db
}

const sector = 512

// FromSnapshot opens a copy of a snapshot, with or without its hash, as etcd does after a restore.
func FromSnapshot(t testing.TB, snapshot []byte) *DB {
	db := &DB{DataDir: t.TempDir(), t: t}
	file := filepath.Join(db.DataDir, "member", "snap", "db")
	db.must(os.MkdirAll(filepath.Dir(file), 0o700))
	db.must(os.WriteFile(file, snapshot[:len(snapshot)/sector*sector], 0o600))

	config := backend.DefaultBackendConfig(zap.NewNop())
	config.Path, config.MmapSize, config.UnsafeNoFsync = file, 64<<20, true
	db.backend = backend.New(config)
	db.kv = mvcc.NewStore(zap.NewNop(), db.backend, &lease.FakeLessor{}, mvcc.StoreConfig{})
	t.Cleanup(db.Close)
	return db
}

// Close frees the database before the end of the test.
func (db *DB) Close() {
	if db.kv != nil {
		db.must(errors.Join(db.kv.Close(), db.backend.Close(), os.RemoveAll(db.DataDir)))
		db.kv, db.backend = nil, nil
	}
}

func (db *DB) must(err error) {
	db.t.Helper()
	if err != nil {
		db.t.Fatal(err)
	}
}

func (db *DB) change(do func(backend.BatchTx)) {
	tx := db.backend.BatchTx()
	tx.LockOutsideApply()
	do(tx)
	tx.Unlock()
	db.backend.ForceCommit()
}

// Revision returns the current revision, after writing it to the file.
func (db *DB) Revision() int64 {
	db.backend.ForceCommit()
	return db.kv.Rev()
}

// Put writes a key, and returns its revision.
func (db *DB) Put(key, value string) int64 {
	return db.kv.Put([]byte(key), []byte(value), lease.NoLease)
}

// Delete deletes a key.
func (db *DB) Delete(key string) { db.kv.DeleteRange([]byte(key), nil) }

// PutMany writes so many empty keys below a prefix in one revision.
func (db *DB) PutMany(prefix string, count int) {
	tx := db.kv.Write(traceutil.TODO())
	defer tx.End()
	for i := range count {
		tx.Put(fmt.Append(nil, prefix, i), nil, lease.NoLease)
	}
}

// DeletePrefix deletes keys in one revision.
func (db *DB) DeletePrefix(prefix string) { db.kv.DeleteRange([]byte(prefix), []byte(prefix+"\xff")) }

// AddMember adds the row of a member.
func (db *DB) AddMember(id int) {
	row := fmt.Appendf(nil, `{"id":%d,"name":"n%[1]d","peerURLs":["http://127.0.0.%[1]d:2380"]}`, id)
	db.change(func(tx backend.BatchTx) { tx.UnsafePut(schema.Members, fmt.Appendf(nil, "%x", id), row) })
}

// Range responds as etcd's server does.
func (db *DB) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	res, _, err := txn.Range(ctx, zap.NewNop(), db.kv, r, true)
	switch {
	case errors.Is(err, mvcc.ErrCompacted):
		return nil, rpctypes.ErrGRPCCompacted
	case errors.Is(err, mvcc.ErrFutureRev):
		return nil, rpctypes.ErrGRPCFutureRev
	}
	return res, err
}

// Grant writes the row of a lease. remaining is zero unless etcd has made a lease checkpoint.
func (db *DB) Grant(id, ttl, remaining int64) {
	db.change(func(tx backend.BatchTx) {
		schema.MustUnsafePutLease(tx, &leasepb.Lease{ID: id, TTL: ttl, RemainingTTL: remaining})
	})
}

// PutWithLease grants a lease, and writes a key with it.
func (db *DB) PutWithLease(key string, id, ttl int64) {
	db.Grant(id, ttl, 0)
	db.kv.Put([]byte(key), nil, lease.LeaseID(id))
}

// ForgetLease deletes the row of a lease, as its end does.
func (db *DB) ForgetLease(id int64) {
	db.change(func(tx backend.BatchTx) { schema.UnsafeDeleteLease(tx, &leasepb.Lease{ID: id}) })
}

// TTLs returns the TTL that each lease gets when etcd starts.
func (db *DB) TTLs() map[int64]int64 {
	ttls := map[int64]int64{}
	db.change(func(tx backend.BatchTx) {
		for _, l := range schema.MustUnsafeGetAllLeases(tx) {
			ttls[l.ID] = cmp.Or(l.RemainingTTL, l.TTL)
		}
	})
	return ttls
}

// WriteAtRandom adds a revision with puts, deleted ranges, or both. The keys are few, so that they are often replaced.
func (db *DB) WriteAtRandom(random *rand.Rand) {
	tx := db.kv.Write(traceutil.TODO())
	defer tx.End()
	for group := random.IntN(4); len(tx.Changes()) == 0 || random.IntN(3) == 0; group++ {
		prefix := fmt.Sprintf("/%d/", group) // a transaction changes each key once
		if random.IntN(4) == 0 {
			tx.DeleteRange([]byte(prefix), []byte(prefix+"5"))
			continue
		}
		tx.Put(fmt.Append(nil, prefix, random.IntN(8)), fmt.Append(nil, random.Uint64()), lease.NoLease)
	}
}

// Compact returns when the compaction is finished.
func (db *DB) Compact(revision int64) {
	done, err := db.kv.Compact(traceutil.TODO(), revision)
	db.must(err)
	<-done
	db.backend.ForceCommit()
}

// Hash returns etcd's HashKV, which covers all revisions since the last compaction, with that revision and the current
// one.
func (db *DB) Hash() mvcc.KeyValueHash {
	hash, _, err := db.kv.HashStorage().HashByRev(0)
	db.must(err)
	return hash
}

// Keys describes all current keys, with their metadata.
func (db *DB) Keys() string { return db.KeysAt(0) }

// KeysAt is like Keys, for an earlier revision.
func (db *DB) KeysAt(revision int64) string {
	found, err := db.kv.Range(db.t.Context(), []byte{0}, []byte{0xff}, mvcc.RangeOptions{Rev: revision})
	db.must(err)
	var text bytes.Buffer
	for _, kv := range found.KVs {
		fmt.Fprintf(&text, "%s=%.4x,%d,%d,%d,%d ", kv.Key, sha256.Sum256(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease)
	}
	return text.String()
}

// Snapshot returns what etcd would send.
func (db *DB) Snapshot() []byte {
	snapshot := db.backend.Snapshot()
	defer snapshot.Close()
	var b bytes.Buffer
	_, err := snapshot.WriteTo(&b)
	db.must(err)
	hash := sha256.Sum256(b.Bytes())
	return append(b.Bytes(), hash[:]...)
}
