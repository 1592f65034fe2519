package revbump

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strconv"

	"go.etcd.io/bbolt"
)

// Database is a write transaction on etcd's bbolt database.
type Database struct {
	keys, meta, alarms *bbolt.Bucket
}

// Change opens the database in a file, calls change in a write transaction, and closes the file. An empty file
// becomes a new database. bbolt trusts the pages that it reads, so the caller must verify them first.
func Change(f *os.File, change func(Database) error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the database is damaged: %v", cause)
		}
	}()

	opened := func(string, int, os.FileMode) (*os.File, error) { return f, nil }
	db, err := bbolt.Open(f.Name(), 0, &bbolt.Options{OpenFile: opened, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType}) // as etcd does
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()

	return db.Update(func(tx *bbolt.Tx) error {
		keys, err1 := tx.CreateBucketIfNotExists([]byte("key"))
		meta, err2 := tx.CreateBucketIfNotExists([]byte("meta"))
		alarms, err3 := tx.CreateBucketIfNotExists([]byte("alarm"))
		if err := errors.Join(err1, err2, err3); err != nil {
			return err
		}
		return change(Database{keys, meta, alarms})
	})
}

// State returns the active alarms and the latest value of a key, even if the key has since been deleted.
func (d Database) State(key string) *State {
	s := &State{Key: key}
	alarms := d.alarms.Cursor()
	for a, _ := alarms.First(); a != nil; a, _ = alarms.Next() {
		s.applyAlarm(alarmRaise, Alarm{get(a, 1).value, get(a, 2).value})
	}

	named := bytesField(1, []byte(key)) // an mvccpb.KeyValue begins with its key
	keys := d.keys.Cursor()
	for revision, kv := keys.Last(); revision != nil && s.Values == nil; revision, kv = keys.Prev() {
		if bytes.HasPrefix(kv, named) && len(revision) == revisionSize {
			s.Values = append(s.Values, bytes.Clone(get(kv, 5).bytes))
		}
	}

	return s
}

// revisionSize is the size of an encoded revision in the database. The revision of a deletion has one more byte.
const revisionSize = 8 + 1 + 8

// Revision returns the revision that etcd would have after loading the database. That is the last revision in the
// database, or the revision of the last compaction if that is higher (mvcc/kvstore.go, restore).
func (d Database) Revision() uint64 {
	last, _ := d.keys.Cursor().Last()
	revision := uint64(1) // the revision of an empty database
	for _, b := range [][]byte{last, d.meta.Get([]byte("finishedCompactRev")), d.meta.Get([]byte("scheduledCompactRev"))} {
		if len(b) >= 8 {
			revision = max(revision, binary.BigEndian.Uint64(b))
		}
	}
	return revision
}

// SetRevision raises the revision in the same way as etcdutl: it writes the empty key, which no client can use.
func (d Database) SetRevision(revision int64) error {
	key := make([]byte, revisionSize)
	binary.BigEndian.PutUint64(key, uint64(revision))
	key[8] = '_'
	return d.keys.Put(key, []byte{})
}

// SetApplied records the index and term of the last log entry that has been applied to the database.
func (d Database) SetApplied(index, term uint64) error {
	err := d.meta.Put([]byte("consistent_index"), binary.BigEndian.AppendUint64(nil, index))
	if err != nil || d.meta.Get([]byte("term")) == nil { // do not add the key: its presence distinguishes data of etcd 3.5 from 3.4
		return err
	}
	return d.meta.Put([]byte("term"), binary.BigEndian.AppendUint64(nil, term))
}

// Reinstate undoes the removal of a member (storage/schema/membership.go).
func (d Database) Reinstate(id uint64, peerURLs []string) error {
	value, err := json.Marshal(struct {
		ID       uint64   `json:"id"`
		PeerURLs []string `json:"peerURLs"`
	}{id, peerURLs})
	if err != nil {
		return err
	}

	tx := d.meta.Tx()
	key := []byte(strconv.FormatUint(id, 16))
	members, err1 := tx.CreateBucketIfNotExists([]byte("members"))
	removed, err2 := tx.CreateBucketIfNotExists([]byte("members_removed"))
	if err := errors.Join(err1, err2); err != nil {
		return err
	}

	return errors.Join(removed.Delete(key), members.Put(key, value))
}
