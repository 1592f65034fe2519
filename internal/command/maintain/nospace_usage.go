package maintain

import (
	"hash/maphash"
	"io"

	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
)

// extent is the range of revisions in a database.
type extent struct{ compacted, revision int64 }

// usage says what fills a database. The sizes are those of its rows, in bytes.
type usage struct {
	extent
	current   int64 // the current keys
	old       int64 // what another compaction would free
	discarded int64 // what etcd is still deleting after the last one

	writers prefixCounter // of old
}

// ownDatabase is the database of this host's member. It is read as a file, because etcd walks the rest of its index for each
// page of keys that a client asks for, and writes wait meanwhile.
type ownDatabase interface {
	extent() (extent, error)
	usage() (usage, error)
}

type databaseFile struct{ changes.View }

func (f databaseFile) extent() (e extent, err error) {
	err = f.View(func(db *io.SectionReader) (err error) {
		e.compacted = keyspace.Oldest(db, db.Size())
		e.revision, err = keyspace.Last(db, db.Size())
		return err
	})
	return e, err
}

// rowHeader is what bbolt adds to each key and value.
const rowHeader = 16

// usage reads each row once. A row is old if a later one has the same key.
func (f databaseFile) usage() (u usage, err error) {
	if u.extent, err = f.extent(); err != nil {
		return u, err
	}

	// There may be millions of keys, so only a hash of each is kept. A collision would misjudge a single row.
	seed, sizes := maphash.MakeSeed(), map[uint64]uint32{}
	err = f.EachChange(0, u.revision, func(c keyspace.Change) bool {
		key, size := maphash.Bytes(seed, c.Key), int64(rowHeader+len(c.Position)+len(c.Row))
		freed := int64(sizes[key])
		u.current -= freed
		if c.Deleted {
			delete(sizes, key)
			freed += size
		} else {
			sizes[key] = uint32(size)
			u.current += size
		}

		switch {
		case c.Revision <= u.compacted:
			u.discarded += freed
		case freed > 0:
			u.old += freed
			u.writers.add(string(c.Key), freed)
		}
		return true
	})
	return u, err
}

// inPages scales a size of rows to the bytes that the database has in use, which include the unused part of each page.
func (u usage) inPages(rows, inUse int64) int64 {
	return int64(float64(inUse) * float64(rows) / float64(max(u.current+u.old+u.discarded, 1)))
}
