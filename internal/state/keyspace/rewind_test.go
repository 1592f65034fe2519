package keyspace

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func databaseUpTo(t *testing.T, last uint64) *os.File {
	file := filepath.Join(t.TempDir(), "db")
	db := must(bbolt.Open(file, 0o600, &bbolt.Options{NoSync: true}))
	tx := must(db.Begin(true))
	keys := must(tx.CreateBucket([]byte("key")))
	for revision := uint64(2); revision <= last; revision++ {
		row := must(proto.Marshal(&mvccpb.KeyValue{Key: fmt.Append(nil, revision)}))
		must(0, keys.Put(append(binary.BigEndian.AppendUint64(nil, revision), make([]byte, 9)...), row))
	}
	must(0, errors.Join(tx.Commit(), db.Close()))
	f := must(os.OpenFile(file, os.O_RDWR, 0))
	t.Cleanup(func() { f.Close() })
	return f
}

func TestRewindInSeveralTransactions(t *testing.T) {
	const last = 2*rowsPerTransaction + 500
	f := databaseUpTo(t, last)
	for _, revision := range []int64{last - rowsPerTransaction, 2, 1} {
		size := must(Rewind(f, revision))
		left := must(Read(f, size, func([]byte) bool { return true }))
		if err := must(bolt.Open(f, size)).CheckAll(size); err != nil || int64(len(left)) != revision-1 {
			t.Errorf("revision %d has %d keys: %v", revision, len(left), err)
		}
	}
}

func TestEachChangeFrom(t *testing.T) {
	const last = 400
	f := databaseUpTo(t, last)
	for from := int64(2); from <= last+1; from++ {
		next := from
		must(0, EachChange(f, must(f.Stat()).Size(), from, 0, func(c Change) error {
			if c.Revision != next {
				t.Fatalf("from %d: got revision %d, want %d", from, c.Revision, next)
			}
			next++
			return nil
		}))
		if next != last+1 {
			t.Fatalf("from %d: stopped before %d", from, next)
		}
	}
}
