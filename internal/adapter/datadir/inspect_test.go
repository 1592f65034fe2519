package datadir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
	"github.com/sttts/elastic-etcd/joiner"
)

// Most cases start with the data of member 1 in cluster 2. It has entries 1 to 12 in
// three segments, of which 11 are committed. There are snapshots of entries 4 and 8,
// and a database with the entries up to 9.
const (
	wal0 = "member/wal/0000000000000000-0000000000000000.wal"
	wal1 = "member/wal/0000000000000001-0000000000000006.wal"
	wal2 = "member/wal/0000000000000002-000000000000000a.wal"
	snap = "member/snap/0000000000000001-0000000000000008.snap"
	old  = "member/snap/0000000000000001-0000000000000004.snap"
	db   = "member/snap/db"
	sent = "member/snap/0000000000000008.snap.db"
)

func sound(t *testing.T, change ...func(map[string]string)) map[string]string {
	a := forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 5).Commit(5).Snapshot(4, 1)
	b := a.Next().Commit(5).Entries(6, 9).Commit(9).Snapshot(8, 1)
	c := b.Next().Commit(9).Entries(10, 12).Commit(11).Allocated()
	store := forge.Store("3.5.0", map[string][2]string{
		"1": {`{"peerURLs":["http://n1:2380"]}`, `{"name":"n1","clientURLs":["http://n1:2379"]}`},
		"a": {`{"peerURLs":["http://n2:2380"],"isLearner":true}`, `{"name":"n2"}`},
	})
	files := map[string]string{
		wal0: string(a.Bytes), wal1: string(b.Bytes), wal2: string(c.Bytes),
		snap: forge.SnapFile(8, 1, store), old: forge.SnapFile(4, 1, store),
		db: etcdDB(t, 9, "", twoMembers),
	}
	for _, f := range change {
		f(files)
	}

	return files
}

var twoMembers = map[string]string{
	"1": `{"id":1,"peerURLs":["http://n1:2380"],"name":"n1","clientURLs":["http://n1:2379"]}`,
	"a": `{"id":10,"peerURLs":["http://n2:2380"],"name":"n2","isLearner":true}`,
}

// etcdDB returns a database of etcd 3.5, or of the given version, with the entries up to index. The special version
// "consistent_index" gives the database an invalid index. The results are cached.
func etcdDB(t *testing.T, index uint64, version string, members map[string]string, removed ...string) string {
	t.Helper()
	key := fmt.Sprint(index, version, members, removed)
	made, known := databases.Load(key)
	if !known {
		made = makeDB(t, index, version, members, removed)
		databases.Store(key, made)
	}
	return made.(string)
}

// databases caches the results of etcdDB by its arguments.
var databases sync.Map

func makeDB(t *testing.T, index uint64, version string, members map[string]string, removed []string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db")
	file, err := bolt.Open(path, 0o600, &bolt.Options{NoFreelistSync: true, NoSync: true})
	if err != nil {
		t.Fatal(err)
	}

	err = file.Update(func(tx *bolt.Tx) error {
		for _, name := range []string{"members", "members_removed", "meta", "key"} {
			if _, err := tx.CreateBucket([]byte(name)); err != nil {
				return err
			}
		}

		for i := range 100 {
			if err := tx.Bucket([]byte("key")).Put(fmt.Appendf(nil, "%08d", i), make([]byte, 500)); err != nil {
				return err
			}
		}

		for id, m := range members {
			if err := tx.Bucket([]byte("members")).Put([]byte(id), []byte(m)); err != nil {
				return err
			}
		}

		for _, id := range removed {
			if err := tx.Bucket([]byte("members_removed")).Put([]byte(id), []byte("removed")); err != nil {
				return err
			}
		}

		meta := tx.Bucket([]byte("meta"))
		if version == "consistent_index" {
			return meta.Put([]byte(version), []byte("abc"))
		}

		if version != "" {
			if err := meta.Put([]byte("storageVersion"), []byte(version)); err != nil {
				return err
			}
		}

		if err := meta.Put([]byte("term"), binary.BigEndian.AppendUint64(nil, 1)); err != nil || index == 0 {
			return err
		}

		return meta.Put([]byte("consistent_index"), binary.BigEndian.AppendUint64(nil, index))
	})

	if err == nil {
		err = file.Close()
	}

	if err != nil {
		t.Fatal(err)
	}

	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	return string(b)
}

