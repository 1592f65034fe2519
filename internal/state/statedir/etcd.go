package statedir

import "path/filepath"

// EtcdRecord returns the path of the file that says which etcd a unit runs, below a root directory.
func EtcdRecord(root, unit string) string { return filepath.Join("/", root, Dir, unit+".etcd") }
