package datadir

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/raftlog"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	seg0 = "member/wal/0000000000000000-0000000000000000.wal"
	seg1 = "member/wal/0000000000000001-0000000000002711.wal"
)

func TestReadFresh(t *testing.T) {
	for name, files := range map[string]map[string]string{
		"no directory":                  nil,
		"empty":                         {"./": ""},
		"a mount point":                 {"lost+found/": ""},
		"empty WAL directory":           {"member/wal/": ""},
		"allocated ahead":               {"member/wal/0.tmp": "", "member/wal/1.tmp": ""},
		"cut off while making the WAL":  {"member/wal.tmp/0000000000000000-0000000000000000.wal": ""},
		"failed first start of etcd 2":  {"member/": ""},
		"failed first start of etcd 3":  {"member/snap/db": database(t)},
		"cut off at the database":       {"member/snap/db": ""},
		"archives":                      {"member.removed-20260101T000000Z/wal/0000000000000000-0000000000000000.wal": ""},
		"other files":                   {"member/wal/lost+found/": "", "proxy/": "", "member/snap/tmp123": "x"},
		"a file of another application": {"data.json": "{}"},
	} {
		want := joiner.Disk{State: joiner.DiskFresh}
		data := tree(t, files)
		if name == "archives" {
			want.Archives = []string{filepath.Join(data, "member.removed-20260101T000000Z")}
		}
		if d := read(t, data, ""); !reflect.DeepEqual(d, want) {
			t.Errorf("%s: %+v", name, d)
		}
	}
}

func TestReadData(t *testing.T) {
	want := joiner.Disk{State: joiner.DiskData, MemberID: 0xfedcba9876543210, ClusterID: 0x8000000000000001, Unused: true}
	good := wal(0xfedcba9876543210, 0x8000000000000001, 0)
	for name, files := range map[string]map[string]string{
		"one segment":     {seg0: good},
		"with a database": {seg0: good, "member/snap/db": database(t, "members")},
	} {
		want := want
		if files["member/snap/db"] != "" {
			want.ClusterVersion = joiner.Version{Major: 3}
		}
		if d := read(t, tree(t, files), ""); !reflect.DeepEqual(d, want) {
			t.Errorf("%s: %+v", name, d)
		}
	}
}

func TestReadWALDir(t *testing.T) {
	walDir := t.TempDir()
	data := tree(t, map[string]string{seg0: wal(1, 2, 0)})
	if d := read(t, data, walDir); d.State != joiner.DiskFresh {
		t.Errorf("empty WAL directory: %+v", d)
	}
	plant(t, walDir, map[string]string{filepath.Base(seg0): wal(3, 4, 0)})
	for _, data := range []string{data, filepath.Join(t.TempDir(), "none")} {
		if d := read(t, data, walDir); d.MemberID != 3 || d.ClusterID != 4 {
			t.Errorf("WAL directory of another: %+v", d)
		}
	}
}

// TestReadWALElsewhere: an administrator sets a WAL directory, and leaves the WAL where it was.
func TestReadWALElsewhere(t *testing.T) {
	data := tree(t, map[string]string{seg0: wal(1, 2, 0), "member/snap/db": database(t, "members")})
	if d := read(t, data, t.TempDir()); d.State != joiner.DiskDamaged || !strings.Contains(d.Detail, "move it there") {
		t.Errorf("%+v", d)
	}
}

func TestReadDamaged(t *testing.T) {
	good := wal(1, 2, 0)
	for name, c := range map[string]struct{ file, content, want string }{
		"empty WAL":               {seg0, "", "it ends before its metadata"},
		"zeros":                   {seg0, strings.Repeat("\x00", 4096), "found zeros instead of the metadata"},
		"text":                    {seg0, strings.Repeat("text", 64), "instead of the metadata"},
		"cut off":                 {seg0, good[:20], "it ends before its metadata"},
		"flipped bit":             {seg0, flip(good, strings.LastIndex(strings.TrimRight(good, "\x00"), "\x02")), "checksum"},
		"endless record":          {seg0, "\xff\xff\xff\xff\xff\xff\xff\x7f", "found no valid record instead of the metadata"},
		"wrong order":             {seg0, good[16:], "found a record of another type instead of type 4"},
		"no IDs":                  {seg0, wal(0, 0, 0), "no member or cluster ID"},
		"a directory":             {seg0 + "/", "", "not a regular file"},
		"lost WAL":                {"member/snap/db", database(t, "members"), "belongs to a member that ran"},
		"lost, removed":           {"member/snap/db", database(t, "members_removed"), "belongs to a member that ran"},
		"lost all but WAL":        {seg1, wal(1, 2, 0xdeadbeef), "the WAL begins with entry 10001"},
		"lost, of etcd 2":         {"member/snap/0000000000000002-0000000000002711.snap", "x", "is a snapshot of a member that ran"},
		"broken database":         {"member/snap/db", strings.Repeat("garbage!", 4096), "cannot be read"},
		"database cut off":        {"member/snap/db", database(t, "members")[:8192], "cannot be read"},
		"database is a directory": {"member/snap/db/", "", "is not a regular file"},
	} {
		d := read(t, tree(t, map[string]string{c.file: c.content}), "")
		if d.State != joiner.DiskDamaged || !strings.Contains(d.Detail, c.want) || (d.MemberID == 1) != (c.file == seg1) || (d.ClusterID == 2) != (c.file == seg1) {
			t.Errorf("%s: %+v, want %s", name, d, c.want)
		}
	}
}

