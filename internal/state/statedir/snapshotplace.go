package statedir

import (
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// SnapshotPlace says where a unit keeps its snapshots if no setting names a directory. It is a stored format.
type SnapshotPlace string

// The places. A unit that has started without a record uses the host's directory too.
const (
	InHostDir SnapshotPlace = "host" // the host's default directory
	InOwnDir  SnapshotPlace = "own"  // a directory of its own, because another unit uses the host's
)

func snapshotPlaceFile(root, unit string) string {
	return filepath.Join("/", root, Dir, unit+".snapshots")
}

// ReadSnapshotPlace returns the record of a unit below a root directory, or "" if there is none.
func ReadSnapshotPlace(root, unit string) SnapshotPlace {
	text, _ := boundedfile.Read(snapshotPlaceFile(root, unit)) // most units have none
	return SnapshotPlace(strings.TrimSpace(string(text)))
}

// Save writes the record of a unit.
func (p SnapshotPlace) Save(root, unit string) error {
	_, err := atomicfile.Write(snapshotPlaceFile(root, unit), []byte(p+"\n"), publicMode)
	return err
}
