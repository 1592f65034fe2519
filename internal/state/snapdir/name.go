// Package snapdir manages a directory of etcd backups. It names the snapshot files, writes them
// atomically, finds the newest one, and deletes old ones.
//
// It deals only with files and their names. internal/state/backup takes the snapshots, and uses this
// package to store them.
package snapdir

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Name has the parts of a snapshot's file name. The file name starts with the time, so that the files sort
// chronologically.
type Name struct {
	At        time.Time // with a resolution of one second
	Cluster   joiner.ID
	Revision  int64
	Encrypted bool // encrypted with the tool age
}

const (
	timeLayout      = "20060102T150405Z"
	encryptedSuffix = ".age"
)

// String returns the name of the file.
func (n Name) String() string {
	file := fmt.Sprintf("etcd-%s-%s-r%d.db", n.At.UTC().Format(timeLayout), n.Cluster, n.Revision)
	if n.Encrypted {
		return file + encryptedSuffix
	}
	return file
}

// Parse parses a file name. ok is false for any name that String would not produce.
func Parse(file string) (n Name, ok bool) {
	plain, encrypted := strings.CutSuffix(file, encryptedSuffix)
	parts := strings.Split(strings.TrimSuffix(plain, ".db"), "-")
	if len(parts) != 4 {
		return Name{}, false
	}
	at, err1 := time.Parse(timeLayout, parts[1])
	cluster, err2 := joiner.ParseID(parts[2])
	revision, err3 := strconv.ParseInt(strings.TrimPrefix(parts[3], "r"), 10, 64)
	n = Name{at, cluster, revision, encrypted}
	return n, err1 == nil && err2 == nil && err3 == nil && n.String() == file
}
