package datadir

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

var mine = joiner.BootstrapRecord{Token: "http://d/t", MemberID: 0xfedcba9876543210}

// recorded returns a data directory with a bootstrap record and these files.
func recorded(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := tree(t, files)
	write(t, dir, mine)
	return dir
}

func write(t *testing.T, dir string, r joiner.BootstrapRecord) {
	t.Helper()
	if err := WriteRecord(dir, "", r); err != nil {
		t.Fatal(err)
	}
}

func wantRecord(t *testing.T, when, dir string, spent bool) {
	t.Helper()
	r := read(t, dir, "").Record
	if r == nil || r.Spent != spent || r.Token != mine.Token || r.MemberID != mine.MemberID || r.Nonce == "" {
		t.Errorf("%s: record %+v, want spent %v", when, r, spent)
	}
}

func TestWriteRecord(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "lib", "data")
	write(t, dir, joiner.BootstrapRecord{Token: mine.Token, MemberID: mine.MemberID, Spent: true})
	wantRecord(t, "written", dir, false)
	want := "drwx------ .\n-rw------- elastic-etcd-founder.json\ndrwx------ member\n-rw------- member/elastic-etcd-founder"
	if got := list(t, dir); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}

	first := read(t, dir, "").Record.Nonce
	write(t, dir, mine)
	if got := read(t, dir, "").Record.Nonce; got != first {
		t.Errorf("the same record was written again: %q, %q", first, got)
	}

	write(t, dir, joiner.BootstrapRecord{Token: "another", MemberID: 1})
	if r := read(t, dir, "").Record; r.Token != "another" || r.MemberID != 1 || r.Spent || r.Nonce == first {
		t.Errorf("another: %+v", r)
	}

	if d := read(t, dir, ""); d.State != joiner.DiskFresh {
		t.Errorf("not fresh: %+v", d)
	}
}

// TestRecordSpent covers what can happen to a data directory after the record was written.
func TestRecordSpent(t *testing.T) {
	unspent := map[string]map[string]string{
		"nothing":                            nil,
		"a failed first start":               {"member/snap/db": database(t)},
		"a failed start, WAL directory made": {"member/snap/db": database(t), "member/wal/": "", "member/wal.tmp/": ""},
		"a mount point":                      {"lost+found/": ""},
	}
	for name, files := range unspent {
		wantRecord(t, name, recorded(t, files), false)
	}

	spent := map[string]map[string]string{
		"a WAL":                          {seg0: wal(1, 2, 0)},
		"a damaged WAL":                  {seg0: ""},
		"a WAL that is gone":             {"member/snap/db": database(t, "members")},
		"a WAL of etcd 2.3 that is gone": {"member/snap/": ""},
	}
	for name, files := range spent {
		dir := recorded(t, nil)
		plant(t, dir, files)
		wantRecord(t, name, dir, true)
	}
}

func TestRecordWithoutMember(t *testing.T) {
	for name, lose := range map[string]string{"rm -rf member": "member", "no marker": markerFile} {
		dir := recorded(t, nil)
		if err := os.RemoveAll(filepath.Join(dir, lose)); err != nil {
			t.Fatal(err)
		}
		wantRecord(t, name, dir, true)
	}

	other, dir := recorded(t, nil), recorded(t, nil)
	if err := os.Rename(filepath.Join(other, markerFile), filepath.Join(dir, markerFile)); err != nil {
		t.Fatal(err)
	}

	wantRecord(t, "another's member dir", dir, true)
	if err := os.Remove(filepath.Join(dir, recordFile)); err != nil {
		t.Fatal(err)
	}

	if r := read(t, dir, "").Record; r != nil {
		t.Errorf("marker alone: %+v", r)
	}
}

