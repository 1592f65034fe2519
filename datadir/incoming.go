package datadir

import (
	"io/fs"
	"strings"
)

// incomingSnapshotBytes returns how many bytes of a raft snapshot a running etcd has received, or 0 if it is not
// receiving one. etcd writes the incoming database to snap/tmpNUMBER. Interrupted transfers may have left
// older files with such names.
func (p *memberDirs) incomingSnapshotBytes() int64 {
	list, _ := names(p.snap) // only a message depends on this
	var newest fs.FileInfo
	for _, name := range list {
		if !strings.HasPrefix(name, "tmp") {
			continue
		}
		info, err := p.snap.Lstat(name)
		if err != nil {
			continue
		}
		if newest == nil || info.ModTime().After(newest.ModTime()) {
			newest = info
		}
	}
	if newest == nil {
		return 0
	}
	return newest.Size()
}
