package snapshots

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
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
