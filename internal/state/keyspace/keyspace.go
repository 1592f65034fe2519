// Package keyspace reads keys from a database file of etcd, such as a snapshot, and rewinds a copy of one. The file may
// be forged. A caller that reads the file of a running etcd must check that etcd has not committed meanwhile, as
// backup.BetweenCommits does.
//
// A bucket is here one of bbolt's tables, and a row is a key in it with its value. etcd's bucket "key" has one row for
// each put or deletion, ordered by revision.
package keyspace

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
)

// Read returns the current version of each key that match accepts. It reads all revisions, because the database has no
// index of the keys.
func Read(db io.ReaderAt, size int64, match func(key []byte) bool) (map[string]*mvccpb.KeyValue, error) {
	found := map[string]*mvccpb.KeyValue{}
	err := EachMatch(db, size, 0, match, func(key []byte, kv *mvccpb.KeyValue) error {
		if found[string(key)] = kv; kv == nil {
			delete(found, string(key))
		}
		return nil
	})
	return found, err
}

// EachMatch calls set for each change of a key that match accepts, with nil for a deletion. It stops after a revision,
// unless that is 0.
func EachMatch(db io.ReaderAt, size, revision int64, match func(key []byte) bool, set func(key []byte, kv *mvccpb.KeyValue) error) error {
	if revision != 0 {
		if err := CheckRevision(db, size, revision); err != nil {
			return fmt.Errorf("the snapshot %w", err)
		}
	}

	return EachChange(db, size, 0, revision, func(c Change) error {
		switch {
		case !match(c.Key):
			return nil
		case c.Deleted:
			return set(c.Key, nil)
		}
		kv, err := c.Decode()
		if err != nil {
			return err
		}
		return set(c.Key, kv)
	})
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

// compactionKeys are in etcd's bucket "meta".
var compactionKeys = []string{"scheduledCompactRev", "finishedCompactRev"}

// CompactionMarks returns the rows of etcd's bucket "meta" after a compaction.
func CompactionMarks(revision int64) map[string][]byte {
	position := binary.BigEndian.AppendUint64(append(binary.BigEndian.AppendUint64(nil, uint64(revision)), '_'), 0)
	return map[string][]byte{compactionKeys[0]: position, compactionKeys[1]: position}
}

// Oldest returns the lowest revision that compaction has left in a database, or 0 if that cannot be read. A compaction counts
// from when it is scheduled, because it deletes in batches.
func Oldest(db io.ReaderAt, size int64) int64 {
	file, err := bolt.Open(db, size)
	if err != nil {
		return 0
	}

	oldest := int64(1)
	for _, key := range compactionKeys {
		value, err := file.Get("meta", key)
		if err != nil {
			return 0
		}
		oldest = max(oldest, decodeRevision(value))
	}

	return oldest
}

// AuthRevision returns the revision of the users and roles in a database, or 0 if that cannot be read.
func AuthRevision(db io.ReaderAt, size int64) uint64 {
	file, err := bolt.Open(db, size)
	if err != nil {
		return 0
	}
	value, _ := file.Get("auth", "authRevision")
	return uint64(decodeRevision(value))
}

// HasAuth reports whether auth is enabled in a database that has been checked.
func HasAuth(db io.ReaderAt, size int64) bool {
	file, err := bolt.Open(db, size)
	if err != nil {
		return false
	}
	value, _ := file.Get("auth", "authEnabled")
	return bytes.Equal(value, []byte{1})
}

// Versions returns the version that the members have agreed on, and that of the storage, as a text for comparisons.
func Versions(db io.ReaderAt, size int64) (string, error) {
	file, err := bolt.Open(db, size)
	if err != nil {
		return "", err
	}
	cluster, clusterErr := file.Get("cluster", "clusterVersion")
	storage, err := file.Get("meta", "storageVersion")
	return string(cluster) + " " + string(storage), errors.Join(clusterErr, err)
}