func without(names ...string) func(map[string]string) {
	return func(files map[string]string) {
		for _, name := range names {
			delete(files, name)
		}
	}
}

func with(name, content string) func(map[string]string) {
	return func(files map[string]string) { files[name] = content }
}

func cutAt(name, where string) func(map[string]string) {
	return func(files map[string]string) { files[name] = files[name][:strings.Index(files[name], where)] }
}

func flipIn(name, where string) func(map[string]string) {
	return func(files map[string]string) {
		at := strings.Index(files[name], where)
		files[name] = flip(files[name], at)
	}
}

// brokenTwice is data of etcd 2.3 with a sector of zeros in the WAL, and a snapshot with a
// wrong checksum. etcd 3 would truncate this WAL.
func brokenTwice() map[string]string {
	wal := forge.NewWAL23(1, 2).Snapshot(0, 0).Entry(0, 1, bytes.Repeat([]byte("x"), 2048)).Entries(2, 5).Commit(5).Snapshot(4, 1).Bytes
	copy(wal[1024:1536], make([]byte, 512))
	file := forge.SnapFile(4, 1, forge.Store("2.3.0", nil))
	return map[string]string{wal0: string(wal), old: flip(file, len(file)-1)}
}

// TestLast checks Disk.Last. It is the index of the last entry in the WAL, or that of the snapshot if no entry
// follows the snapshot.
func TestLast(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		want  uint64
	}{
		"sound":               {sound(t), 12},
		"a record is cut off": {sound(t, cutAt(wal2, "entry 12")), 11},
		"a snapshot was sent": {map[string]string{wal0: string(forge.NewWAL(1, 2).Snapshot(0, 0).Commit(8).Snapshot(8, 1).Bytes), snap: sound(t)[snap], db: etcdDB(t, 8, "", twoMembers)}, 8},
		"damaged":             {sound(t, with(db, "")), 0},
	} {
		if d := read(t, tree(t, c.files), ""); d.Last != c.want || (d.LastTerm != 0) != (c.want != 0) {
			t.Errorf("%s: %d, want %d (%+v)", name, d.Last, c.want, d)
		}
	}
}

