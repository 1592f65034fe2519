package joiner

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestMoveAway runs the command three times, and checks that it keeps every copy. It also moves a separate WAL directory,
// because that would otherwise still hold the data of the old member.
func TestMoveAway(t *testing.T) {
	for wal, copies := range map[string]string{
		"":                "etcd/member.old*",
		"etcd/member/wal": "etcd/member.old*/wal",
		"etcd/wal":        "etcd/wal.old*",
		"etcd-wals/":      "etcd-wals.old*",
		"a b;c'd":         "a b;c'd.old*",
	} {
		root := t.TempDir()
		for _, data := range []string{"etcd", "etcd/", "etcd"} {
			for _, dir := range []string{"etcd/member/snap", wal} {
				if err := os.MkdirAll(filepath.Join(root, dir), 0o700); err != nil {
					t.Fatal(err)
				}
			}
			cmd := exec.Command("sh", "-c", Policy{DataDir: data, WALDir: wal}.MoveAway("old"))
			cmd.Dir = root
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%s: %v: %s", cmd, err, out)
			}
		}
		for _, pattern := range []string{"etcd/member.old*/snap", copies} {
			if kept, _ := filepath.Glob(filepath.Join(root, pattern)); len(kept) != 3 {
				t.Errorf("WAL dir %q: %s matches %q", wal, pattern, kept)
			}
		}
	}
}
