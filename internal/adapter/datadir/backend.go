package datadir

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/joiner"
)

// maxBackend limits how many bytes of database pages are checked, because the check needs memory for each
// page. etcd recommends a database of at most 8 GB.
const maxBackend = 64 << 30

// backend is the database of an etcd 3.
type backend struct {
	path           string
	exists         bool
	size           int64
	whyUnreadable  string         // why this package cannot read the file, although etcd might
	damage         string         // why etcd would crash on it
	applied        uint64         // the index of the last entry that was applied (the consistent index)
	term           uint64         // of that entry. etcd 3.4 does not store it
	version        joiner.Version // see versionOf
	storageVersion joiner.Version // the storage version, which etcd 3.6 and later record
	clusterVersion joiner.Version // see joiner.Disk
	downgrading    bool           // see joiner.Disk
	members        []joiner.Member
	removed        []joiner.ID
	lostPromotions []joiner.ID // voters that the member list still shows as learners
}

func (m *memberDirs) readBackend(name string) (backend, error) {
	db := backend{path: filepath.Join(m.snapDir(), name)}
	f, info, err := m.openSnap(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return db, nil
	case errors.Is(err, ErrLink):
		db.exists, db.whyUnreadable = true, err.Error()
		return db, nil
	case errors.Is(err, errNotRegular):
		db.exists, db.damage = true, fmt.Sprintf("%q is not a regular file", db.path)
		return db, nil
	case err != nil:
		return db, wrap("data directory", err)
	}

	defer f.Close()
	db.exists, db.size = true, info.Size()
	if db.size == 0 { // etcd treats an empty file as a new database
		return db, nil
	}

	switch err := db.read(f, m.pagesChecked); {
	case errors.Is(err, bolt.ErrTooMuch):
		db.whyUnreadable = fmt.Sprintf("%q has a bucket that is %v", db.path, err)
	case errors.Is(err, bolt.ErrOverlong):
		db.whyUnreadable = fmt.Sprintf("%q is odd, though etcd may start on it: %v", db.path, err)
	case err != nil:
		db.damage = fmt.Sprintf("%q: %v", db.path, err)
	}

	return db, nil
}

func (m *memberDirs) openSnap(name string) (*os.File, fs.FileInfo, error) {
	if m.snap == nil {
		return nil, nil, fs.ErrNotExist
	}
	return openLinked(m.snap, name)
}

func (b *backend) read(f *os.File, pagesChecked bool) error {
	file, err := bolt.OpenCut(f, b.size, maxBackend)
	if err != nil {
		return err
	}
	if !pagesChecked {
		err = b.check(f, file)
	}
	// Even in a damaged database, the member list shows which hosts to ask about the cluster.
	return cmp.Or(err, b.readMeta(file), b.readMembers(file))
}

// check verifies all pages. It first reads the used part of the file into the page cache, which also
// benefits the start of etcd. Reading the pages in tree order would take minutes on a slow disk.
func (b *backend) check(f *os.File, file *bolt.File) error {
	prefetch(f, min(file.Used(), maxBackend))
	err := file.Check(maxBackend)
	if errors.Is(err, bolt.ErrTooMuch) {
		return nil
	}
	return err
}

// readMeta reads the consistent index and the version of etcd.
func (b *backend) readMeta(file *bolt.File) error {
	index, err1 := file.Get("meta", "consistent_index")
	term, err2 := file.Get("meta", "term")
	format, err3 := file.Get("meta", "storageVersion")
	agreed, err4 := file.Get("cluster", "clusterVersion")
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return err
	}

	if index != nil && len(index) < 8 {
		return errors.New("its consistent index is not a number")
	}

	if index != nil {
		b.applied = binary.BigEndian.Uint64(index)
	}

	if len(term) >= 8 {
		b.term = binary.BigEndian.Uint64(term)
	}

	if v, ok := parseVersion(string(format)); ok {
		b.storageVersion = v
	}

	downgrade, _ := file.Get("cluster", "downgrade") // the same bucket has just been read
	b.downgrading = bytes.Contains(downgrade, []byte(`"enabled":true`))
	cluster, _ := parseVersion(string(agreed))
	b.clusterVersion = cmp.Or(cluster, joiner.Version{Major: 3})
	b.version = versionOf(cluster, b.storageVersion, len(term) >= 8)
	return nil
}

// versionOf returns the oldest etcd version that can run on a database. The cluster version is the best
// indicator. etcd 3.5 added the term and 3.6 the storage version (format), but they are less reliable: both
// remain when an older etcd continues with the database, and a newer etcdutl writes the term into any
// database that it restores.
func versionOf(cluster, format joiner.Version, hasTerm bool) joiner.Version {
	decided := cluster.Major == 3 && cluster.Minor > 0 // a new cluster begins with 3.0
	formatApplies := cluster.Minor >= 6 && format.Known()
	switch {
	case decided && !formatApplies:
		return joiner.Version{Major: 3, Minor: max(cluster.Minor, 4)}
	case format.Known(): // etcd 3.6 and later refuse a newer storage version
		return format
	case hasTerm:
		return joiner.Version{Major: 3, Minor: 5}
	}
	return joiner.Version{Major: 3, Minor: 4}
}