// TestInspect covers damage that crashes etcd, and damage that does not.
func TestInspect(t *testing.T) {
	damaged := func(where string) map[string]string { return sound(t, flipIn(db, where)) }
	whole := sound(t)[db]
	for name, c := range map[string]struct {
		files map[string]string
		want  string // "" for intact
	}{
		"sound":                             {sound(t), ""},
		"2.3, broken WAL and snapshot":      {brokenTwice(), "its checksum is wrong"},
		"db is empty":                       {sound(t, with(db, "")), "is empty, but etcd loads the snapshot of entry 8"},
		"db is gone":                        {sound(t, without(db)), "is missing, but etcd loads the snapshot of entry 8"},
		"db is garbage":                     {sound(t, with(db, "garbage")), "neither of its two meta pages is valid"},
		"db is cut short":                   {sound(t, with(db, whole[:16384])), "it is truncated"},
		"db is older":                       {sound(t, with(db, etcdDB(t, 7, "", twoMembers))), "it has the data up to entry 7, but etcd loads the snapshot of entry 8"},
		"db never had an index":             {sound(t, with(db, etcdDB(t, 0, "", twoMembers))), "up to entry 0"},
		"db is a directory":                 {sound(t, without(db), with(db+"/", "")), "is not a regular file"},
		"db has a broken page":              {damaged("00000050"), "the keys of page"},
		"db is gone, no snapshot":           {sound(t, without(db, snap, old)), ""},
		"db is empty, no snapshot":          {sound(t, without(snap, old), with(db, "")), ""},
		"db was sent":                       {sound(t, with(db, etcdDB(t, 3, "", twoMembers)), with(sent, etcdDB(t, 8, "", twoMembers))), ""},
		"db was sent, broken":               {sound(t, with(db, etcdDB(t, 3, "", twoMembers)), with(sent, "x")), "neither of its two meta pages"},
		"db was sent, too old":              {sound(t, with(db, etcdDB(t, 3, "", twoMembers)), with(sent, etcdDB(t, 7, "", twoMembers))), "is older than the newest snapshot"},
		"a record is broken":                {sound(t, flipIn(wal1, "entry 7")), "its checksum is wrong"},
		"a record before the snapshot":      {sound(t, flipIn(wal0, "entry 2")), "its checksum is wrong"},
		"a record at the end":               {sound(t, flipIn(wal2, "entry 11")), "its checksum is wrong"},
		"the end is cut off":                {sound(t, func(f map[string]string) { f[wal2] = f[wal2][:200] }), ""},
		"a segment is cut off":              {sound(t, func(f map[string]string) { f[wal1] = f[wal1][:200] }), "it is truncated"},
		"the first segment is purged":       {sound(t, without(wal0)), ""},
		"the segment of the snapshot too":   {sound(t, without(wal0, wal1)), "the WAL begins with entry 10"},
		"a hole in the WAL":                 {sound(t, without(wal1)), "it does not continue the record before it"},
		"the newest snapshot is broken":     {sound(t, with(snap, "x")), ""},
		"no snapshot is whole":              {sound(t, with(snap, "x"), with(old, "x")), ""},
		"no snapshot is whole, purged":      {sound(t, with(snap, "x"), with(old, "y"), without(wal0)), `.snap": it is not a valid protobuf message`},
		"the snapshot is not of the WAL":    {sound(t, with(snap, forge.SnapFile(9, 1, "")), with(old, forge.SnapFile(8, 2, "")), without(wal0)), "the WAL begins with entry 6"},
		"3.7 needs no snapshot":             {sound(t, without(snap, old, wal0), with(db, etcdDB(t, 9, "3.7.0", twoMembers))), ""},
		"3.6 needs one":                     {sound(t, without(snap, old, wal0), with(db, etcdDB(t, 9, "3.6.0", twoMembers))), "the WAL begins with entry 6"},
		"3.7 goes by the WAL":               {sound(t, without(snap), with(db, etcdDB(t, 7, "3.7.0", twoMembers))), "the snapshot of entry 8"},
		"no name of etcd's":                 {map[string]string{"member/wal/x.wal": sound(t)[wal0]}, "has the name of a WAL segment"},
		"the first segment is a directory":  {sound(t, without(wal0), with(wal0+"/", "")), "is not a regular file"},
		"the first segment is garbage":      {sound(t, with(wal0, "garbage!")), "it is"},
		"upgraded from 2.3":                 {sound(t, with(snap, forge.SnapFile(8, 1, forge.Store("2.3.0", nil))), with(db, etcdDB(t, 0, "", nil))), ""},
		"files that etcd clears up":         {sound(t, with("member/snap/db.tmp1", "x"), with("member/snap/tmp2", "x"), with("member/wal/0.tmp", "x"), with("member/wal/x", "x"), with("member/snap/1.snap.broken", "x")), ""},
		"a database that is sent just now":  {sound(t, with("member/snap/0000000000000063.snap.db", "x")), ""},
		"a snapshot that the WAL has not":   {sound(t, with("member/snap/0000000000000001-0000000000000063.snap", forge.SnapFile(0x63, 1, ""))), ""},
		"a snapshot that is being written":  {sound(t, with("member/snap/0000000000000001-0000000000000063.snap", "")), ""},
		"a mark that is not committed":      {sound(t, without(wal0, wal1), with(wal2, string(forge.NewWAL(1, 2).Commit(5).Snapshot(9, 1).Bytes))), "the WAL begins with entry 10"},
		"committed is more than there is":   {map[string]string{wal0: string(forge.NewWAL(1, 2).Entries(1, 3).Commit(4).Bytes)}, "entry 4 is committed, but the WAL ends with entry 3"},
		"stopped before its first snapshot": {map[string]string{wal0: string(forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 3).Commit(3).Bytes), db: etcdDB(t, 2, "", twoMembers)}, ""},
		"the database is ahead":             {sound(t, with(db, etcdDB(t, 13, "", twoMembers))), ""},
		"its last write was cut off":        {sound(t, with(db, etcdDB(t, 12, "", twoMembers)), cutAt(wal2, "entry 12")), ""},
		"the same, not applied":             {sound(t, with(db, etcdDB(t, 11, "", twoMembers)), cutAt(wal2, "entry 12")), ""},
		"of a member that is alone":         {sound(t, with(db, etcdDB(t, 99, "", map[string]string{"1": twoMembers["1"]}))), ""},
		"killed before anything is written": {map[string]string{wal0: string(forge.NewWAL(1, 2).Snapshot(0, 0).Bytes), db: ""}, ""},
		"its index is not a number":         {sound(t, with(db, etcdDB(t, 0, "consistent_index", twoMembers))), "its consistent index is not a number"},
	} {
		data := tree(t, c.files)
		d := read(t, data, "")
		if sound := d.State == joiner.DiskData && d.Detail == ""; sound != (c.want == "") || !strings.Contains(d.Detail, c.want) || sound && d.MemberID != 1 || (d.MemberID == 1) != (d.ClusterID == 2) {
			t.Errorf("%s: %s %s, want %q", name, d.State, d.Detail, c.want)
		}
	}
}

