package datadir

import "path/filepath"

// SyncDatabaseDir flushes the directory of etcd's database to disk, so that a rename in it survives a power cut. It needs only
// read access, and etcd may be running.
func SyncDatabaseDir(dataDir string) error {
	root, err := openDir(filepath.Join(dataDir, "member", "snap"))
	if err != nil {
		return err
	}
	defer root.Close()

	return syncDir(root, ".")
}
