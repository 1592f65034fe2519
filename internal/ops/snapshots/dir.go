package snapshots

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// CreateDir creates the directory of a new host's snapshots, so that a missing directory later means that they are
// gone. The caller must have checked that its disk is mounted.
func CreateDir(dir string) error {
	err := atomicfile.MakeDirs(filepath.Dir(dir))
	if err == nil {
		err = atomicfile.Mkdir(dir, 0o700)
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("the directory of the snapshots was not created: %w", err)
	}
	return nil
}

// recordUse records that a snapshot was saved, if dir is this host's own. It ignores a failure, because the snapshot
// matters more.
func recordUse(s settings.Settings, dir string) {
	if file := statedir.SnapshotSavedFile(s.HistoryDir); file != "" && fspath.IsSameFile(dir, s.Backup.Directory()) {
		_, _ = atomicfile.Write(file, nil, 0o600)
	}
}

// ExpectsDir reports whether this host has saved a snapshot, or is set up to save some, so that a missing directory
// means a loss. Other hosts may not have created it yet.
func (f Finder) ExpectsDir() bool {
	_, savesFrequently := f.Config.Schedule()
	isSetUp := f.Config.Dir != "" || savesFrequently || !f.Settings.Backup.TimerEnabled.IsZero()
	_, absent := os.Lstat(statedir.SnapshotSavedFile(f.Settings.HistoryDir))
	return isSetUp || f.SettingsErr != nil || absent == nil
}
