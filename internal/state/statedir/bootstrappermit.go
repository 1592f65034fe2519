package statedir

import (
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// BootstrapPermit is the path of the bootstrap permit: a file which records that setup was run with --new. It exists
// until this host has bootstrapped or joined a cluster. It is a file because the initial members may reboot while they
// wait for each other. It is not part of the configuration, because there it would remain after the cluster has
// moved to hosts that the list does not name.
type BootstrapPermit string

// BootstrapPermitOf returns the bootstrap permit of a unit, below a root directory.
func BootstrapPermitOf(root, unit string) BootstrapPermit {
	return BootstrapPermit(filepath.Join("/", root, Dir, unit+".new"))
}

// Set allows the unit to bootstrap a cluster with these initial members, as written in the setting that lists them.
func (p BootstrapPermit) Set(founders string) error {
	_, err := atomicfile.Write(string(p), []byte(founders+"\n"), publicMode)
	return err
}

// Exists reports whether there is a permit, for any list of initial members.
func (p BootstrapPermit) Exists() bool {
	_, err := os.Lstat(string(p))
	return err == nil
}

// Allows reports whether the permit was written for these initial members. It does not apply if the list has been
// edited since.
func (p BootstrapPermit) Allows(founders string) bool {
	text, err := boundedfile.Read(string(p))
	return err == nil && founders != "" && string(text) == founders+"\n"
}

// Remove removes the permit, if there is one.
func (p BootstrapPermit) Remove() error { return atomicfile.Remove(string(p)) }

// SpendsBootstrapPermit reports whether the permit is used up, because the member on this disk has taken part in a cluster.
// A member that has never had a leader keeps it, because its bootstrap may have to begin again.
func SpendsBootstrapPermit(d joiner.Disk) bool {
	return d.State != joiner.DiskFresh && !d.Unused && !d.Unformed
}
