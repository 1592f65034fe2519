package datadir

import (
	"crypto/sha256"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
	"github.com/sttts/elastic-etcd/joiner"
)

// hashed appends the hash that etcd appends to a snapshot.
func hashed(db string) string {
	sum := sha256.Sum256([]byte(db))
	return db + string(sum[:])
}

func readSnapshot(t *testing.T, content string) (Snapshot, error) {
	t.Helper()
	return ReadSnapshotAt(strings.NewReader(content), int64(len(content)))
}

// TestReadSnapshot reads databases of real etcd servers as snapshots, and damages them.
func TestReadSnapshot(t *testing.T) {
	for version, files := range forge.Real(t, "testdata") {
		db := files["member/snap/db"]
		if db == "" { // etcd 2.3
			continue
		}
		s, err := readSnapshot(t, hashed(db))
		if err != nil || len(s.Members) != 3 || s.Revision < 1 || s.Size != int64(len(db)+32) || !strings.HasPrefix(version, s.Version.String()) {
			t.Errorf("%s: %+v, %v", version, s, err)
		}
		page := len(db) / 2 / 4096 * 4096
		for name, c := range map[string]struct{ content, want string }{
			"without a hash":        {db, ErrNoHash.Error()},
			"cut off":               {hashed(db)[:len(db)-100], ErrNoHash.Error()},
			"a page is missing":     {hashed(db)[4096:], "does not match its hash"},
			"a bit is flipped":      {db[:page] + string(db[page]^1) + hashed(db)[page+1:], "does not match its hash"},
			"short, with its hash":  {hashed(db[:2*4096]), "truncated"},
			"empty":                 {"", ErrNoHash.Error()},
			"only a hash":           {hashed(""), "neither of its two meta pages"},
			"text, with its hash":   {hashed(strings.Repeat("text", 4096)), "neither of its two meta pages"},
			"not of etcd, but bolt": {hashed(database(t)), "not the database of an etcd 3"},
		} {
			if s, err := readSnapshot(t, c.content); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %s: %+v, %v", version, name, s, err)
			}
		}
	}
}

// TestRestored reads the recovery marker of restored data. An unreadable marker names no cluster and no
// member.
func TestRestored(t *testing.T) {
	_, mark := joiner.RestoredFrom([]joiner.ID{7}, []joiner.ID{8, 9}, noon)
	for file, want := range map[string]joiner.RecoveryMarker{mark.Value(): mark, "{": {Plan: "unknown"}} {
		dir := tree(t, sound(t))
		if d := read(t, dir, ""); d.Restored {
			t.Errorf("without a recovery marker: %+v", d)
		}
		plant(t, dir, map[string]string{"member/" + restoredFile: file})
		d := read(t, dir, "")
		if d.Restore.Time = want.Time; !d.Restored || !reflect.DeepEqual(d.Restore, want) {
			t.Errorf("with %s: %+v", file, d.Restore)
		}
	}
}

// TestPlace: a restored member replaces the markers of a bootstrap record, but never any data.
func TestPlace(t *testing.T) {
	for _, separate := range []bool{false, true} {
		dir, walDir := recorded(t, nil), ""
		if separate {
			walDir = filepath.Join(t.TempDir(), "wal")
		}
		plant(t, dir, map[string]string{stagingName + "/left/by/a/killed/run": "x"})
		place := func() error {
			s, err := NewSite(dir, walDir)
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()

			data, log := s.Dirs()
			plant(t, data.Name(), map[string]string{"data/member/snap/db": database(t, "members")})
			if separate {
				plant(t, log.Name(), map[string]string{"wal/" + filepath.Base(seg0): wal(2, 3, 0)})
			} else {
				plant(t, data.Name(), map[string]string{"data/" + seg0: wal(2, 3, 0)})
			}

			return s.Place("data/member", "wal")
		}
		if err := place(); err != nil {
			t.Fatalf("separate %v: %v", separate, err)
		}
		if d := read(t, dir, walDir); d.State == joiner.DiskFresh || d.MemberID != 2 || d.Record == nil || !d.Record.Spent {
			t.Errorf("separate %v: %+v", separate, d)
		}
		if _, err := os.Stat(filepath.Join(dir, stagingName)); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("separate %v: left behind: %v", separate, err)
		}
		if err := place(); err == nil || !strings.Contains(err.Error(), "has the data of a member") {
			t.Errorf("separate %v: over data: %v", separate, err)
		}
	}
}