func flip(s string, at int) string { return s[:at] + string(s[at]^4) + s[at+1:] }

// TestReadNeverWaits replaces every file that is read by a pipe, on which a read could
// block.
func TestReadNeverWaits(t *testing.T) {
	for name, state := range map[string]joiner.DiskState{
		seg0: joiner.DiskDamaged, "member/snap/db": joiner.DiskDamaged, recordFile: joiner.DiskFresh, markerFile: joiner.DiskFresh,
	} {
		data := recorded(t, map[string]string{"member/wal/": "", "member/snap/x": "", "member/snap/db": ""})
		path := filepath.Join(data, name)
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
		if err := syscall.Mkfifo(path, 0o600); err != nil {
			t.Fatal(err)
		}
		if d := read(t, data, ""); d.State != state || d.Record == nil || !d.Record.Spent {
			t.Errorf("%s: %+v", name, d)
		}
	}
}

func TestReadErrors(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	plant(t, filepath.Dir(file), map[string]string{"file": ""})
	for name, c := range map[string]struct{ data, wal, want string }{
		"a file":                   {file, "", "data directory: open " + file + ": not a directory"},
		"below a file":             {file + "/data", "", "not a directory"},
		"member is a file":         {tree(t, map[string]string{"member": ""}), "", "not a directory"},
		"the WAL directory a file": {t.TempDir(), file, "WAL directory: open " + file + ": not a directory"},
		"too long":                 {"/" + strings.Repeat("x", 300), "", "file name too long"},
		"no path of this kind":     {"a\x00b", "", "invalid argument"},
	} {
		if _, err := Read(c.data, c.wal); err == nil || !strings.HasSuffix(strings.ReplaceAll(err.Error(), "readdirent", "open"), c.want) {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
}

func TestReadDenied(t *testing.T) {
	for _, closed := range []string{".", "member", "member/wal", "member/snap", seg0, recordFile} {
		t.Run(closed, func(t *testing.T) {
			data, err := os.MkdirTemp("", "datadir") // other users cannot enter t.TempDir
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { os.RemoveAll(data) })

			files := map[string]string{"member/snap/": "", recordFile: "{}"}
			if closed == seg0 {
				files[seg0] = wal(1, 2, 0)
			} else if closed != "member/snap" {
				files["member/wal/"] = ""
			}

			plant(t, data, files)
			open(t, data)
			if err := os.Chmod(filepath.Join(data, closed), 0); err != nil {
				t.Fatal(err)
			}

			unprivileged(t)
			if _, err := Read(data, ""); err == nil || !strings.Contains(err.Error(), "permission denied") {
				t.Errorf("got %v", err)
			}
		})
	}
}

// open lets every user read everything below dir.
func open(t *testing.T, dir string) {
	t.Helper()
	err := filepath.Walk(dir, func(path string, _ os.FileInfo, err error) error {
		if err == nil {
			err = os.Chmod(path, 0o755)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestReadRunningBeforeTheWAL(t *testing.T) {
	data := tree(t, map[string]string{"member/snap/db": database(t)})
	db, err := bolt.Open(filepath.Join(data, "member/snap/db"), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}

	if d := read(t, data, ""); !d.Running || d.State != joiner.DiskFresh {
		t.Errorf("got %+v", d)
	}

	if err := db.Close(); err != nil {
		t.Fatal(err)
	}

	if d := read(t, data, ""); d.Running {
		t.Errorf("after the database was closed: %+v", d)
	}
}

// FuzzDecode decodes arbitrary content as a WAL.
func FuzzDecode(f *testing.F) {
	good := wal(1, 2, 0)
	for i := range good {
		f.Add([]byte(good[:i]))
		f.Add([]byte(flip(good, i)))
	}
	f.Add([]byte("\xff\xff\xff\xff\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, b []byte) {
		member, cluster, err := raftlog.ReadIDs(strings.NewReader(string(b)))
		if (err == nil) != (member != 0 && cluster != 0) {
			t.Errorf("%x %x %v", member, cluster, err)
		}
	})
}

func TestDamageOfASegment(t *testing.T) {
	good := wal(1, 2, 0)
	for content, want := range map[string]string{
		"":                            "it ends before its metadata: EOF",
		good[:4]:                      "it ends before its metadata: unexpected EOF",
		good[:8]:                      "it ends before its metadata: EOF",
		good[:10]:                     "it ends before its metadata: unexpected EOF",
		good[:16]:                     "it ends before its metadata: EOF",
		good[:16] + good:              "found a record of another type instead of type 1",
		frame([]byte{0xff}):           "record: invalid protobuf field",
		frame(make([]byte, 4097)):     "found no valid record instead of the metadata",
		wal(1, 2, 7)[:16] + good[16:]: "the checksum of its metadata is wrong",
	} {
		if got := read(t, tree(t, map[string]string{seg0: content}), "").Detail; !strings.Contains(got, want) {
			t.Errorf("the damage of %.40q is %q, want %q", content, got, want)
		}
	}
}
