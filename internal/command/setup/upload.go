package setup

import (
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// uploadWarnings returns a warning if this host is in a group and its snapshots would stay on its own disk.
func uploadWarnings(group bool, vars environ.Vars) []string {
	program := environ.OfFlag("snapshot-run")
	if !group || vars.Get(program) != "" {
		return nil
	}
	return []string{"nothing uploads the snapshots, and the disks of a group are deleted with its hosts: set " + program +
		" in a file in " + confwrite.Path + `.d, as "Upload them with rclone" in the manual shows`}
}