func TestRecordGarbage(t *testing.T) {
	nonce := `"nonce":"N"}`
	for name, content := range map[string]string{
		"empty": "", "text": "text", "null": "null", "a list": "[]", "no nonce": `{"token":"t","member_id":"1"}`,
		"a bad ID": `{"token":"t","member_id":"xyz",` + nonce,
		"oversize": `{"token":"` + strings.Repeat("t", maxFile) + `",` + nonce,
		"twice":    `{` + nonce + `{` + nonce,
		"spent":    `{"spent":true,` + nonce,
	} {
		dir := tree(t, map[string]string{recordFile: content, markerFile: "N\n"})
		if r := read(t, dir, "").Record; r == nil || !r.Spent {
			t.Errorf("%s: %+v", name, r)
		}
		if err := MarkSpent(dir); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}

	dir := tree(t, map[string]string{recordFile: `{"token":"t","member_id":"1",` + nonce, markerFile: "N"})
	if r := read(t, dir, "").Record; r == nil || r.Spent {
		t.Errorf("a good one for comparison: %+v", r)
	}
}

func TestMarkSpent(t *testing.T) {
	if err := MarkSpent(filepath.Join(t.TempDir(), "none")); err != nil {
		t.Errorf("no data directory: %v", err)
	}

	empty := t.TempDir()
	if err := MarkSpent(empty); err != nil || list(t, empty) != list(t, t.TempDir()) {
		t.Errorf("no record: %v, %s", err, list(t, empty))
	}

	dir := recorded(t, nil)
	var before os.FileInfo
	for i := range 2 {
		if err := MarkSpent(dir); err != nil {
			t.Fatal(err)
		}
		wantRecord(t, "marked", dir, true)
		after, err := os.Stat(filepath.Join(dir, recordFile))
		if err != nil {
			t.Fatal(err)
		}
		if i == 1 && !os.SameFile(before, after) {
			t.Error("written again though it was marked")
		}
		before = after
	}
}

// TestMarkRegistered: the discovery service's acknowledgement is stored only in an existing, unspent bootstrap
// record.
func TestMarkRegistered(t *testing.T) {
	empty := t.TempDir()
	if err := MarkRegistered(empty); err != nil || list(t, empty) != list(t, t.TempDir()) {
		t.Errorf("no record: %v, %s", err, list(t, empty))
	}

	dir := recorded(t, nil)
	if r := read(t, dir, "").Record; r.Registered {
		t.Errorf("registered from the start: %+v", r)
	}

	for range 2 {
		if err := MarkRegistered(dir); err != nil {
			t.Fatal(err)
		}
		wantRecord(t, "registered", dir, false)
		if r := read(t, dir, "").Record; !r.Registered {
			t.Errorf("not marked: %+v", r)
		}
	}

	if err := MarkSpent(dir); err != nil {
		t.Fatal(err)
	}

	wantRecord(t, "spent", dir, true)
	if r := read(t, dir, "").Record; !r.Registered {
		t.Errorf("the registration was lost: %+v", r)
	}
}

// TestWriteRecordCutOff recreates the files that a crash leaves after each step of WriteRecord. None of these states
// is read as an unspent record, and the next call writes one.
func TestWriteRecordCutOff(t *testing.T) {
	whole := recorded(t, nil)
	marker, err := os.ReadFile(filepath.Join(whole, markerFile))
	if err != nil {
		t.Fatal(err)
	}

	record, err := os.ReadFile(filepath.Join(whole, recordFile))
	if err != nil {
		t.Fatal(err)
	}

	for i, files := range []map[string]string{
		{"./": ""},
		{"member/": ""},
		{markerFile + ".tmp": string(marker[:3])},
		{markerFile: string(marker)},
		{markerFile: string(marker), recordFile + ".tmp": string(record[:9])},
	} {
		dir := tree(t, files)
		if r := read(t, dir, "").Record; r != nil {
			t.Errorf("step %d: %+v", i, r)
		}
		write(t, dir, mine)
		wantRecord(t, "after it", dir, false)
	}
}

