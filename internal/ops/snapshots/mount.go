package snapshots

import (
	"context"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// CheckDisk fails if the disk of the directory is not mounted, because the snapshot would end up on the disk below the mount
// point. It only warns if a bucket gets the snapshot. Call it after Check.
func (j *Job) CheckDisk(ctx context.Context, t *etcdunit.Target) error {
	dir, _ := filepath.Abs(j.Dir)
	_, _ = os.ReadDir(dir) // triggers an automount
	err := t.CheckDisk(ctx, dir)
	if err == nil {
		return nil
	}
	if j.at == nil {
		return exit.NotNow(err)
	}
	j.Log.Warn(err)
	return nil
}
