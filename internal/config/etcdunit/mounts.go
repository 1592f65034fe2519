package etcdunit

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// notMounted is the temporary error for a disk that may still be mounted later.
type notMounted struct{ dir, point string }

func (m notMounted) Error() string {
	return fmt.Sprintf("%s is on the disk at %s, which is not mounted: mount it, or take it out of /etc/fstab if it is lost", m.dir, m.point)
}

func (notMounted) Unwrap() error { return syscall.EAGAIN }

// checkMounted returns an error while one of etcd's disks is not mounted, because the empty mount point would look like
// lost data. The generator makes the unit wait for its disks too, but it only knows the directories in elastic-etcd's
// configuration.
func (t *Target) checkMounted(c joiner.EtcdConfig) error {
	return cmp.Or(t.CheckDisk(context.Background(), c.DataDir), t.CheckDisk(context.Background(), c.WALDir))
}

// CheckDisk returns an error if the disk of a directory is not mounted.
func (t *Target) CheckDisk(ctx context.Context, dir string) error {
	if point := t.Unmounted(ctx, dir); point != "" {
		return notMounted{dir, point}
	}
	return nil
}

// Unmounted returns a mount point at or above dir that systemd knows and has not mounted. It returns ""
// if there is none, or if systemd does not answer.
func (t *Target) Unmounted(ctx context.Context, dir string) string {
	if t.Manager == nil {
		return ""
	}
	point, _ := t.Manager.Unmounted(ctx, dir)
	return point
}

// RequiresLateMount reports whether the unit requires a configured mount without which the host still boots, such as
// one with the option nofail.
func (t *Target) RequiresLateMount(ctx context.Context) bool {
	isMount := func(unit string) bool { return strings.HasSuffix(unit, ".mount") && unit != "-.mount" }
	mounts := filter.Keep(t.Unit.Requires, isMount)
	if len(mounts) == 0 {
		return false
	}

	boot, _ := t.Manager.Unit(ctx, "local-fs.target") // without an answer, each mount may be late
	return slices.ContainsFunc(mounts, func(mount string) bool {
		u, _ := t.Manager.Unit(ctx, mount)
		return u.File != "" && !slices.Contains(boot.Requires, mount)
	})
}
