package cli

import (
	"crypto/sha256"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/dirstates"
)

// TestCommandsInEveryStateOfTheDirectories: no member answers. No command may panic, or lose a file of etcd.
func TestCommandsInEveryStateOfTheDirectories(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for several hundred timeouts")
	}

	t.Parallel()
	files := contentsOf(t, realData(t))
	sum := sha256.Sum256([]byte(files["member/snap/db"]))
	snapshot := filepath.Join(t.TempDir(), "snapshot.db")
	if err := os.WriteFile(snapshot, append([]byte(files["member/snap/db"]), sum[:]...), 0o600); err != nil {
		t.Fatal(err)
	}

	commands := []string{
		"-o=env", "plan", "status", "doctor", "metrics", "promote", "hold", "leave", "maintain", "repair --yes",
		"recover collect", "restore " + snapshot,
	}
	for _, pair := range dirstates.All() {
		t.Run(pair.String(), func(t *testing.T) {
			t.Parallel()
			data, wal := pair.Create(t, files)
			flags := []string{
				"--name=n3", "--data-dir=" + data, "--wal-dir=" + wal, "--etcd-version=3.6.16",
				"--initial-advertise-peer-urls=http://127.0.0.1:1", "--endpoints=http://127.0.0.1:1",
				"--dead-after=10ms", "--timeout=30ms",
			}
			env := []string{"ELASTIC_ETCD_SNAPSHOT_DIR=" + t.TempDir()}
			before := contentsOf(t, filepath.Dir(data))

			for _, command := range commands {
				code, _, stderr := elastic(t, env, slices.Concat(flags, strings.Fields(command))...)
				if code == 2 {
					t.Errorf("%s: exit status 2, want the command to reach the directories: %s", command, stderr)
				}
			}

			after := contentsOf(t, filepath.Dir(data))
			for name, content := range before {
				if after[name] != content {
					t.Errorf("%s has changed, want it to stay as it was", name)
				}
			}
		})
	}
}

// contentsOf returns the files below a directory, by relative path.
func contentsOf(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	for _, path := range pathsIn(t, dir) {
		if content, err := os.ReadFile(path); err == nil { // otherwise it is a directory or a dangling link
			files[strings.TrimPrefix(path, dir+"/")] = string(content)
		}
	}
	return files
}
