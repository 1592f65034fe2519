package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
	"github.com/sttts/elastic-etcd/joiner"
)

var (
	noon  = time.Date(2026, 1, 2, 12, 0, 0, 0, time.FixedZone("", 3600))
	stamp = ".removed-20260102T110000Z"
	// ran is the WAL of a member that took part in its cluster.
	ran = string(forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 1).Bytes)
)

func TestArchive(t *testing.T) {
	dir := recorded(t, nil)
	plant(t, dir, map[string]string{seg0: ran, "member/snap/db": database(t, "members"), "lost+found/": ""})
	made, err := Archive(dir, "", noon)
	if want := []string{filepath.Join(dir, "member"+stamp)}; err != nil || !reflect.DeepEqual(made, want) {
		t.Fatalf("got %q, %v", made, err)
	}

	if _, err := os.Stat(filepath.Join(made[0], "wal", filepath.Base(seg0))); err != nil {
		t.Error(err)
	}

	if d := read(t, dir, ""); d.State != joiner.DiskFresh {
		t.Errorf("after it: %+v", d)
	}

	wantRecord(t, "after it", dir, true)
	if made, err := Archive(dir, "", noon); err != nil || made != nil {
		t.Errorf("again: %q, %v", made, err)
	}
}

// TestArchiveDamaged: data that would crash etcd is archived like any other. Read reports in advance
// whether that is possible.
func TestArchiveDamaged(t *testing.T) {
	for name, files := range map[string]map[string]string{
		"a flipped bit": sound(t, flipIn(wal1, "entry 7")),
		"no WAL":        {"member/snap/db": database(t, "members")},
		"no head":       {seg0: "", "member/snap/db": database(t, "members")},
	} {
		files["member"+removedAt(time.Now(), 1)], files["member"+removedAt(time.Now(), 2)] = "", ""
		dir := tree(t, files)
		if d := read(t, dir, ""); d.State != joiner.DiskDamaged || d.NoArchive != "" {
			t.Fatalf("%s: before: %+v", name, d)
		}
		made, err := Archive(dir, "", time.Now())
		if d := read(t, dir, ""); err != nil || len(made) != 1 || d.State != joiner.DiskFresh {
			t.Errorf("%s: %q, %v, then %+v", name, made, err, d)
		}
		plant(t, dir, files)
		if d := read(t, dir, ""); d.State != joiner.DiskDamaged || !strings.Contains(d.NoArchive, "3 archives") || !d.HasTooManyArchives {
			t.Errorf("%s: beside three archives: %+v", name, d)
		}
	}
}

// TestArchiveWALDir simulates a crash after the member directory was renamed, but before the separate WAL directory
// was. The remaining WAL is detected as data and archived too.
func TestArchiveWALDir(t *testing.T) {
	dir, walDir := withWALDir(t)
	if err := os.Rename(filepath.Join(dir, "member"), filepath.Join(dir, "member"+stamp)); err != nil {
		t.Fatal(err)
	}

	if d := read(t, dir, walDir); d.State != joiner.DiskData || d.MemberID != 1 {
		t.Errorf("half way: %+v", d)
	}

	made, err := Archive(dir, walDir+"/", noon)
	if want := []string{walDir + stamp}; err != nil || !reflect.DeepEqual(made, want) {
		t.Fatalf("got %q, %v", made, err)
	}

	if d := read(t, dir, walDir); d.State != joiner.DiskFresh || !d.Record.Spent {
		t.Errorf("after it: %+v", d)
	}
}

// TestLastArchive reads the member and cluster IDs of the newest archive, and the recovery marker of a
// restore in it.
func TestLastArchive(t *testing.T) {
	_, mark := joiner.RestoredFrom([]joiner.ID{7}, []joiner.ID{8, 9}, noon)
	for name, separate := range map[string]bool{"the default WAL directory": false, "a separate WAL directory": true} {
		dir, walDir := tree(t, map[string]string{seg0: ran}), ""
		if separate {
			dir, walDir = withWALDir(t)
		}
		plant(t, dir, map[string]string{"member/" + restoredFile: mark.Value(), "member.removed-20250102T110000Z/wal/0.wal": "older"})
		if _, err := Archive(dir, walDir, noon); err != nil {
			t.Fatal(err)
		}
		d := LastArchive(dir, walDir, noon)
		if d.MemberID != 1 || d.ClusterID != 2 || !slices.Equal(d.Restore.Former, mark.Former) {
			t.Errorf("%s: %+v", name, d)
		}
		if d := LastArchive(dir, walDir, noon.Add(time.Second)); d.ClusterID != 0 || d.Restored {
			t.Errorf("%s: older than asked for: %+v", name, d)
		}
	}

	if d := LastArchive(filepath.Join(t.TempDir(), "none"), "", time.Time{}); d.ClusterID != 0 {
		t.Errorf("without a data directory: %+v", d)
	}
}

