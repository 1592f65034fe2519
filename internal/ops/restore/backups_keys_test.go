package restore

import (
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
)

// An operator who has moved to a post-quantum key keeps the classic one for older snapshots.
func TestPublicKeysAreOfOneKind(t *testing.T) {
	classic, _ := agekeys.NewClassic()
	postQuantum, _ := age.GenerateHybridIdentity()
	file := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(file, []byte(classic.String()+"\n"+postQuantum.String()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	if got := publicKeys([]string{file}, nil); got != postQuantum.Recipient().String() {
		t.Errorf("got %.80s..., want only the post-quantum key", got)
	}
}
