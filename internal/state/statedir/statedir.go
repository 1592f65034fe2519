package statedir

import "path/filepath"

// Dir is the directory of the state.
const Dir = "/var/lib/elastic-etcd"

const (
	dirMode     = 0o755 // etcd's user must reach its certificates
	publicMode  = 0o644
	privateMode = 0o600
)

// EtcdRecord returns the path of the file that says which etcd a unit runs, below a root directory.
func EtcdRecord(root, unit string) string { return filepath.Join("/", root, Dir, unit+".etcd") }
