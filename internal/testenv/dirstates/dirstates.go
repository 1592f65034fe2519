// Package dirstates puts etcd's data directory and WAL directory into each state that a wrong setting can cause.
package dirstates

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// State is what a path leads to.
type State string

// The states.
const (
	Missing  State = "missing"
	Empty    State = "empty"
	File     State = "file"
	Dangling State = "dangling"
	Sound    State = "sound"

	WithLog State = "with-log" // a sound data directory that also has a WAL at the default path
	Unset   State = "unset"    // no WAL directory is configured
)

// Pair has the states of a member's two directories.
type Pair struct{ Data, WAL State }

func (p Pair) String() string { return "data=" + string(p.Data) + ",wal=" + string(p.WAL) }

// HasData reports whether either directory has files of the member.
func (p Pair) HasData() bool { return p.Data == Sound || p.Data == WithLog || p.WAL == Sound }

// All returns every pair.
func All() (pairs []Pair) {
	for _, data := range []State{Missing, Empty, File, Dangling, Sound, WithLog} {
		for _, wal := range []State{Missing, Empty, File, Dangling, Sound, Unset} {
			pairs = append(pairs, Pair{Data: data, WAL: wal})
		}
	}
	return pairs
}

// Create makes the directories side by side. files has the contents of a sound data directory, by relative path.
func (p Pair) Create(t testing.TB, files map[string]string) (dataDir, walDir string) {
	t.Helper()
	data, wal := map[string]string{}, map[string]string{}
	for name, content := range files {
		segment, isLog := strings.CutPrefix(name, "member/wal/")
		if isLog {
			wal[segment] = content
		}
		if !isLog || p.Data == WithLog {
			data[name] = content
		}
	}

	dir := t.TempDir()
	return p.Data.create(t, filepath.Join(dir, "data"), data), p.WAL.create(t, filepath.Join(dir, "wal"), wal)
}

func (s State) create(t testing.TB, path string, files map[string]string) string {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}

	switch s {
	case Unset:
		return ""
	case Missing:
	case Empty:
		must(os.Mkdir(path, 0o700))
	case File:
		must(os.WriteFile(path, []byte("text"), 0o600))
	case Dangling:
		must(os.Symlink(path+"-target", path))
	case Sound, WithLog:
		for name, content := range files {
			must(os.MkdirAll(filepath.Dir(filepath.Join(path, name)), 0o700))
			must(os.WriteFile(filepath.Join(path, name), []byte(content), 0o600))
		}
	}
	return path
}