// TestWriteRecordOverAnother makes WriteRecord fail while it replaces an existing record. The result must not look
// like the record of an etcd that has run.
func TestWriteRecordOverAnother(t *testing.T) {
	dir := recorded(t, nil)
	marker := filepath.Join(dir, markerFile)
	if err := os.Remove(marker); err != nil {
		t.Fatal(err)
	}
	plant(t, marker, map[string]string{"in the way": ""})
	if err := WriteRecord(dir, "", joiner.BootstrapRecord{Token: mine.Token, MemberID: 1}); err == nil {
		t.Fatal("no error")
	}
	if r := read(t, dir, "").Record; r != nil {
		t.Errorf("half way: %+v", r)
	}
}

func TestWriteRecordAtOnce(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			if err := WriteRecord(dir, "", mine); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	wantRecord(t, "written by eight", dir, false)
}

// TestWriteRecordLinks: root does not write through links that lead out of the data directory, because
// another user may have planted them.
func TestWriteRecordLinks(t *testing.T) {
	for _, name := range []string{recordFile, markerFile, recordFile + ".tmp", markerFile + ".tmp", "member"} {
		victim := filepath.Join(t.TempDir(), "victim")
		plant(t, victim, map[string]string{"file": "precious"})
		dir := tree(t, map[string]string{"./": ""})
		target := victim
		if name != "member" {
			target = filepath.Join(victim, "file")
			plant(t, dir, map[string]string{"member/": ""})
		}
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
		err := WriteRecord(dir, "", mine)
		if got, _ := os.ReadFile(filepath.Join(victim, "file")); string(got) != "precious" || strings.Contains(list(t, victim), "founder") {
			t.Errorf("%s: %v, wrote to %s: %q", name, err, list(t, victim), got)
		}
		if name == "member" && (!errors.Is(err, ErrLink) || !strings.Contains(err.Error(), victim)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A link inside the data directory is allowed. A link without a target is an error.
func TestWriteRecordLinkInside(t *testing.T) {
	dir := tree(t, map[string]string{"real/": ""})
	if err := os.Symlink("real", filepath.Join(dir, "member")); err != nil {
		t.Fatal(err)
	}
	write(t, dir, mine)
	wantRecord(t, "by a link inside", dir, false)
	if err := os.RemoveAll(filepath.Join(dir, "real")); err != nil {
		t.Fatal(err)
	}
	if err := WriteRecord(dir, "", mine); !errors.Is(err, ErrLink) {
		t.Errorf("to nowhere: %v", err)
	}
}

func TestWriteRecordThroughLink(t *testing.T) {
	dir := tree(t, map[string]string{"./": ""})
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	write(t, link, mine)
	wantRecord(t, "through a link", link, false)
}

func TestWriteRecordErrors(t *testing.T) {
	dir := tree(t, map[string]string{"file": ""})
	for _, path := range []string{filepath.Join(dir, "file"), filepath.Join(dir, "file", "data"), "a\x00b"} {
		if err := WriteRecord(path, "", mine); err == nil {
			t.Errorf("%q: no error", path)
		}
	}
}

// TestOwner: files that root creates belong to the owner of the data directory, because etcd runs as that
// user.
func TestOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("NOT TESTED: to give files away needs root (.ci/run has it)")
	}

	dir := filepath.Join(t.TempDir(), "lib")
	mkdir(t, dir)
	if err := os.Chown(dir, 4321, 8765); err != nil {
		t.Fatal(err)
	}

	data := filepath.Join(dir, "a", "data")
	write(t, data, mine)
	if err := MarkSpent(data); err != nil {
		t.Fatal(err)
	}

	err := filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if err != nil {
			return err
		}
		if s := info.Sys().(*syscall.Stat_t); s.Uid != 4321 || s.Gid != 8765 {
			t.Errorf("%s belongs to %d:%d", path, s.Uid, s.Gid)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func FuzzRecord(f *testing.F) {
	good, err := json.Marshal(joiner.BootstrapRecord{Token: "t", MemberID: 1, Nonce: "N"})
	if err != nil {
		f.Fatal(err)
	}

	for _, s := range []string{string(good), "", "{}", `{"spent":1}`, `{"nonce":null}`, "\xff", strings.Repeat("[", 1000)} {
		f.Add(s, "N\n")
		f.Add(s, "")
	}

	f.Fuzz(func(t *testing.T, record, marker string) {
		dir := tree(t, map[string]string{recordFile: record, markerFile: marker})
		r := read(t, dir, "").Record
		if r == nil || !r.Spent && (r.Nonce == "" || strings.TrimSpace(marker) != r.Nonce) {
			t.Errorf("record %q, marker %q: %+v", record, marker, r)
		}
	})
}

// TestWALMarker: etcd 3 deletes the marker in the WAL directory when it creates its WAL. The loss of a WAL is
// therefore detected wherever the WAL directory was, even if an empty mount point is left.
func TestWALMarker(t *testing.T) {
	for _, elsewhere := range []bool{false, true} {
		dir, wal := filepath.Join(t.TempDir(), "data"), ""
		at := filepath.Join(dir, "member", "wal")
		if elsewhere {
			wal = filepath.Join(t.TempDir(), "wal")
			at = wal
		}
		r := mine
		r.WALMarker = true
		if err := WriteRecord(dir, wal, r); err != nil {
			t.Fatal(err)
		}
		if err := os.Mkdir(filepath.Join(dir, "member", "snap"), 0o700); err != nil { // as after a failed start of etcd 3.6
			t.Fatal(err)
		}
		wantSpent(t, dir, wal, false)
		if err := os.RemoveAll(at); err != nil {
			t.Fatal(err)
		}
		wantSpent(t, dir, wal, true)
		if err := os.Mkdir(at, 0o700); err != nil {
			t.Fatal(err)
		}
		wantSpent(t, dir, wal, true)
	}
}

// TestWALMarkerDeleted: etcd deletes the marker before its WAL is in place. Only the database shows
// whether it got any further.
func TestWALMarkerDeleted(t *testing.T) {
	const db = "member/snap/db"
	for name, c := range map[string]struct {
		files map[string]string
		lose  string
		spent bool
	}{
		"etcd failed to rename its WAL":          {files: map[string]string{db: database(t), "member/wal.tmp/" + filepath.Base(seg0): wal(1, 2, 0)}},
		"etcd ran, and committed no member yet":  {files: map[string]string{db: database(t, "key")}, spent: true},
		"the database is lost too":               {files: map[string]string{"member/snap/": ""}, spent: true},
		"the database is truncated":              {files: map[string]string{db: ""}, spent: true},
		"etcd failed after member/ was replaced": {files: map[string]string{db: database(t)}, lose: markerFile, spent: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir, r := filepath.Join(t.TempDir(), "data"), mine
			r.WALMarker = true
			if err := WriteRecord(dir, "", r); err != nil {
				t.Fatal(err)
			}
			plant(t, dir, c.files)
			for _, lost := range []string{defaultWAL, cmp.Or(c.lose, defaultWAL)} {
				if err := os.RemoveAll(filepath.Join(dir, lost)); err != nil {
					t.Fatal(err)
				}
			}
			wantSpent(t, dir, "", c.spent)
		})
	}
}

func wantSpent(t *testing.T, dir, wal string, spent bool) {
	t.Helper()
	d, err := Read(dir, wal)
	if err != nil || d.State != joiner.DiskFresh || d.Record == nil || d.Record.Spent != spent {
		t.Fatalf("got %+v, record %+v, %v; want a record, spent %t", d, d.Record, err, spent)
	}
}

// TestRecordRun: if etcd ran without a record, or with that of another token, a spent
// record is written before the data is archived.
func TestRecordRun(t *testing.T) {
	data := map[string]string{seg0: wal(1, 2, 0), "member/snap/db": database(t, "members")}
	kept := recorded(t, data)
	other := recorded(t, data)
	write(t, other, joiner.BootstrapRecord{Token: "another", MemberID: 6})
	for name, dir := range map[string]string{"none": tree(t, data), "another token's": recorded(t, data), "another member's": other} {
		if err := RecordRun(dir, "another", 7); err != nil {
			t.Fatal(err)
		}
		if _, err := Archive(dir, "", noon); err != nil {
			t.Fatal(err)
		}
		if d := read(t, dir, ""); d.State != joiner.DiskFresh || d.Record == nil || !d.Record.Spent || d.Record.Token != "another" || d.Record.MemberID != 7 {
			t.Errorf("%s: %+v, record %+v", name, d, d.Record)
		}
	}

	for _, member := range []joiner.ID{0, mine.MemberID} {
		if err := RecordRun(kept, mine.Token, member); err != nil {
			t.Fatal(err)
		}
	}

	if _, err := Archive(kept, "", noon); err != nil {
		t.Fatal(err)
	}

	wantRecord(t, "its own", kept, true)
}

// TestMarkInitialMember: the fallback copy of the bootstrap record survives the loss of the data directory. It is used only
// if the record itself is missing.
func TestMarkInitialMember(t *testing.T) {
	above := t.TempDir()
	dir := filepath.Join(above, "default")
	r := joiner.BootstrapRecord{Token: "t", MemberID: 7}
	for _, err := range []error{WriteRecord(dir, "", r), MarkInitialMember(dir, r)} {
		if err != nil {
			t.Fatal(err)
		}
	}

	if got := recordBeside(t, dir); got == nil || got.Spent || got.Mark != "" {
		t.Errorf("beside a record: %+v", got)
	}

	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}

	want := joiner.BootstrapRecord{Token: "t", MemberID: 7, Spent: true, Mark: dir + fallbackSuffix}
	if got := recordBeside(t, dir); got == nil || !reflect.DeepEqual(*got, want) {
		t.Errorf("without the data directory: %+v, want %+v", got, want)
	}

	if err := os.Remove(want.Mark); err != nil {
		t.Fatal(err)
	}

	if got := recordBeside(t, dir); got != nil {
		t.Errorf("without the fallback copy: %+v", got)
	}
}

func recordBeside(t *testing.T, dir string) *joiner.BootstrapRecord {
	t.Helper()
	d, err := Read(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	return d.Record
}

// TestHostileFallbackIsIgnored: any other file in place of the fallback copy is ignored. Symlinks are neither
// read nor written through.
func TestHostileFallbackIsIgnored(t *testing.T) {
	for name, plant := range map[string]func(path, other string) error{
		"a link":      func(path, other string) error { return os.Symlink(other, path) },
		"a directory": func(path, _ string) error { return os.Mkdir(path, 0o700) },
		"no JSON":     func(path, _ string) error { return os.WriteFile(path, []byte("{"), 0o600) },
		"too long":    func(path, _ string) error { return os.WriteFile(path, make([]byte, maxFile+1), 0o600) },
	} {
		above := t.TempDir()
		dir, other := filepath.Join(above, "default"), filepath.Join(above, "other")
		secret := `{"token":"t","member_id":"7"}`
		if err := os.WriteFile(other, []byte(secret), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := plant(dir+fallbackSuffix, other); err != nil {
			t.Fatal(err)
		}
		if got := recordBeside(t, dir); got != nil {
			t.Errorf("%s: %+v", name, got)
		}
		err := MarkInitialMember(dir, joiner.BootstrapRecord{Token: "u", MemberID: 8})
		if isDir := name == "a directory"; (err != nil) != isDir {
			t.Errorf("%s: %v", name, err)
		}
		if b, err := os.ReadFile(other); err != nil || string(b) != secret {
			t.Errorf("%s: wrote %q through it, %v", name, b, err)
		}
	}
}

// TestNoFallbackForRootDirectory: the data directory "/" has no parent, and therefore no fallback copy.
func TestNoFallbackForRootDirectory(t *testing.T) {
	if err := MarkInitialMember("/", joiner.BootstrapRecord{}); err != nil {
		t.Error(err)
	}
	if got := readFallback("/"); got != nil {
		t.Errorf("%+v", got)
	}
}