// TestRealData uses the data of every etcd version, complete and with each file
// missing.
func TestRealData(t *testing.T) {
	for version, files := range forge.Real(t, "testdata") {
		d := read(t, tree(t, files), "")
		if d.State != joiner.DiskData || len(d.Members) != 3 {
			t.Errorf("%s: %s %s, members %+v", version, d.State, d.Detail, d.Members)
			continue
		}
		for i, m := range d.Members {
			host := strings.TrimPrefix(m.Name, "n")
			own := strings.HasSuffix(m.PeerURLs[0], "."+host+":2380") && strings.HasSuffix(m.ClientURLs[0], "."+host+":2379")
			if !own || len(m.PeerURLs) != 1 || len(m.ClientURLs) != 1 || m.Learner || i > 0 && m.ID <= d.Members[i-1].ID || m.Name == "n3" && m.ID != d.MemberID {
				t.Errorf("%s: %+v", version, m)
			}
		}
		if version[0] == '3' {
			if d.ClusterVersion.String() != version[:3] {
				t.Errorf("%s: the version of the cluster is %s", version, d.ClusterVersion)
			}
			delete(files, "member/snap/db")
			if d := read(t, tree(t, files), ""); d.State != joiner.DiskDamaged {
				t.Errorf("%s without a database: %+v", version, d)
			}
		}
	}
}

// TestInspectWALDir: errors name the files of a separate WAL directory by their paths.
func TestInspectWALDir(t *testing.T) {
	files := sound(t, flipIn(wal1, "entry 7"))
	data, walDir := tree(t, files), filepath.Join(t.TempDir(), "wal")
	if err := os.Rename(filepath.Join(data, "member", "wal"), walDir); err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprintf("%q: the record at byte", filepath.Join(walDir, filepath.Base(wal1)))
	if d := read(t, data, walDir); d.State != joiner.DiskDamaged || !strings.HasPrefix(d.Detail, want) || d.MemberID != 1 || d.ClusterID != 2 {
		t.Errorf("got %+v", d)
	}
}

// TestInspectLinks: a file that was moved to another disk is read through its link, as etcd does.
func TestInspectLinks(t *testing.T) {
	for _, name := range []string{db, snap, wal0, wal2} {
		elsewhere := filepath.Join(t.TempDir(), "elsewhere")
		data := tree(t, sound(t))
		if err := os.Rename(filepath.Join(data, name), elsewhere); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(elsewhere, filepath.Join(data, name)); err != nil {
			t.Fatal(err)
		}
		if d := read(t, data, ""); d.State != joiner.DiskData || len(d.Members) != 2 || d.Last != 12 {
			t.Errorf("%s: %+v", name, d)
		}
	}

	data := tree(t, sound(t, without(db)))
	if err := syscall.Mkfifo(filepath.Join(data, db), 0o600); err != nil {
		t.Fatal(err)
	}

	if d := read(t, data, ""); d.State != joiner.DiskDamaged {
		t.Errorf("a pipe: %+v", d)
	}
}

