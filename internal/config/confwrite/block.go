package confwrite

import (
	"context"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/rules/startblock"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

const blockText = `# elastic-etcd recover has stopped this etcd. Other hosts may have bootstrapped an empty cluster
# since, which would overwrite its keys. To see how to go on, run: elastic-etcd doctor
` + startblock.Settings

// BlockStart makes each start of the unit fail until the host has a configuration, with which elastic-etcd decides the
// start. It does not affect an etcd that is running.
func (h Host) BlockStart(ctx context.Context) error {
	if _, err := atomicfile.Write(h.path(startblock.Path(h.Target.Name)), []byte(blockText), 0o644); err != nil {
		return exit.WriteFailed(err)
	}
	return h.Reload(ctx)
}

// UnblockStart undoes BlockStart, if that has run.
func (h Host) UnblockStart(ctx context.Context) error {
	path := h.path(startblock.Path(h.Target.Name))
	if _, err := os.Lstat(path); err != nil {
		return nil
	}

	if err := atomicfile.Remove(path); err != nil {
		return exit.WriteFailed(err)
	}
	_ = os.Remove(filepath.Dir(path)) // fails if the unit has other drop-ins
	return h.Reload(ctx)
}
