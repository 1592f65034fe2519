package confwrite

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// blockText is used in place of systemctl disable, which removes links that systemctl enable does not bring back, and
// does not prevent a start by hand or as a dependency.
const blockText = `# elastic-etcd recover has stopped this etcd. Other hosts may have bootstrapped an empty cluster
# since, which would overwrite its keys. To see how to go on, run: elastic-etcd doctor
[Unit]
AssertPathExists=` + Path + "\n"

// blockPath returns the path of the drop-in that BlockStart writes for a unit.
func blockPath(unit string) string {
	return generator.DropInPath("/etc/systemd/system", unit, "90-elastic-etcd-recover.conf")
}

// IsBlocked reports whether the unit had the drop-in of BlockStart when t was read.
func IsBlocked(t *etcdunit.Target) bool { return slices.Contains(t.Unit.DropIns, blockPath(t.Name)) }

// UnblockCommand returns the shell command that does what UnblockStart does.
func UnblockCommand(unit string) advice.Shell {
	return advice.Args("rm", "-f", blockPath(unit)) + " && systemctl daemon-reload"
}

// BlockStart makes each start of the unit fail until the host has a configuration, with which elastic-etcd decides the
// start. It does not affect an etcd that is running.
func (h Host) BlockStart(ctx context.Context) error {
	if _, err := atomicfile.Write(h.path(blockPath(h.Target.Name)), []byte(blockText), 0o644); err != nil {
		return exit.WriteFailed(err)
	}
	return h.Reload(ctx)
}

// UnblockStart undoes BlockStart, if that has run.
func (h Host) UnblockStart(ctx context.Context) error {
	path := h.path(blockPath(h.Target.Name))
	if _, err := os.Lstat(path); err != nil {
		return nil
	}

	if err := atomicfile.Remove(path); err != nil {
		return exit.WriteFailed(err)
	}
	_ = os.Remove(filepath.Dir(path)) // fails if the unit has other drop-ins
	return h.Reload(ctx)
}
