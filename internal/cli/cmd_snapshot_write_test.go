package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/command/snapshot"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/internal/testenv/fakering"
)

// encryptedRing returns a directory in which /key has each revision as its value: up to 3 in a snapshot, and up to 5 in
// changes.
func encryptedRing(t *testing.T) (dir, identityFlag string) {
	identity, err := agekeys.NewClassic()
	if err != nil {
		t.Fatal(err)
	}
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(identity.String()), 0o600); err != nil {
		t.Fatal(err)
	}

	dir = t.TempDir()
	ring := fakering.New(t, backup.Destination{Store: backup.Directory(dir), Recipients: []age.Recipient{identity.Recipient()}})
	ring.Tick("/key=2", "/key=3")
	ring.Tick("/key=4", "/key=5")
	return dir, "--identity=" + key
}

func TestWriteEachMoment(t *testing.T) {
	ring, identity := encryptedRing(t)
	for revision := int64(2); revision <= 5; revision++ {
		dir := t.TempDir()
		code, stdout, stderr := elastic(t, nil, "snapshot", "check", identity, fmt.Sprint("--at=", revision), "--write="+dir, "-o=json", ring)
		var result snapshot.WriteResult
		if err := json.Unmarshal([]byte(stdout), &result); code != 0 || err != nil {
			t.Fatalf("revision %d: exit code %d, %v, %s", revision, code, err, stderr)
		}
		if !strings.Contains(stderr, "is not encrypted") {
			t.Errorf("revision %d: no warning in %q", revision, stderr)
		}

		file := result.Written.File
		if want := fmt.Sprintf("-%s-r%d.db", fakekv.ClusterID, revision); !strings.HasSuffix(file, want) {
			t.Errorf("%s does not end in %s", file, want)
		}
		if files, _ := os.ReadDir(dir); len(files) != 1 {
			t.Errorf("revision %d: the directory has %v", revision, files)
		}
		if info, err := os.Stat(file); err != nil || info.Mode() != 0o600 {
			t.Errorf("revision %d: got %v, %v", revision, info, err)
		}

		_, stdout, stderr = elastic(t, nil, "snapshot", "check", dir)
		if !strings.Contains(stdout, fmt.Sprintf("Revision   %d\n", revision)) {
			t.Errorf("revision %d: the check of the file says %s%s", revision, stdout, stderr)
		}
		_, stdout, stderr = elastic(t, nil, "snapshot", "get", "/key", file)
		if !strings.HasSuffix(stdout, fmt.Sprintln(revision)) {
			t.Errorf("revision %d: the file has %s%s", revision, stdout, stderr)
		}
	}
}

func TestWriteNeverReplacesAFile(t *testing.T) {
	ring, identity := encryptedRing(t)
	dir := t.TempDir()
	for _, want := range []int{0, 78} {
		if code, _, stderr := elastic(t, nil, "snapshot", "check", identity, "--write="+dir, ring); code != want {
			t.Errorf("exit code %d, want %d: %s", code, want, stderr)
		}
	}
}

func TestWriteIntoADirectoryNeedsTheCluster(t *testing.T) {
	ring, identity := encryptedRing(t)
	renamed := filepath.Join(t.TempDir(), "backup.db")
	if code, _, stderr := elastic(t, nil, "snapshot", "check", identity, "--write="+renamed, ring); code != 0 {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	if _, _, stderr := elastic(t, nil, "snapshot", "check", "--write="+t.TempDir(), renamed); !strings.Contains(stderr, "needs the path of a file") {
		t.Errorf("got %q", stderr)
	}
}
