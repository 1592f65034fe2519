package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// TestBeforeRemoval: a host keeps snapshots if their directory is configured, or the timer is
// enabled.
func TestBeforeRemoval(t *testing.T) {
	timed := t.TempDir()
	link := filepath.Join(timed, snapshotTimer)
	if err := os.MkdirAll(filepath.Dir(link), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("/usr/lib/systemd/system/elastic-etcd-snapshot.timer", link); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		root string
		env  environ.Vars
		dir  string
		keep int
	}{
		{t.TempDir(), nil, "", 7},
		{timed, nil, "/var/backups/etcd", 7},
		{timed, environ.Vars{"ELASTIC_ETCD_SNAPSHOT_KEEP=3"}, "/var/backups/etcd", 3},
		{t.TempDir(), environ.Vars{"ELASTIC_ETCD_SNAPSHOT_DIR=/srv", "ELASTIC_ETCD_SNAPSHOT_KEEP=0"}, "/srv", 7},
	} {
		if got := BeforeRemoval(c.env, c.root); got.Dir != c.dir || got.Keep != c.keep {
			t.Errorf("%q: %q, %d", c.env, got.Dir, got.Keep)
		}
	}
}

// TestRunProgram: a program gets the path as one argument, and no passwords.
func TestRunProgram(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "program")
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho \"$# $1\"\nenv\nexit 3\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	env := environ.Vars{"ELASTIC_ETCD_PASSWORD=secret", "ETCD_NAME=n1", "KEY=kept"}
	err := RunProgram(t.Context(), program, "a path; with spaces", env, &out)
	if err == nil || !strings.Contains(err.Error(), "exit status 3") || !strings.HasPrefix(out.String(), "1 a path; with spaces\n") {
		t.Errorf("%v: %s", err, out.String())
	}
	if strings.Contains(out.String(), "ETCD") || !strings.Contains(out.String(), "KEY=kept") {
		t.Errorf("the environment is %s", out.String())
	}
}
