package filering

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

var noon = time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)

// keep writes a file for each label, with times one second apart, and returns the labels of the files that remain in
// the ring.
func keep(t *testing.T, r Ring, labels string) string {
	t.Helper()
	for i, l := range strings.Fields(labels) {
		if err := r.Keep(Name(noon.Add(time.Duration(i)*time.Second), l), []byte("0123456789")); err != nil {
			t.Fatal(err)
		}
	}

	names, err := r.Names()
	if err != nil {
		t.Fatal(err)
	}

	var left []string
	for _, name := range names {
		left = append(left, strings.TrimSuffix(strings.TrimPrefix(label(name), "-"), extension))
	}

	return strings.Join(left, " ")
}

func TestBounds(t *testing.T) {
	for _, c := range []struct {
		name         string
		files        int
		bytes        int64
		labels, want string
	}{
		{"there is room", 4, 100, "a b c", "a b c"},
		{"too many files", 3, 100, "a b c d e", "c d e"},
		{"too many bytes", 9, 25, "a b c d", "c d"},
		{"the same again and again: the first and the last stay", 9, 900, "a b b b b b", "a b b"},
		{"the same, but not in a row", 9, 900, "a b a b a b", "a b a b a b"},
	} {
		if got := keep(t, Ring{Dir: filepath.Join(t.TempDir(), "new"), Files: c.files, Bytes: c.bytes}, c.labels); got != c.want {
			t.Errorf("%s: %q stay, want %q", c.name, got, c.want)
		}
	}
}

func TestPrivate(t *testing.T) {
	r := Ring{Dir: filepath.Join(t.TempDir(), "new"), Files: 1, Bytes: 100}
	keep(t, r, "a")
	for path, want := range map[string]os.FileMode{r.Dir: 0o700 | os.ModeDir, filepath.Join(r.Dir, Name(noon, "a")): 0o600} {
		if info, err := os.Stat(path); err != nil || info.Mode() != want {
			t.Errorf("%s: %v, mode %v, want %v", path, err, info.Mode(), want)
		}
	}
}

func TestTooLarge(t *testing.T) {
	r := Ring{Dir: t.TempDir(), Files: 9, Bytes: 15}
	keep(t, r, "a")
	if err := r.Keep(Name(noon, "b"), make([]byte, 16)); err == nil || !strings.Contains(err.Error(), "16 bytes") {
		t.Errorf("got %v", err)
	}
	if got := keep(t, r, ""); got != "a" {
		t.Errorf("%q stay", got)
	}
}

// The temporary file of a killed process is deleted after an hour. A file that is being written is kept.
func TestUnfinished(t *testing.T) {
	r := Ring{Dir: t.TempDir(), Files: 9, Bytes: 100}
	old, fresh := filepath.Join(r.Dir, ".new-1"), filepath.Join(r.Dir, ".new-2")
	for _, path := range []string{old, fresh} {
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	long := time.Now().Add(-2 * time.Hour)
	if err := os.Chtimes(old, long, long); err != nil {
		t.Fatal(err)
	}

	if got := keep(t, r, "a"); got != "a" {
		t.Errorf("%q are listed", got)
	}

	if _, err := os.Stat(old); !os.IsNotExist(err) {
		t.Errorf("the old one is there: %v", err)
	}

	if _, err := os.Stat(fresh); err != nil {
		t.Errorf("the fresh one is gone: %v", err)
	}
}

// If the clock was ahead earlier, or is behind now, the newest file gets a name that sorts before the others. It must
// be kept anyway.
func TestNewestStaysUnderAWrongClock(t *testing.T) {
	now := time.Now()
	for what, labels := range map[string][]string{"in a row": {"add", "add", "add"}, "full": {"a", "b", "c", "d"}} {
		r := Ring{Dir: t.TempDir(), Files: 3, Bytes: 100}
		for i, label := range labels {
			name := Name(now.Add(-time.Duration(i)*time.Hour), label)
			if i == 2 {
				name = Name(now.Add(-time.Minute), label) // between the first two
			}
			if err := r.Keep(name, []byte("{}")); err != nil {
				t.Fatal(err)
			}
			if names, _ := r.Names(); !slices.Contains(names, name) || len(names) > r.Files {
				t.Errorf("%s: after %s, the ring has %q", what, name, names)
			}
		}
	}
}
