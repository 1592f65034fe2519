package datadir

import (
	"io/fs"
	"strings"
)

// incoming returns how many bytes of a raft snapshot a running etcd has received, 0 if it
// receives none. etcd writes the database to snap/tmpNUMBER. Broken transfers may have left older
// files of that name.
func (p *place) incoming() int64 {
	list, _ := names(p.snap) // only a message depends on this
	var newest fs.FileInfo
	for _, name := range list {
		if !strings.HasPrefix(name, "tmp") {
			continue
		}
		if info, err := p.snap.Lstat(name); err == nil && (newest == nil || info.ModTime().After(newest.ModTime())) {
			newest = info
		}
	}
	if newest == nil {
		return 0
	}
	return newest.Size()
}
