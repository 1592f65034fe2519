// Package snapshot keeps snapshots of etcd in a directory, and finds them there.
//
// It is the lower layer, and knows only files and their names: internal/state/backup takes the snapshots.
package snapshot

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Name is what the name of a snapshot says. The time comes first, so that names sort by
// it.
type Name struct {
	At        time.Time // in seconds
	Cluster   joiner.ID
	Revision  int64
	Encrypted bool // by age
}

const (
	stamp           = "20060102T150405Z"
	encryptedSuffix = ".age"
)

// String returns the name of the file.
func (n Name) String() string {
	file := fmt.Sprintf("etcd-%s-%s-r%d.db", n.At.UTC().Format(stamp), n.Cluster, n.Revision)
	if n.Encrypted {
		return file + encryptedSuffix
	}
	return file
}

// Parse reads the name of a file. ok is false for any name that String does not make.
func Parse(file string) (n Name, ok bool) {
	plain, encrypted := strings.CutSuffix(file, encryptedSuffix)
	parts := strings.Split(strings.TrimSuffix(plain, ".db"), "-")
	if len(parts) != 4 {
		return Name{}, false
	}
	at, err1 := time.Parse(stamp, parts[1])
	cluster, err2 := joiner.ParseID(parts[2])
	revision, err3 := strconv.ParseInt(strings.TrimPrefix(parts[3], "r"), 10, 64)
	n = Name{at, cluster, revision, encrypted}
	return n, err1 == nil && err2 == nil && err3 == nil && n.String() == file
}

// furthest returns the snapshot with the greatest revision of a cluster, if that is greater than
// that of the last one. Then the clock was wrong, or the cluster went back to older data.
func furthest(all []Name, last Name) (n Name, found bool) {
	n = last
	for _, of := range all {
		if of.Cluster == last.Cluster && of.Revision > n.Revision {
			n, found = of, true
		}
	}
	return n, found
}

// surplus returns the snapshots of one cluster that are too many, without the new one:
// after a correction of the clock, its name may sort before older ones.
func surplus(all []Name, latest Name, keep int) []Name {
	var others []Name
	for _, n := range all { // sorted by time
		if n.Cluster == latest.Cluster && n != latest {
			others = append(others, n)
		}
	}
	return others[:max(0, len(others)-(keep-1))]
}
