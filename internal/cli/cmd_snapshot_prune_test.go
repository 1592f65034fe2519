package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/snapdir"
)

func TestPrune(t *testing.T) {
	const keepNone = "--keep-within=1s --keep-daily=0 --keep-weekly=0 --keep-monthly=0 "
	for flags, want := range map[string]struct{ code, left int }{
		keepNone + "--yes":                   {0, 2},
		keepNone + "--yes --dry-run":         {0, 5},
		keepNone:                             {78, 5},
		"--unencrypted --yes":                {0, 4},
		"--unencrypted --yes --dry-run":      {0, 5},
		"--unencrypted --yes --keep-daily=1": {2, 5},
	} {
		dir := t.TempDir()
		// Of the plain snapshots, only the first has an encrypted successor.
		for i, name := range []snapdir.Name{{Cluster: 1}, {Cluster: 2}, {Cluster: 1, Encrypted: true}, {Cluster: 1, Encrypted: true}, {Cluster: 1}} {
			name.At = time.Now().AddDate(0, 0, i-10)
			name.Revision = int64(i + 2)
			if err := os.WriteFile(filepath.Join(dir, name.String()), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		code, stdout, stderr := elasticOnce(t, nil, append(strings.Fields("snapshot prune "+flags), dir)...)
		if left, _ := os.ReadDir(dir); code != want.code || len(left) != want.left {
			t.Errorf("%s: status %d, and %d files are left\n%s%s", flags, code, len(left), stdout, stderr)
		}
	}
}
