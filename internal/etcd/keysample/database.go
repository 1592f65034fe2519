package keysample

import (
	"errors"
	"io"
	"os"
	"slices"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
)

// database is etcd's file. It is ordered by revision, and has no index of the keys.
type database struct {
	file io.ReaderAt
	size int64
}

const (
	// maxRows limits a search for keys to compare to a few milliseconds.
	maxRows = 10_000
	// oldestKeys is how many of the first keys of a database are compared. Two bootstraps differ in those.
	oldestKeys = 3
)

var errEnough = errors.New("the scan has read enough rows")

// head returns the revision and the newest put.
func (db database) head() (disk divergence.Disk, err error) {
	if disk.Revision, err = keyspace.Last(db.file, db.size); err != nil {
		return disk, err
	}

	// Rows can only be read forwards, so begin ever further back.
	for shift := 0; shift < 63; shift += 4 {
		from := max(disk.Revision+1-1<<shift, 0)
		disk.Newest, err = db.newestPut(from)
		if err != nil || disk.Newest.Name != "" || from == 0 {
			break
		}
	}

	if errors.Is(err, errEnough) {
		return disk, nil
	}
	return disk, err
}

// newestPut returns the last put since a revision whose key still exists, or zero.
func (db database) newestPut(from int64) (newest divergence.Key, err error) {
	rows := 0
	lastPut := map[string]int64{}
	err = keyspace.EachChange(db.file, db.size, from, 0, func(c keyspace.Change) error {
		rows++
		switch {
		case rows > maxRows:
			return errEnough
		case c.Deleted:
			delete(lastPut, string(c.Key))
		default:
			lastPut[string(c.Key)] = c.Revision
		}
		return nil
	})
	if err != nil || len(lastPut) == 0 {
		return newest, err
	}

	for name, revision := range lastPut {
		if revision > newest.Modified {
			newest = divergence.Key{Name: name, Modified: revision}
		}
	}
	return db.putAt(newest.Name, newest.Modified)
}

// putAt returns what a revision has written to a key, or zero.
func (db database) putAt(name string, revision int64) (key divergence.Key, err error) {
	err = keyspace.EachChange(db.file, db.size, revision, revision, func(c keyspace.Change) error {
		if c.Deleted || string(c.Key) != name {
			return nil
		}

		kv, err := c.Decode()
		if err == nil {
			key = keyOf(kv)
		}
		return err
	})
	return key, err
}

// namesToCompare returns the keys in which another history most likely differs.
func (db database) namesToCompare(disk divergence.Disk) []string {
	var names []string
	rows := 0
	_ = keyspace.EachChange(db.file, db.size, 0, 0, func(c keyspace.Change) error { // fewer names do no harm
		rows++
		if !slices.Contains(names, string(c.Key)) {
			names = append(names, string(c.Key))
		}
		if len(names) == oldestKeys || rows == 10*oldestKeys {
			return errEnough
		}
		return nil
	})

	// This key identifies the history since the last bootstrap, restore or recovery.
	names = append(names, snapcatalog.TimelineKey)
	if disk.Newest.Name != "" {
		names = append(names, disk.Newest.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// namesIn is namesToCompare for a data directory, which may be "". If etcd reuses a page during the read, a name may be
// wrong. That does no harm, because all members lack such a key.
func namesIn(dataDir string) []string {
	names := []string{snapcatalog.TimelineKey}
	if dataDir == "" {
		return names
	}

	_, _ = datadir.WithDatabase(dataDir, func(file *os.File, size int64) error { // this user may not be root
		db := database{file, size}
		disk, err := db.head()
		names = db.namesToCompare(disk)
		return err
	})
	return names
}

// lookUp returns the disk's versions of the keys in the samples, for divergence.Disk.Keys. The database has no index,
// so it first tries the revision at which a member says that each key was modified. After an ordinary restart, that
// finds the same key every time. Otherwise it has to read all rows.
func (db database) lookUp(disk divergence.Disk, samples []divergence.Sample) (map[string]divergence.Key, error) {
	wanted := map[string]bool{}
	keys := map[string]divergence.Key{}
	hasFoundAll := true
	for _, theirs := range keysCreatedBy(disk.Revision, samples) {
		wanted[theirs.Name] = true
		if hasFoundAll && keys[theirs.Name] != theirs {
			keys[theirs.Name], _ = db.putAt(theirs.Name, theirs.Modified) // the full read meets the same error
			hasFoundAll = keys[theirs.Name] == theirs
		}
	}

	if !hasFoundAll {
		found, err := keyspace.Read(db.file, db.size, func(name []byte) bool { return wanted[string(name)] })
		if err != nil {
			return nil, err
		}

		clear(keys)
		for name, kv := range found {
			keys[name] = keyOf(kv)
		}
	}

	if disk.Newest.Name != "" {
		keys[disk.Newest.Name] = disk.Newest
	}
	return keys, nil
}

func keysCreatedBy(revision int64, samples []divergence.Sample) (keys []divergence.Key) {
	for _, s := range samples {
		for _, response := range s.Responses {
			keys = append(keys, response.Keys...)
		}
	}
	return slices.DeleteFunc(keys, func(k divergence.Key) bool { return k.Created > revision })
}
