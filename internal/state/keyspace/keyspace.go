// Package keyspace reads keys from a database of etcd that no etcd is using, such as a snapshot. The file may be forged.
package keyspace

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/sttts/elastic-etcd/datadir/bolt"
)

// tombstoneSize is the size of the revision of a deletion, which has one byte more than that of a put (mvcc/revision.go).
const tombstoneSize = 8 + 1 + 8 + 1

// Read returns the current version of each key that match accepts. It reads all revisions, because the database has no
// index of the keys.
func Read(db io.ReaderAt, size int64, match func(key []byte) bool) (map[string]*mvccpb.KeyValue, error) {
	file, err := bolt.Open(db, size)
	if err != nil {
		return nil, err
	}
	found := map[string]*mvccpb.KeyValue{}
	err = file.Scan("key", func(revision, row []byte) error {
		key := keyOf(row)
		switch {
		case len(key) == 0 || !match(key): // etcdutl raises the revision with an empty row
			return nil
		case len(revision) == tombstoneSize:
			delete(found, string(key))
			return nil
		}
		kv := &mvccpb.KeyValue{}
		if err := proto.Unmarshal(row, kv); err != nil {
			return fmt.Errorf("key %q: %w", key, err)
		}
		found[string(key)] = kv
		return nil
	})
	return found, err
}

// keyOf returns the first field of an encoded mvccpb.KeyValue, without copying the value.
func keyOf(row []byte) []byte {
	field, _, n := protowire.ConsumeTag(row)
	if n < 0 || field != 1 {
		return nil
	}
	key, _ := protowire.ConsumeBytes(row[n:])
	return key
}

// Alarms returns the alarms in a database that has been checked.
func Alarms(db io.ReaderAt, size int64) (all []*etcdserverpb.AlarmMember) {
	file, err := bolt.Open(db, size)
	if err != nil {
		return nil
	}
	_ = file.Each("alarm", func(key, _ []byte) error { // the pages have been read before
		alarm := &etcdserverpb.AlarmMember{}
		all = append(all, alarm)
		return proto.Unmarshal(key, alarm)
	})
	return all
}

// IsMarkedCorrupt reports whether a database that has been checked has the alarm CORRUPT for a member.
func IsMarkedCorrupt(db io.ReaderAt, size int64, member uint64) bool {
	return slices.ContainsFunc(Alarms(db, size), func(a *etcdserverpb.AlarmMember) bool {
		return a.MemberID == member && a.Alarm == etcdserverpb.AlarmType_CORRUPT
	})
}

// Oldest returns the lowest revision that compaction has left in a database, or 0 if that cannot be read. A compaction counts
// from when it is scheduled, because it deletes in batches.
func Oldest(db io.ReaderAt, size int64) int64 {
	file, err := bolt.Open(db, size)
	if err != nil {
		return 0
	}
	oldest := int64(1)
	for _, key := range []string{"scheduledCompactRev", "finishedCompactRev"} {
		value, err := file.Get("meta", key)
		if err != nil {
			return 0
		}
		if len(value) >= 8 {
			oldest = max(oldest, int64(binary.BigEndian.Uint64(value)))
		}
	}
	return oldest
}
