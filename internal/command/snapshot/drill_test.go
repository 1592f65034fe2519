package snapshot

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func v3(minor int64) joiner.Version { return joiner.Version{Major: 3, Minor: minor} }

func TestChoosesTheOldestEtcdThatFits(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	if _, err := FindEtcds(t.Context(), "", nil); exit.Code(err) != joiner.ExitNeedsHuman {
		t.Errorf("without any etcd: %v", err)
	}

	installed := []etcdbin.Package{{Etcd: "new", Minor: v3(7)}, {Etcd: "old", Minor: v3(5)}}
	if _, err := FindEtcds(t.Context(), "/nonexistent", installed); err == nil {
		t.Error("a package replaced the etcd that was asked for")
	}

	all, err := FindEtcds(t.Context(), "", installed)
	if err != nil {
		t.Fatal(err)
	}

	for minor, want := range map[int64]string{4: "old", 5: "old", 6: "new", 7: "new", 8: ""} {
		if got, err := chooseEtcd(all, v3(minor)); got.Path != want || (err != nil) != (want == "") {
			t.Errorf("3.%d: %v, %v", minor, got, err)
		}
	}
}

func tempDirIn(t *testing.T, parent string) *tempDir {
	t.Helper()
	d, err := newTempDir(parent)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.remove)
	return d
}

func TestOnlyAbandonedDirectoriesAreDeleted(t *testing.T) {
	parent := t.TempDir()
	running, abandoned, renamed := tempDirIn(t, parent), tempDirIn(t, parent), tempDirIn(t, parent)
	similar, link, kept := filepath.Join(parent, dirPrefix+"1"), filepath.Join(parent, dirPrefix+"2"), renamed.path+".keep"
	err := errors.Join(abandoned.locked.Close(), renamed.locked.Close(), os.Rename(renamed.path, kept), os.Mkdir(similar, 0o700), os.Symlink(kept, link))
	if err != nil {
		t.Fatal(err)
	}

	tempDirIn(t, parent)
	for path, want := range map[string]bool{running.path: true, abandoned.path: false, similar: true, filepath.Join(link, markerFile): true} {
		if isOwn(path) != want {
			t.Errorf("%s should exist: %t", path, want)
		}
	}
}

func TestExitOfEtcdIsExplained(t *testing.T) {
	for script, want := range map[string]struct {
		code int
		text string
	}{
		`echo '{"level":"panic","msg":"bad lease","stacktrace":"x"}'; echo main.go:1; exit 2`: {joiner.ExitNeedsHuman, `"msg":"bad lease"`},
		`echo one; echo two`:                   {joiner.ExitNeedsHuman, "(exit status 0): two"},
		`echo no space left on device; exit 1`: {joiner.ExitNotNow, "no space"},
		`kill -9 $$`:                           {joiner.ExitNotNow, "out of memory"},
	} {
		dir := tempDirIn(t, t.TempDir())
		program := Etcd{Path: filepath.Join(dir.path, "etcd")}
		if err := os.WriteFile(program.Path, []byte("#!/bin/sh\n"+script), 0o700); err != nil {
			t.Fatal(err)
		}
		etcd, err := startEtcd(t.Context(), program, dir)
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = etcd.read(1)
		etcd.stop()
		if err = failed(t.Context(), err); exit.Code(err) != want.code || !strings.Contains(err.Error(), want.text) {
			t.Errorf("%s: status %d: %v", script, exit.Code(err), err)
		}
	}
}
