package statedir

import (
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// NewMark is the path of the file that keeps the --new of setup until this host has founded or joined.
// The founders may reboot while they wait for each other, so it is a file. It is not in the
// configuration, where it would outlive the founding, and let a host that has lost its disk found a
// second cluster.
type NewMark string

// NewMarkOf returns the mark of a unit, below a root directory.
func NewMarkOf(root, unit string) NewMark {
	return NewMark(filepath.Join("/", root, Dir, unit+".new"))
}

// Set lets the unit found the cluster of these founders, as a setting lists them.
func (m NewMark) Set(founders string) error {
	_, err := atomicfile.Write(string(m), []byte(founders+"\n"), publicMode)
	return err
}

// Exists reports whether there is a mark, for whichever founders.
func (m NewMark) Exists() bool {
	_, err := os.Lstat(string(m))
	return err == nil
}

// Allows reports whether the mark was set for these founders. It does not count for a list that was
// edited since.
func (m NewMark) Allows(founders string) bool {
	text, err := boundedfile.Read(string(m))
	return err == nil && founders != "" && string(text) == founders+"\n"
}

// Remove removes the mark, if there is one.
func (m NewMark) Remove() error { return removeIfExists(string(m)) }

// SpendsNewMark reports whether a disk ends the mark: its member has taken part in a cluster.
func SpendsNewMark(d joiner.Disk) bool { return d.State != joiner.DiskFresh && !d.Unused }