// TestReaderCaches: a Reader reads only changed files again.
func TestReaderCaches(t *testing.T) {
	data := tree(t, sound(t))
	path := filepath.Join(data, wal1)
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}

	var r Reader
	want := func(state joiner.DiskState, members int) {
		t.Helper()
		d, err := r.Read(data, "")
		if err != nil || d.State != state || len(d.Members) != members {
			t.Errorf("got %+v, %v", d, err)
		}
	}

	want(joiner.DiskData, 2)
	plant(t, data, sound(t, flipIn(wal1, "entry 7")))
	for _, name := range []string{wal0, wal1, wal2, snap, old, db} { // restore the times as if they were unchanged
		if err := os.Chtimes(filepath.Join(data, name), info.ModTime(), info.ModTime()); err != nil {
			t.Fatal(err)
		}
	}

	want(joiner.DiskDamaged, 0)
	if err := os.WriteFile(path, []byte(sound(t)[wal1]), 0o600); err != nil {
		t.Fatal(err)
	}

	if err := os.Chtimes(path, info.ModTime(), info.ModTime()); err != nil {
		t.Fatal(err)
	}

	want(joiner.DiskDamaged, 0)
	if err := os.Chtimes(path, info.ModTime().Add(1), info.ModTime().Add(1)); err != nil {
		t.Fatal(err)
	}

	want(joiner.DiskData, 2)
}

// TestRunningIsNotDamaged: the files of a running etcd may be incomplete, so they are not reported as damaged. The
// member list is read from the database.
func TestRunningIsNotDamaged(t *testing.T) {
	data := tree(t, sound(t, flipIn(wal1, "entry 7")))
	file, err := bolt.Open(filepath.Join(data, db), 0o600, &bolt.Options{NoFreelistSync: true})
	if err != nil {
		t.Fatal(err)
	}

	var r Reader
	d, err := r.Read(data, "")
	if err != nil || !d.Running || d.State != joiner.DiskData || len(d.Members) != 2 {
		t.Errorf("running: %+v, %v", d, err)
	}

	if err := file.Close(); err != nil {
		t.Fatal(err)
	}

	if d, err := r.Read(data, ""); err != nil || d.Running || d.State != joiner.DiskDamaged {
		t.Errorf("not running: %+v, %v", d, err)
	}
}

// TestMembers: the members are those of the database, updated by later committed
// changes in the WAL.
func TestMembers(t *testing.T) {
	n1 := joiner.Member{ID: 1, Name: "n1", PeerURLs: []string{"http://n1:2380"}, ClientURLs: []string{"http://n1:2379"}}
	n2 := joiner.Member{ID: 10, Name: "n2", PeerURLs: []string{"http://n2:2380"}, Learner: true}
	change := func(m joiner.Member, f func(*joiner.Member)) joiner.Member { f(&m); return m }
	begun := func() *forge.WAL { return forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 9) }
	publish := forge.Bytes(1301, append(forge.Number(1, 10), forge.Bytes(2, append(forge.Bytes(1, []byte("new")), forge.Bytes(2, []byte("http://n2:2379"))...))...))
	for name, c := range map[string]struct {
		wal  *forge.WAL
		db   string
		want []joiner.Member
	}{
		"nothing after it":           {begun().Commit(9), etcdDB(t, 9, "", twoMembers), []joiner.Member{n1, n2}},
		"removed, and listed again":  {begun().Commit(9), etcdDB(t, 9, "", twoMembers, "a"), []joiner.Member{n1, n2}},
		"a member joins":             {begun().Change(10, 0, 3, `{"id":3,"peerURLs":["http://n3:2380"]}`).Commit(10), etcdDB(t, 9, "", twoMembers), []joiner.Member{n1, {ID: 3, PeerURLs: []string{"http://n3:2380"}}, n2}},
		"a learner joins":            {begun().Change(10, 3, 3, `{"id":3,"peerURLs":["http://n3:2380"],"isLearner":true}`).Commit(10), etcdDB(t, 9, "", twoMembers), []joiner.Member{n1, {ID: 3, PeerURLs: []string{"http://n3:2380"}, Learner: true}, n2}},
		"joined, not committed":      {begun().Change(10, 0, 3, `{"id":3,"peerURLs":["http://n3:2380"]}`).Commit(9), etcdDB(t, 9, "", twoMembers), []joiner.Member{n1, n2}},
		"a member is removed":        {begun().Change(10, 1, 10, "").Commit(10), etcdDB(t, 9, "", twoMembers), []joiner.Member{n1}},
		"removed, not committed":     {begun().Change(10, 1, 10, "").Commit(9), etcdDB(t, 9, "", twoMembers), []joiner.Member{n1}},
		"removed, and never returns": {begun().Change(10, 1, 10, "").Change(11, 0, 10, twoMembers["a"]).Commit(11), etcdDB(t, 9, "", twoMembers), []joiner.Member{n1}},
		"a learner is promoted":      {begun().Change(10, 0, 10, `{"id":10,"peerURLs":null,"isPromote":true}`).Commit(10), etcdDB(t, 9, "", twoMembers), []joiner.Member{n1, change(n2, func(m *joiner.Member) { m.Learner = false })}},
		"a member moves":             {begun().Change(10, 2, 10, `{"id":10,"peerURLs":["http://n9:2380"]}`).Commit(10), etcdDB(t, 9, "", twoMembers), []joiner.Member{n1, change(n2, func(m *joiner.Member) { m.PeerURLs = []string{"http://n9:2380"} })}},
		"onto another's address":     {begun().Change(10, 2, 10, `{"id":10,"peerURLs":["http://n1:2380"]}`).Commit(10), etcdDB(t, 9, "", twoMembers), []joiner.Member{n1, n2}},
		"a member publishes":         {begun().Entry(0, 10, publish).Commit(10), etcdDB(t, 9, "", twoMembers), []joiner.Member{n1, change(n2, func(m *joiner.Member) { m.Name, m.ClientURLs = "new", []string{"http://n2:2379"} })}},
		"before the database":        {forge.NewWAL(1, 2).Snapshot(0, 0).Change(1, 1, 10, "").Entries(2, 9).Commit(9), etcdDB(t, 9, "", twoMembers), []joiner.Member{n1, n2}},
		"another ID in the change":   {begun().Change(10, 0, 3, `{"id":4,"peerURLs":["http://n3:2380"]}`).Commit(10), etcdDB(t, 9, "", twoMembers), []joiner.Member{n1, n2}},
		"garbage in the change":      {begun().Change(10, 0, 3, `{"id":`).Commit(10), etcdDB(t, 9, "", twoMembers), []joiner.Member{n1, n2}},
		"another ID in the database": {begun().Commit(9), etcdDB(t, 9, "", map[string]string{"1": twoMembers["1"], "b": twoMembers["a"]}), []joiner.Member{n1}},
		"a line break in a URL":      {begun().Commit(9), etcdDB(t, 9, "", map[string]string{"1": twoMembers["1"], "a": `{"id":10,"peerURLs":["http://n2\n:2380"]}`}), []joiner.Member{n1}},
		"alone":                      {begun().Commit(9), etcdDB(t, 9, "", nil), nil},
	} {
		d := read(t, tree(t, map[string]string{wal0: string(c.wal.Bytes), db: c.db}), "")
		if d.State != joiner.DiskData || !reflect.DeepEqual(d.Members, c.want) {
			t.Errorf("%s: %s %s\ngot  %+v\nwant %+v", name, d.State, d.Detail, d.Members, c.want)
		}
	}
}

