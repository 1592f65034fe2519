package changes

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"maps"
	"slices"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
	"github.com/sttts/elastic-etcd/internal/state/boltwriter"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
)

// The buckets of etcd's database that a rebuild changes, besides the listedBuckets. It copies the others, such as the users.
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
	// IsSubstitute means that the changes were saved after another snapshot, so this one must prove to have their history.
	IsSubstitute bool

	// Segments are loaded twice, unless Only is set, and must then have the same bytes.
	Segments   Segments
	Identities []age.Identity
	// Only, if set, selects the few keys that the caller will read. The result is then no database for etcd.
	Only func(key []byte) bool

	isRepeated bool // see Reader
}

// Write writes the database, without a hash at its end, and returns its size. The same input gives the same bytes.
func (r Rebuild) Write(file io.WriterAt) (size int64, err error) {
	source, err := bolt.Open(r.Snapshot, r.Snapshot.Size())
	if err != nil {
		return 0, err
	}

	r.Compacted = max(r.Compacted, keyspace.Oldest(r.Snapshot, r.Snapshot.Size()))
	w := boltwriter.New(file, source.PageSize()) // with smaller pages, the result could exceed etcd's quota
	latest := Piece{Leases: map[uint64][]byte{}, Buckets: map[string][]Row{}}
	copyRows := r.copyRows
	if r.Only != nil {
		copyRows = r.copyExcerpt
	}

	if err := w.AddBucket(keyBucket, func(put boltwriter.Put) error { return copyRows(put, latest) }); err != nil {
		return 0, err
	}
	if err := w.AddBucket(leaseBucket, func(put boltwriter.Put) error { return copyLeases(source, latest, put) }); err != nil {
		return 0, err
	}
	if err := w.AddBucket(metaBucket, func(put boltwriter.Put) error { return r.copyMeta(source, put) }); err != nil {
		return 0, err
	}
	if err := copyOtherBuckets(source, latest.Buckets, w); err != nil {
		return 0, err
	}

	return w.Close()
}

// eachRow calls do for the rows of the snapshot, and then for those of the changes, which come with their leases.
// It puts the latest rows of the listedBuckets into listed.
func (r Rebuild) eachRow(listed map[string][]Row, do func(c keyspace.Change, leases map[uint64][]byte) error) error {
	size := r.Snapshot.Size()
	if err := keyspace.EachRow(r.Snapshot, size, 0, r.After, func(c keyspace.Change) error { return do(c, nil) }); err != nil {
		return err
	}

	last, err := ViewOf(r.Snapshot).Read(r.After, r.After)
	switch {
	case err != nil:
		return err
	case last.IsBehind || last.Compacted > r.After:
		return fmt.Errorf("it lacks revision %d", r.After)
	}

	reader := Reader{Identities: r.Identities, At: r.After, Until: r.Revision, isRepeated: r.isRepeated}
	// A compaction at exactly that revision may have removed some of its rows, and so have changed its hash.
	if needsAnchor := last.Compacted < r.After || r.IsSubstitute; needsAnchor && !r.isRepeated {
		reader.Hash = &last.Anchor
	}

	err = reader.Read(r.Segments, func(p Piece) error {
		maps.Copy(listed, p.Buckets)
		for _, c := range p.Rows {
			if err := do(c, p.Leases); err != nil {
				return err
			}
		}
		return nil
	})
	if isOfSnapshot := r.IsSubstitute && reader.At == r.After; isOfSnapshot && errors.Is(err, errOtherHistory) {
		return fmt.Errorf("its revision %d differs from the one in the saved changes", r.After)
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

	err = r.eachRow(map[string][]Row{}, func(c keyspace.Change, _ map[uint64][]byte) error {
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

// copyRows also collects the latest Buckets, and the Leases of the current keys. A lease is nil if the changes lack its row.
func (r Rebuild) copyRows(put boltwriter.Put, latest Piece) error {
	fates, err := r.decideFates()
	if err != nil {
		return err
	}

	r.isRepeated = true
	used := latest.Leases
	return r.eachRow(latest.Buckets, func(c keyspace.Change, leases map[uint64][]byte) error {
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

// copyLeases writes the leases of the latest list, or else of the snapshot, and those that are used. Without its row, a
// lease would never expire.
func copyLeases(source *bolt.File, latest Piece, put boltwriter.Put) error {
	listed, hasList := latest.Buckets[leaseBucket]
	rows := map[string][]byte{}
	err := source.Scan(leaseBucket, func(key, row []byte) error {
		if len(key) != leaseIDSize {
			return errors.New("a lease is malformed")
		}
		// Stored changes may have no list, as when etcd had too many leases.
		if _, isUsed := latest.Leases[binary.BigEndian.Uint64(key)]; isUsed || !hasList {
			rows[string(key)] = bytes.Clone(row)
		}
		return nil
	})
	if err != nil {
		return err
	}

	for _, row := range listed {
		rows[string(row.Key)] = row.Value
	}
	for id, row := range latest.Leases {
		switch key := string(binary.BigEndian.AppendUint64(nil, id)); {
		case row != nil:
			rows[key] = row
		case rows[key] == nil:
			// The lease had ended before the changes were read, so its TTL is unknown.
			rows[key] = keyspace.RevivedLease(id)
		}
	}

	return putSorted(rows, func(key, row []byte) error { return put(key, keyspace.RenewedLease(row)) })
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

func copyOtherBuckets(source *bolt.File, listed map[string][]Row, w *boltwriter.Writer) error {
	names, err := source.Buckets()
	if err != nil {
		return err
	}

	for _, name := range names {
		if name == keyBucket || name == leaseBucket || name == metaBucket {
			continue
		}

		fill := func(put boltwriter.Put) error { return source.Scan(name, put) }
		if rows, isListed := listed[name]; isListed {
			fill = func(put boltwriter.Put) error { return putAll(rows, put) }
		}
		if err := w.AddBucket(name, fill); err != nil {
			return err
		}
	}
	return nil
}

func putAll(rows []Row, put boltwriter.Put) error {
	for _, row := range rows {
		if err := put(row.Key, row.Value); err != nil {
			return err
		}
	}
	return nil
}
