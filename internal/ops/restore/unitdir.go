package restore

import (
	"context"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// CompareDataDir compares the data directory of the command with that of the unit's next start. other is the unit's
// directory if they differ. Both results are zero if that start cannot be predicted.
func CompareDataDir(ctx context.Context, h *host.Host, t *etcdunit.Target) (other string, isSame bool) {
	if t.Manager == nil {
		return "", false
	}

	// Without a configuration, NextStart would assume that the start has the flags of this command.
	dir := t.Next().Etcd.Path("data-dir")
	if h.Settings().Config != nil {
		next, _ := h.NextStart(ctx, t)
		dir = next.Policy.DataDir
	}

	own, _ := filepath.Abs(h.Settings().Policy.DataDir)
	if dir != "" && isSameDir(filepath.Clean(dir), own) {
		return "", true
	}
	return dir, false
}

// isSameDir also compares directories that have yet to be created, below a symbolic link.
func isSameDir(a, b string) bool {
	if a == b || fspath.IsSameFile(a, b) {
		return true
	}
	return filepath.Base(a) == filepath.Base(b) && isSameDir(filepath.Dir(a), filepath.Dir(b))
}