// TestOwnRemoval reads a WAL that contains the removal of the member that it belongs to.
func TestOwnRemoval(t *testing.T) {
	for _, c := range []struct {
		committed       uint64
		removed, logged bool
	}{{10, true, false}, {9, false, true}} {
		w := forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 9).Change(10, 1, 1, "").Commit(c.committed)
		d := read(t, tree(t, map[string]string{wal0: string(w.Bytes), db: etcdDB(t, 9, "", twoMembers)}), "")
		if d.Removed != c.removed || d.RemovalLogged != c.logged || len(d.Members) != 1 || slices.Contains(d.Gone, 1) != c.removed {
			t.Errorf("committed up to %d: %+v", c.committed, d)
		}
	}
}

// TestUnused reads the data of a member that has received nothing yet.
func TestUnused(t *testing.T) {
	empty := func() *forge.WAL { return forge.NewWAL(1, 2).Snapshot(0, 0) }
	for name, c := range map[string]struct {
		wal    *forge.WAL
		more   map[string]string
		unused bool
	}{
		"nothing":         {empty(), map[string]string{db: etcdDB(t, 0, "", nil)}, true},
		"an entry":        {empty().Entries(1, 1), map[string]string{db: etcdDB(t, 0, "", nil)}, false},
		"a term":          {empty().Record(forge.State, forge.Number(1, 7)), map[string]string{db: etcdDB(t, 0, "", nil)}, false},
		"a snapshot":      {empty().Snapshot(9, 1), map[string]string{db: etcdDB(t, 0, "", nil)}, false},
		"a database":      {empty(), map[string]string{db: etcdDB(t, 9, "", nil)}, false},
		"a member":        {empty(), map[string]string{db: etcdDB(t, 0, "", twoMembers)}, false},
		"a snapshot file": {empty(), map[string]string{snap: forge.SnapFile(8, 1, forge.Store("3.5.0", nil))}, false}, // the rest is lost
	} {
		c.more[wal0] = string(c.wal.Bytes)
		if d := read(t, tree(t, c.more), ""); d.State != joiner.DiskData || d.Unused != c.unused {
			t.Errorf("%s: %+v", name, d)
		}
	}
}

