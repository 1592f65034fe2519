package datadir

import (
	"fmt"
	"path/filepath"
	"time"
)

// proxySuffix is the suffix for the archive of a v2 proxy's directory.
const proxySuffix = ".former-"

// ArchiveProxy renames proxy/ in the data directory to proxy.former-<UTC time>. It returns the new path, or "" if there
// is no proxy/.
//
// Up to 3.5, etcd creates that directory when it runs as a v2 proxy, as it does by itself if its discovery token is
// full. It has only the addresses of the members, but no etcd starts as a member beside it (etcdmain/etcd.go): etcd
// becomes a proxy again, or exits.
func ArchiveProxy(dataDir, walDir string, now time.Time) (string, error) {
	if dataDir == "" {
		return "", nil
	}

	dir := filepath.Join(dataDir, "proxy")
	if found, err := hasDirEntry(dir); !found {
		return "", wrap("archive", err)
	}

	hasOtherMember, _ := hasDirEntry(filepath.Join(dir, "member")) // it may be a file, which etcd mistakes for a proxy too
	hasOwnWAL := walDir != "" && containsResolved(dir, walDir)
	if hasOtherMember || hasOwnWAL {
		return "", fmt.Errorf("%q contains etcd data, but its name makes etcd act as a v2 proxy instead of a member", dir)
	}

	moves, err := planRenames([]string{dir}, proxySuffix+now.UTC().Format(stampFormat))
	if err != nil {
		return "", err
	}

	if _, err := moveAll(moves); err != nil {
		return "", fmt.Errorf("etcd cannot start as a member beside the directory of a v2 proxy: %w", err)
	}
	return moves[0].to, nil
}