// withWALDir returns a data directory and a WAL directory with different parents.
func withWALDir(t *testing.T) (dir, walDir string) {
	t.Helper()
	dir, walDir = recorded(t, nil), filepath.Join(t.TempDir(), "wal")
	plant(t, dir, map[string]string{"member/snap/db": database(t, "members")})
	plant(t, walDir, map[string]string{filepath.Base(seg0): ran})
	return dir, walDir
}

// TestArchiveNameTaken: if one of two directories cannot be moved, none is.
func TestArchiveNameTaken(t *testing.T) {
	dir, walDir := withWALDir(t)
	mkdir(t, walDir+stamp)
	made, err := Archive(dir, walDir, noon)
	if err == nil || made != nil || !strings.HasSuffix(err.Error(), "exists") {
		t.Errorf("got %q, %v", made, err)
	}
	if d := read(t, dir, walDir); d.State != joiner.DiskData || strings.Contains(list(t, dir), stamp) {
		t.Errorf("got %+v\n%s", d, list(t, dir))
	}
}

// TestMoveAllOrNone: if a move fails, for example because a directory disappeared, the
// earlier moves are reverted.
func TestMoveAllOrNone(t *testing.T) {
	dir := tree(t, map[string]string{"a/file": "", "b/file": ""})
	in := func(name string) string { return filepath.Join(dir, name) }
	before := list(t, dir)
	made, err := moveAll([]move{{in("a"), in("a.removed")}, {in("none"), in("none.removed")}})
	if !errors.Is(err, fs.ErrNotExist) || made != nil || list(t, dir) != before {
		t.Errorf("got %q, %v\n%s", made, err, list(t, dir))
	}
	made, err = moveAll([]move{{in("a"), in("a.removed")}, {in("b"), in("b.removed")}})
	if want := []string{in("a.removed"), in("b.removed")}; err != nil || !reflect.DeepEqual(made, want) {
		t.Errorf("got %q, %v", made, err)
	}
}

func TestArchiveWALDirInside(t *testing.T) {
	dir := tree(t, map[string]string{"member/waldir/" + filepath.Base(seg0): ran})
	made, err := Archive(dir, filepath.Join(dir, "member", "waldir"), noon)
	if err != nil || len(made) != 1 {
		t.Errorf("got %q, %v", made, err)
	}
	dir = tree(t, map[string]string{"x/" + seg0: ran})
	for _, walDir := range []string{dir, filepath.Join(dir, "x")} {
		if made, err := Archive(filepath.Join(dir, "x"), walDir, noon); err == nil || len(made) != 0 {
			t.Errorf("WAL directory %s over the data directory: %q, %v", walDir, made, err)
		}
	}
}

// removedAt returns the end of the path of an archive from some days earlier.
func removedAt(now time.Time, daysAgo int) string {
	return removedSuffix + now.AddDate(0, 0, -daysAgo).UTC().Format(stampFormat) + "/"
}

func TestArchiveTooMany(t *testing.T) {
	files := map[string]string{seg0: ran}
	for _, daysAgo := range []int{1, 2, 31, 400} {
		files["member"+removedAt(noon, daysAgo)] = ""
	}
	if made, err := Archive(tree(t, files), "", noon); err != nil || len(made) != 1 {
		t.Errorf("two recent ones: %q, %v", made, err)
	}

	files["member"+removedAt(noon, 29)] = ""
	dir := tree(t, files)
	before := list(t, dir)
	made, err := Archive(dir, "", noon)
	if !errors.Is(err, errTooManyArchives) || strings.Count(err.Error(), "member.removed-") != 3 || made != nil {
		t.Errorf("three recent ones: %q, %v", made, err)
	}

	if after := list(t, dir); after != before {
		t.Errorf("changed:\n%s", after)
	}
}

// TestArchiveTooManyWALs: if one of two directories cannot be moved, none is.
func TestArchiveTooManyWALs(t *testing.T) {
	dir, wals := tree(t, map[string]string{"member/snap/": ""}), t.TempDir()
	plant(t, wals, map[string]string{"wal/" + filepath.Base(seg0): ran,
		"wal" + removedAt(noon, 1): "", "wal" + removedAt(noon, 2): "", "wal" + removedAt(noon, 3): ""})
	made, err := Archive(dir, filepath.Join(wals, "wal"), noon)
	if err == nil || made != nil || !strings.Contains(list(t, dir), "member/snap") {
		t.Errorf("got %q, %v\n%s", made, err, list(t, dir))
	}
}