// TestUnusedBesideLog: etcd 2.3 was started once with another WAL directory. Everything that the member
// wrote is in the former directory, which would be archived too.
func TestUnusedBesideLog(t *testing.T) {
	dir, walDir := tree(t, map[string]string{wal0: ran}), t.TempDir()
	plant(t, walDir, map[string]string{filepath.Base(wal0): string(forge.NewWAL(1, 2).Snapshot(0, 0).Bytes)})
	if d := read(t, dir, walDir); d.State != joiner.DiskData || d.Unused {
		t.Errorf("beside a log: %+v", d)
	}

	if err := os.RemoveAll(filepath.Join(dir, wal0)); err != nil {
		t.Fatal(err)
	}

	if d := read(t, dir, walDir); !d.Unused {
		t.Errorf("without it: %+v", d)
	}

	if err := os.Remove(filepath.Join(dir, defaultWAL)); err != nil {
		t.Fatal(err)
	}

	if err := os.Symlink(walDir, filepath.Join(dir, defaultWAL)); err != nil {
		t.Fatal(err)
	}

	if d := read(t, dir, walDir); !d.Unused {
		t.Errorf("a link to the WAL directory: %+v", d)
	}
}

// TestMembers23: etcd 2.3, and an etcd 3 without a database yet, have their members
// only in the snapshot and the WAL.
func TestMembers23(t *testing.T) {
	w := forge.NewWAL23(1, 2).Snapshot(0, 0).
		Change(1, 0, 1, `{"id":1,"peerURLs":["http://n1:2380"],"name":"n1"}`).
		Change(2, 0, 10, `{"id":10,"peerURLs":["http://n2:2380"],"name":"n2"}`).
		Entry(0, 3, append(append(forge.Number(1, 5), forge.Bytes(2, []byte("PUT"))...), append(forge.Bytes(3, []byte("/0/members/1/attributes")), forge.Bytes(4, []byte(`{"name":"n1","clientURLs":["http://n1:2379"]}`))...)...)).
		Commit(3)
	n1 := joiner.Member{ID: 1, Name: "n1", PeerURLs: []string{"http://n1:2380"}, ClientURLs: []string{"http://n1:2379"}}
	n2 := joiner.Member{ID: 10, Name: "n2", PeerURLs: []string{"http://n2:2380"}}
	d := read(t, tree(t, map[string]string{wal0: string(w.Bytes)}), "")
	if want := []joiner.Member{n1, n2}; !reflect.DeepEqual(d.Members, want) {
		t.Errorf("WAL alone: %s %+v, want %+v", d.Detail, d.Members, want)
	}

	store := forge.Store("2.3.0", map[string][2]string{"1": {`{"peerURLs":["http://n1:2380"]}`, `{"name":"n1","clientURLs":["http://n1:2379"]}`}, "c": {`{"peerURLs":["http://n3:2380"]}`, ""}}, "a", "c")
	w.Snapshot(3, 1).Change(4, 0, 10, `{"id":10,"peerURLs":["http://n2:2380"]}`).Change(5, 0, 11, `{"id":11,"peerURLs":["http://n4:2380"]}`).Commit(5)
	d = read(t, tree(t, map[string]string{wal0: string(w.Bytes), "member/snap/0000000000000001-0000000000000003.snap": forge.SnapFile(3, 1, store)}), "")
	if want := []joiner.Member{n1, {ID: 11, PeerURLs: []string{"http://n4:2380"}}}; !reflect.DeepEqual(d.Members, want) {
		t.Errorf("after a snapshot: %s %+v, want %+v", d.Detail, d.Members, want)
	}
}

