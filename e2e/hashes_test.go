package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestHashes alters one value in the database of a member.
func TestHashes(t *testing.T) {
	s, hosts := smallCluster(t, 3, someWithAuth(t))
	h, odd := hosts[0], hosts[2]
	named := fmt.Sprintf("(%q) differs", odd.Name)
	h.Put("account", "balance=100")
	s.wantInOrder(h.Elastic("maintain", "--dry-run"), 0, "would compare")
	s.wantInOrder(h.Elastic("maintain"), 0, "3 of 3 members", "equal")
	s.wantInOrder(h.Elastic("maintain"), 0, "nothing to do")

	odd.Stop()
	s.lab.WaitLeader(hosts[:2]...)
	s.wantInOrder(h.Elastic("maintain", "--hashes=now"), 0, "2 of 3 members", "equal")
	alter := func(from, to string) {
		file := filepath.Join(odd.DataDir, "member/snap/db")
		db, err := os.ReadFile(file)
		if err != nil || !bytes.Contains(db, []byte(from)) {
			t.Fatalf("no %s in %s: %v", from, file, err)
		}
		if err := os.WriteFile(file, bytes.ReplaceAll(db, []byte(from), []byte(to)), 0o600); err != nil {
			t.Fatal(err)
		}
		odd.Resume()
		s.lab.WaitHealthy(3, hosts...)
	}
	alter("balance=100", "balance=900")
	s.wantInOrder(h.Elastic("maintain", "--hashes=now"), 78, named)
	s.wantInOrder(h.Elastic("maintain"), 78, named)
	s.wantInOrder(h.Elastic("metrics"), 0, "elastic_etcd_hash_differs{", fmt.Sprintf("name=%q} 1\n", odd.Name))

	odd.Stop()
	s.lab.WaitLeader(hosts[:2]...)
	s.wantInOrder(h.Elastic("maintain", "--hashes=now"), 78, named)
	alter("balance=900", "balance=100")
	s.wantInOrder(h.Elastic("maintain", "--hashes=now"), 0, "3 of 3 members", "equal")
	if r := h.Elastic("metrics"); strings.Contains(r.Stdout, "hash_differs") || !strings.Contains(r.Stdout, "hashes_timestamp") {
		t.Errorf("the metrics after the repair: %s", r)
	}

	s.raises(h, h.Members()[0].ID) // --nospace advises the comparison under this alarm
	s.wantInOrder(h.Elastic("maintain", "--hashes=now"), 0, "3 of 3 members")
}
