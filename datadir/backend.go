package datadir

import (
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

	"github.com/sttts/elastic-etcd/datadir/bolt"
	"github.com/sttts/elastic-etcd/joiner"
)

// maxBackend bounds the size of a database that is checked completely, in bytes. etcd
// reads the whole file when it starts.
const maxBackend = 1 << 30

// backend is the database of an etcd 3.
type backend struct {
	path    string
	there   bool
	size    int64
	unread  string         // why this package cannot read it, although etcd may
	damage  string         // why etcd would crash on it
	applied uint64         // the last entry that it contains (its consistent index)
	term    uint64         // of that entry. etcd 3.4 does not store it
	version joiner.Version // of the oldest etcd that may have written it
	format  joiner.Version // as etcd 3.6 and later store it
	members []joiner.Member
	removed []joiner.ID
	lost    []joiner.ID // voters that it still lists as learners
}

func (p *place) readBackend(name string) (backend, error) {
	db := backend{path: filepath.Join(p.snapDir(), name)}
	f, info, err := p.openSnap(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return db, nil
	case errors.Is(err, ErrLink):
		db.there, db.unread = true, err.Error()
		return db, nil
	case errors.Is(err, errNotRegular):
		db.there, db.damage = true, fmt.Sprintf("%q is not a regular file", db.path)
		return db, nil
	case err != nil:
		return db, wrap("data dir", err)
	}
	defer f.Close()
	db.there, db.size = true, info.Size()
	if db.size == 0 { // etcd treats an empty file as a new database
		return db, nil
	}
	switch err := db.read(f); {
	case errors.Is(err, bolt.ErrTooMuch):
		db.unread = fmt.Sprintf("%q is beyond a bound of elastic-etcd: %v", db.path, err)
	case err != nil:
		db.damage = fmt.Sprintf("%q: %v", db.path, err)
	}
	return db, nil
}

func (p *place) openSnap(name string) (*os.File, fs.FileInfo, error) {
	if p.snap == nil {
		return nil, nil, fs.ErrNotExist
	}
	return openLinked(p.snap, name)
}

func (d *backend) read(f *os.File) error {
	file, err := bolt.Open(f, d.size)
	if err != nil {
		return err
	}
	// The members of a damaged database still say whom to ask for the cluster.
	return cmp.Or(d.check(f, file), d.readMeta(file), d.readMembers(file))
}

// check verifies all pages. It first reads the used part of the file in order to fill the
// page cache. Reading the pages in tree order would take minutes on a slow disk.
func (d *backend) check(f *os.File, file *bolt.File) error {
	if d.size > maxBackend {
		return nil
	}
	_, _ = io.Copy(io.Discard, io.NewSectionReader(f, 0, file.Used())) // a bad sector matters only in a page that is in use
	err := file.Check(maxBackend)
	if errors.Is(err, bolt.ErrTooMuch) {
		return nil
	}
	return err
}

// readMeta reads the consistent index and derives the etcd version. etcd 3.5 added the
// term to the database, etcd 3.6 the version.
func (d *backend) readMeta(file *bolt.File) error {
	index, err1 := file.Get("meta", "consistent_index")
	term, err2 := file.Get("meta", "term")
	version, err3 := file.Get("meta", "storageVersion")
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	if index != nil && len(index) < 8 {
		return errors.New("its consistent index is not a number")
	}
	if index != nil {
		d.applied = binary.BigEndian.Uint64(index)
	}
	d.version = joiner.Version{Major: 3, Minor: 4}
	if len(term) >= 8 {
		d.version.Minor, d.term = 5, binary.BigEndian.Uint64(term)
	}
	if v, ok := parseVersion(string(version)); ok {
		d.version, d.format = v, v
	}
	return nil
}

// parseVersion reads the major and minor version of a text such as "3.6.0".
func parseVersion(s string) (v joiner.Version, ok bool) {
	n, _ := fmt.Sscanf(s, "%d.%d", &v.Major, &v.Minor)
	return v, n == 2
}

func (d *backend) readMembers(file *bolt.File) error {
	err1 := file.Each("members", func(key, value []byte) error {
		if m, ok := parseMember(value); ok && m.ID.String() == string(key) && len(d.members) < maxMembers {
			d.members = append(d.members, m.Member)
		}
		return nil
	})
	err2 := file.Each("members_removed", func(key, _ []byte) error {
		if id, err := joiner.ParseID(string(key)); err == nil && len(d.removed) < maxRemoved {
			d.removed = append(d.removed, id)
		}
		return nil
	})
	state, err3 := file.Get("meta", "confState")
	d.promote(state)
	return errors.Join(err1, err2, err3)
}

// promote marks the voters of the raft state as voters. etcd 3.5.1 to 3.5.19 did not
// update the member list after a promotion (etcd-io/etcd#19557).
func (d *backend) promote(state []byte) {
	var conf struct {
		Voters []uint64 `json:"voters"`
	}
	if json.Unmarshal(state, &conf) != nil {
		return
	}
	for i, m := range d.members {
		if m.Learner && slices.Contains(conf.Voters, uint64(m.ID)) {
			d.members[i].Learner = false
			d.lost = append(d.lost, m.ID)
		}
	}
}