// TestLearnerBug: etcd 3.5.1 to 3.5.19 did not write the promotion of a learner to the member list. The promotion is
// therefore taken from the raft state.
func TestLearnerBug(t *testing.T) {
	b := backend{members: []joiner.Member{{ID: 1}, {ID: 2, Learner: true}, {ID: 3, Learner: true}}}
	b.markPromotedVoters([]byte(`{"voters":[1,2],"learners":[3],"auto_leave":false}`))
	if b.members[0].Learner || b.members[1].Learner || !b.members[2].Learner {
		t.Errorf("got %+v", b.members)
	}
	b.markPromotedVoters([]byte("garbage"))
	if !b.members[2].Learner {
		t.Errorf("by garbage: %+v", b.members)
	}
}

func FuzzMember(f *testing.F) {
	for _, s := range twoMembers {
		f.Add([]byte(s), byte(0))
	}
	f.Add([]byte(`{"id":3,"peerURLs":null,"isPromote":true}`), byte(2))
	f.Fuzz(func(t *testing.T, b []byte, kind byte) {
		w := forge.NewWAL(1, 2).Snapshot(0, 0).Change(1, 0, 1, twoMembers["1"]).Change(2, uint64(kind), 10, string(b)).Change(3, uint64(kind), 1, string(b)).Commit(3)
		for _, m := range read(t, tree(t, map[string]string{wal0: string(w.Bytes)}), "").Members {
			if m.ID == 0 || len(m.PeerURLs) == 0 || !isPrintable(m.Name) || !isPrintable(m.PeerURLs...) || !isPrintable(m.ClientURLs...) {
				t.Errorf("%q: %+v", b, m)
			}
		}
	})
}

// FuzzData replaces one file in the data directory of a real etcd with arbitrary content.
func FuzzData(f *testing.F) {
	all := forge.Real(f, "testdata")
	names := []string{"member/wal/" + forge.Name(0, 0), "member/snap/0000000000000002-000000000000002a.snap", "member/snap/db", "member/snap/000000000000002a.snap.db"}
	for _, files := range all {
		for i, name := range names {
			if len(files[name]) < 20000 {
				f.Add(files[name], byte(i))
			}
		}
	}

	f.Fuzz(func(t *testing.T, content string, which byte) {
		files := maps.Clone(all["3.6.16"])
		files[names[int(which)%len(names)]] = content
		if d := read(t, tree(t, files), ""); d.State == joiner.DiskDamaged && d.Detail == "" {
			t.Errorf("%+v", d)
		}
	})
}

// TestSurvivorAhead: if a survivor's database is ahead of its WAL, the database takes precedence. The conflicting
// entries in the WAL, including their membership changes, come from a former leader.
func TestSurvivorAhead(t *testing.T) {
	wal := string(forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 9).Commit(9).Change(10, 1, 10, "").Entries(11, 12).Bytes)
	for name, c := range map[string]struct {
		db          string
		term, index uint64
		next        int // length of Next, the list after the uncommitted changes
	}{
		"not ahead":              {etcdDB(t, 9, "3.6.0", twoMembers), 1, 12, 1},
		"more entries":           {etcdDB(t, 20, "3.6.0", twoMembers), 1, 20, 0},
		"more, of a later term":  {inTerm(t, 3, etcdDB(t, 20, "3.6.0", twoMembers)), 3, 20, 0},
		"fewer, of a later term": {inTerm(t, 3, etcdDB(t, 11, "3.6.0", twoMembers)), 3, 11, 0},
		"a stale term of 3.4":    {inTerm(t, 3, etcdDB(t, 9, "", twoMembers)), 1, 12, 1},
	} {
		s, err := ReadSurvivor(tree(t, map[string]string{wal0: wal, db: c.db}), "")
		if err != nil || s.LastTerm != c.term || s.LastIndex != c.index || s.Commit > s.LastIndex || len(s.Members) != 2 || len(s.Next) != c.next {
			t.Errorf("%s: %+v, %v", name, s, err)
		}
	}
}

// inTerm returns a copy of a database in which the term of the last entry is set to term.
func inTerm(t *testing.T, term uint64, content string) string {
	t.Helper()
	path := filepath.Join(tree(t, map[string]string{"db": content}), "db")
	file, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}

	err = file.Update(func(tx *bolt.Tx) error {
		return tx.Bucket([]byte("meta")).Put([]byte("term"), binary.BigEndian.AppendUint64(nil, term))
	})

	closed := file.Close()
	b, failed := os.ReadFile(path)
	if err := errors.Join(err, closed, failed); err != nil {
		t.Fatal(err)
	}

	return string(b)
}
