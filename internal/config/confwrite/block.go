package confwrite

import (
	"context"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/rules/startblock"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

const blockText = `# elastic-etcd keeps this etcd off, after leave, or for a restore, a repair or a recovery. A start could
# bootstrap an empty cluster, or follow one that other hosts have bootstrapped. To see how to go on, run: elastic-etcd doctor
` + startblock.Settings

// BlockStart makes each start of the unit fail until the host has a configuration, with which elastic-etcd decides the
// start. It does not affect an etcd that is running. If it fails, it leaves no drop-in that the next boot would load.
func (h Host) BlockStart(ctx context.Context) error {
	path := h.path(startblock.Path(h.Target.Name))
	wasBlocked := h.isBlocked()
	_, err := atomicfile.Write(path, []byte(blockText), 0o644)
	if err != nil {
		err = exit.WriteFailed(err)
	} else {
		err = h.Reload(ctx)
	}

	if err == nil || wasBlocked {
		return err
	}
	if stuck := removeDropIn(path); stuck != nil {
		return exit.Errorf("%w; etcd's next start is blocked (%v): run `%s`", err, stuck, startblock.Lift(h.Target.Name))
	}
	if ctx.Err() != nil { // systemd may have reloaded all the same
		_ = h.ReconnectAndReload()
	}
	return err
}

func (h Host) isBlocked() bool { return fspath.Exists(h.path(startblock.Path(h.Target.Name))) }

func removeDropIn(path string) error {
	err := atomicfile.Remove(path)
	_ = os.Remove(filepath.Dir(path)) // fails if the unit has other drop-ins
	return err
}

// UnblockStart undoes BlockStart, if that has run.
func (h Host) UnblockStart(ctx context.Context) error {
	path := h.path(startblock.Path(h.Target.Name))
	if _, err := os.Lstat(path); err != nil {
		return nil
	}

	if err := removeDropIn(path); err != nil {
		return exit.WriteFailed(err)
	}
	if err := h.Reload(ctx); err != nil { // an interruption closes the command's connection
		return h.ReconnectAndReload()
	}
	return nil
}