// parseVersion reads the major and minor version of a text such as "3.6.0".
func parseVersion(s string) (v joiner.Version, ok bool) {
	n, _ := fmt.Sscanf(s, "%d.%d", &v.Major, &v.Minor)
	return v, n == 2
}

func (b *backend) readMembers(file *bolt.File) error {
	err1 := file.Each("members", func(key, value []byte) error {
		if m, ok := parseMember(value); ok && m.ID.String() == string(key) && len(b.members) < maxMembers {
			b.members = append(b.members, m.Member)
		}
		return nil
	})

	err2 := file.Each("members_removed", func(key, _ []byte) error {
		if id, err := joiner.ParseID(string(key)); err == nil {
			b.removed = append(b.removed, id)
		}
		return nil
	})

	state, err3 := file.Get("meta", "confState")
	b.markPromotedVoters(state)
	return errors.Join(err1, err2, err3)
}

// markPromotedVoters marks members as voters if the raft state lists them as voters. etcd 3.5.1 to 3.5.19 did not
// update the member list after a promotion (etcd-io/etcd#19557).
func (b *backend) markPromotedVoters(state []byte) {
	var conf struct {
		Voters []uint64 `json:"voters"`
	}
	if json.Unmarshal(state, &conf) != nil {
		return
	}
	for i, m := range b.members {
		if m.Learner && slices.Contains(conf.Voters, uint64(m.ID)) {
			b.members[i].Learner = false
			b.lostPromotions = append(b.lostPromotions, m.ID)
		}
	}
}

// HighestRevision returns the highest revision in the database of a data directory, and in those of its archives that
// were made since the given time. It skips a database that it cannot read, and returns 0 if none is left.
func HighestRevision(dataDir string, since time.Time) (highest int64) {
	member := filepath.Join(dataDir, "member")
	for _, dir := range append(archivesSince(member, since), member) {
		if revision, err := fromDatabase(dir, readRevision); err == nil {
			highest = max(highest, revision)
		}
	}
	return highest
}

// Revision is like HighestRevision, but ignores the archives.
func Revision(dataDir string) int64 {
	revision, _ := fromDatabase(filepath.Join(dataDir, "member"), readRevision) // 0 after an error
	return revision
}

// Unapplied returns how many entries of a log that ends at this index the database lacks. Each raises the revision by at
// most one.
func Unapplied(dataDir string, lastIndex uint64) int64 {
	applied, err := fromDatabase(filepath.Join(dataDir, "member"), func(f *os.File, size int64) (uint64, error) {
		var db backend
		file, err := bolt.OpenCut(f, size, maxBackend)
		if err == nil {
			err = db.readMeta(file)
		}
		return db.applied, err
	})
	if err != nil || applied > lastIndex {
		return 0
	}
	return int64(min(lastIndex-applied, revbump.Limit))
}

func readRevision(f *os.File, size int64) (int64, error) {
	file, err := bolt.OpenCut(f, size, maxBackend)
	if err != nil {
		return 0, err
	}
	return revisionOf(file)
}

// Transaction returns the number of the last transaction of the database, 0 if it cannot be read.
func Transaction(dataDir string) uint64 {
	p, err := openMemberDirs(dataDir, "")
	if err != nil {
		return 0
	}
	defer p.close()

	f, info, err := p.openSnap("db")
	if err != nil {
		return 0
	}
	defer f.Close()

	db, err := bolt.Open(f, info.Size())
	if err != nil {
		return 0
	}

	return db.Tx()
}

// WithDatabase calls read for the member's database, and reports whether there is one. It ignores the archives.
func WithDatabase(dataDir string, read func(db *os.File, size int64) error) (exists bool, err error) {
	exists, err = fromDatabase(filepath.Join(dataDir, "member"), func(db *os.File, size int64) (bool, error) {
		return true, read(db, size)
	})
	if !exists && errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return exists, err
}

// EachDatabase calls read for the database of each archive that was made since the given time, oldest first, and then for
// that of the member. It skips those that do not exist, and continues after an error.
func EachDatabase(dataDir string, since time.Time, read func(db io.ReaderAt, size int64) error) (failed error) {
	member := filepath.Join(dataDir, "member")
	for _, dir := range append(archivesSince(member, since), member) {
		_, err := fromDatabase(dir, func(f *os.File, size int64) (struct{}, error) { return struct{}{}, read(f, size) })
		if !errors.Is(err, fs.ErrNotExist) {
			failed = errors.Join(failed, err)
		}
	}
	return failed
}
