package restore

import (
	"context"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// OtherDataDir returns the data directory of the unit's next start, if the command is about another one. It returns ""
// if they are the same, or if that start cannot be predicted.
func OtherDataDir(ctx context.Context, h *host.Host, t *etcdunit.Target) string {
	if t.Manager == nil {
		return ""
	}

	// Without a configuration, NextStart would assume that the start has the flags of this command.
	dir := t.Next().Etcd.Path("data-dir")
	if h.Settings().Config != nil {
		next, _ := h.NextStart(ctx, t)
		dir = next.Policy.DataDir
	}

	own, _ := filepath.Abs(h.Settings().Policy.DataDir)
	if filepath.Clean(dir) == own || fspath.IsSameFile(dir, own) {
		return ""
	}
	return dir
}
