package changes

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"io"
	"maps"
	"slices"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/datadir/bolt"
	"github.com/sttts/elastic-etcd/internal/state/boltwriter"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
)

// The buckets of etcd's database that a rebuild changes. It copies the others, such as the users and the members.
const (
	keyBucket   = "key"
	leaseBucket = "lease"
	metaBucket  = "meta"
)

// Rebuild describes a database as a snapshot and the changes after it.
type Rebuild struct {
	Snapshot *io.SectionReader
	After    int64 // the last revision that is taken from the snapshot
	Revision int64
	// Compacted is the highest compaction up to Revision that the changes know of. What it had removed is left out, so
	// that the result fits into etcd's quota as the original did.
	Compacted int64

	// EachSegment passes the segments to read, in their order. It is called twice, and must pass the same bytes.
	EachSegment func(read func(segment []byte) error) error
	Identities  []age.Identity

	isRepeated bool // see Reader
}

// Write writes the database, without a hash at its end, and returns its size. The same input gives the same bytes.
func (r Rebuild) Write(file io.WriterAt) (size int64, err error) {
	source, err := bolt.Open(r.Snapshot, r.Snapshot.Size())
	if err != nil {
		return 0, err
	}

	r.Compacted = max(r.Compacted, keyspace.Oldest(r.Snapshot, r.Snapshot.Size()))
	fates, err := r.decideFates()
	if err != nil {
		return 0, err
	}

	r.isRepeated = true
	w := boltwriter.New(file)
	leases := map[uint64][]byte{}
	if err := w.AddBucket(keyBucket, func(put boltwriter.Put) error { return r.copyRows(fates, put, leases) }); err != nil {
		return 0, err
	}
	if err := w.AddBucket(leaseBucket, func(put boltwriter.Put) error { return copyLeases(source, leases, put) }); err != nil {
		return 0, err
	}
	if err := w.AddBucket(metaBucket, func(put boltwriter.Put) error { return r.copyMeta(source, put) }); err != nil {
		return 0, err
	}
	if err := copyOtherBuckets(source, w); err != nil {
		return 0, err
	}

	return w.Close()
}

// eachRow calls do for the rows of the snapshot, and then for those of the changes, which come with their leases.
func (r Rebuild) eachRow(do func(c keyspace.Change, leases map[uint64][]byte) error) error {
	size := r.Snapshot.Size()
	if err := keyspace.EachRow(r.Snapshot, size, 0, r.After, func(c keyspace.Change) error { return do(c, nil) }); err != nil {
		return err
	}

	last, err := Read(r.Snapshot, size, r.After, r.After)
	switch {
	case err != nil:
		return err
	case last.IsBehind || last.Compacted > r.After:
		return fmt.Errorf("it lacks revision %d", r.After)
	}

	reader := Reader{Identities: r.Identities, At: r.After, Until: r.Revision, isRepeated: r.isRepeated}
	if last.Compacted < r.After && !r.isRepeated {
		reader.Hash = &last.Anchor
	}

	err = r.EachSegment(func(segment []byte) error {
		return reader.Read(segment, func(p Piece) error {
			for _, c := range p.Rows {
				if err := do(c, p.Leases); err != nil {
					return err
				}
			}
			return nil
		})
	})
	if err == nil && reader.At < r.Revision {
		return Fault{fmt.Errorf("it ends at revision %d instead of %d", reader.At, r.Revision)}
	}

	return err
}

// fate is what becomes of a row.
type fate uint8

const (
	current   fate = iota // its key has this value in the end
	history               // it is a deletion, or a later row has replaced it
	compacted             // it is left out
)

// decideFates returns the fate of each row, and checks that each change continues the version of its key.
func (r Rebuild) decideFates() (fates []fate, err error) {
	// A key is known by 128 bits of its hash, so that the memory does not depend on the length of the keys.
	type lastRow struct{ index, version uint32 }
	keys := map[[2]uint64]lastRow{}
	seeds := [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

	err = r.eachRow(func(c keyspace.Change, _ map[uint64][]byte) error {
		key := [2]uint64{maphash.Bytes(seeds[0], c.Key), maphash.Bytes(seeds[1], c.Key)}
		previous, exists := keys[key]
		continuesKey := (c.Deleted && exists) || (!c.Deleted && uint32(c.Version()) == previous.version+1)
		if c.Revision > r.After && !continuesKey {
			return Fault{fmt.Errorf("a change of revision %d does not continue the history of its key", c.Revision)}
		}

		if exists {
			fates[previous.index] = r.fateIfEndedAt(c.Revision)
		}
		if c.Deleted {
			delete(keys, key)
			fates = append(fates, r.fateIfEndedAt(c.Revision+1)) // etcd keeps the deletions of the compacted revision for watchers
			return nil
		}

		keys[key] = lastRow{uint32(len(fates)), uint32(c.Version())}
		fates = append(fates, current)
		return nil
	})

	return fates, err
}

// fateIfEndedAt returns the fate of a row that no client can see from a revision on.
func (r Rebuild) fateIfEndedAt(revision int64) fate {
	if revision <= r.Compacted {
		return compacted
	}
	return history
}

// copyRows also collects the leases of the current keys. A lease is nil if the changes lack its row.
func (r Rebuild) copyRows(fates []fate, put boltwriter.Put, used map[uint64][]byte) error {
	return r.eachRow(func(c keyspace.Change, leases map[uint64][]byte) error {
		fate := fates[0]
		fates = fates[1:]
		if fate == compacted {
			return nil
		}

		if id := c.Lease(); fate == current && id != 0 && used[id] == nil {
			used[id] = bytes.Clone(leases[id])
		}
		return put(c.Position, c.Row)
	})
}

// copyLeases writes the leases of the snapshot and those that are used. Without its row, a lease would never expire.
func copyLeases(source *bolt.File, used map[uint64][]byte, put boltwriter.Put) error {
	rows := map[string][]byte{}
	err := source.Scan(leaseBucket, func(key, row []byte) error {
		rows[string(key)] = bytes.Clone(row)
		return nil
	})
	if err != nil {
		return err
	}

	for id, row := range used {
		switch key := string(binary.BigEndian.AppendUint64(nil, id)); {
		case row != nil:
			rows[key] = row
		case rows[key] == nil:
			rows[key] = keyspace.RevivedLease(id)
		}
	}

	return putSorted(rows, put)
}

// copyMeta records the compaction as finished.
func (r Rebuild) copyMeta(source *bolt.File, put boltwriter.Put) error {
	rows := map[string][]byte{}
	err := source.Each(metaBucket, func(key, value []byte) error {
		rows[string(key)] = bytes.Clone(value)
		return nil
	})
	if err != nil {
		return err
	}

	if r.Compacted > 1 {
		maps.Copy(rows, keyspace.CompactionMarks(r.Compacted))
	}
	return putSorted(rows, put)
}

func putSorted(rows map[string][]byte, put boltwriter.Put) error {
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		if err := put([]byte(key), rows[key]); err != nil {
			return err
		}
	}
	return nil
}

func copyOtherBuckets(source *bolt.File, w *boltwriter.Writer) error {
	names, err := source.Buckets()
	if err != nil {
		return err
	}

	for _, name := range names {
		if name == keyBucket || name == leaseBucket || name == metaBucket {
			continue
		}
		if err := w.AddBucket(name, func(put boltwriter.Put) error { return source.Scan(name, put) }); err != nil {
			return err
		}
	}
	return nil
}
