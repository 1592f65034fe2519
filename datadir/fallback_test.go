package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestMarkFounder: the fallback copy of the bootstrap record survives the loss of the data directory. It is used only
// if the record itself is missing.
func TestMarkFounder(t *testing.T) {
	above := t.TempDir()
	dir := filepath.Join(above, "default")
	r := joiner.Record{Token: "t", MemberID: 7}
	for _, err := range []error{WriteRecord(dir, "", r), MarkFounder(dir, r)} {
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
	want := joiner.Record{Token: "t", MemberID: 7, Spent: true, Mark: dir + fallbackSuffix}
	if got := recordBeside(t, dir); got == nil || *got != want {
		t.Errorf("without the data directory: %+v, want %+v", got, want)
	}
	if err := os.Remove(want.Mark); err != nil {
		t.Fatal(err)
	}
	if got := recordBeside(t, dir); got != nil {
		t.Errorf("without the fallback copy: %+v", got)
	}
}

func recordBeside(t *testing.T, dir string) *joiner.Record {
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
		err := MarkFounder(dir, joiner.Record{Token: "u", MemberID: 8})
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
	if err := MarkFounder("/", joiner.Record{}); err != nil {
		t.Error(err)
	}
	if got := readFallback("/"); got != nil {
		t.Errorf("%+v", got)
	}
}