// TestArchiveUnused: archives of unused data are counted separately, so that they never prevent real data
// from being archived.
func TestArchiveUnused(t *testing.T) {
	dir := tree(t, nil)
	for i := range maxArchives + 1 {
		plant(t, dir, map[string]string{seg0: wal(1, 2, 0)})
		d := read(t, dir, "")
		made, err := Archive(dir, "", time.Now().Add(time.Duration(i)*time.Second))
		if full := i == maxArchives; full != (err != nil) || full != (d.NoArchive != "") || len(d.Archives) > 0 {
			t.Errorf("archive %d: %q, %v, before it %+v", i, made, err, d)
		}
	}

	plant(t, dir, map[string]string{seg0: ran})
	if made, err := Archive(dir, "", noon); err != nil || len(made) != 1 || !strings.HasSuffix(made[0], stamp) {
		t.Errorf("real data: %q, %v", made, err)
	}
}

// pair is the cluster that member 1 of the test data leaves.
var pair = joiner.Cluster{ID: 2, Members: []joiner.Member{{ID: 1}, {ID: 3, Name: "n3", PeerURLs: []string{"http://n3:2380"}}, {ID: 4, Learner: true}}}

func TestDepartureSample(t *testing.T) {
	sample, err := os.ReadFile("testdata/left-1.json")
	if err != nil {
		t.Fatal(err)
	}

	want := &joiner.Departure{Cluster: 0xc1, Member: 0xa1, Time: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC),
		Voters: []joiner.Voter{{ID: 0xa2, Name: "n2", PeerURLs: []string{"https://10.0.0.2:2380"}, ClientURLs: []string{"https://10.0.0.2:2379"}}}}
	for name, c := range map[string]struct {
		wal, record string
		want        *joiner.Departure
	}{
		"the sample":      {wal(0xa1, 0xc1, 0), string(sample), want},
		"another member":  {wal(0xa3, 0xc1, 0), string(sample), nil},
		"another cluster": {wal(0xa1, 0xc2, 0), string(sample), nil},
		"truncated":       {wal(0xa1, 0xc1, 0), string(sample[:60]), nil},
		"no voters":       {wal(0xa1, 0xc1, 0), `{"cluster_id":"c1","member_id":"a1"}`, nil},
	} {
		d := read(t, tree(t, map[string]string{seg0: c.wal, "member/" + departureFile: c.record}), "")
		if !reflect.DeepEqual(d.Departure, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, d.Departure, c.want)
		}
	}
}

// TestLeftArchives: a host leaves its cluster at a power-off, more than maxArchives times. The limit does not apply
// to these archives.
func TestLeftArchives(t *testing.T) {
	dir := tree(t, nil)
	var made []string
	for i := range maxArchives + 2 {
		plant(t, dir, map[string]string{seg0: ran})
		if err := RecordDeparture(dir, pair, 1, noon); err != nil {
			t.Fatal(err)
		}
		if d := read(t, dir, ""); d.Departure == nil || len(d.Departure.Voters) != 1 || d.Departure.Voters[0].ID != 3 {
			t.Fatalf("want member 3 as the only voter, got %+v", d.Departure)
		}
		paths, err := Archive(dir, "", noon.Add(time.Duration(i)*time.Hour))
		if err != nil || !strings.Contains(paths[0], leftSuffix) {
			t.Fatalf("archive %d: %q, %v", i, paths, err)
		}
		if _, err := os.Stat(filepath.Join(paths[0], departureFile)); err != nil {
			t.Errorf("the record is not in the archive: %v", err)
		}
		made = append(made, paths...)
	}

	if a := ReadLeftArchives(dir, ""); a.Count != len(made) || !slices.Equal(a.Paths, made) || a.Size == 0 {
		t.Errorf("got %+v, want %q", a, made)
	}

	plant(t, dir, map[string]string{seg0: ran})
	if d := read(t, dir, ""); d.Departure != nil || d.NoArchive != "" || !slices.Equal(d.Archives, made[len(made)-1:]) {
		t.Errorf("the next member: %+v", d)
	}

	if d := LastArchive(dir, "", noon); d.MemberID != 1 {
		t.Errorf("the last archive: %+v", d)
	}
}
