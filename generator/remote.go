package generator

import (
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/internal/sys/mounts"
	"github.com/sttts/elastic-etcd/internal/util/symlinks"
)

// avoidingRemote returns a Host that does not look into network file systems and automounts. systemd answers nobody
// while a generator runs, so one that waits for a dead server freezes the whole machine.
func (h Host) avoidingRemote() Host {
	root := strings.TrimSuffix(filepath.Join("/", h.Root), "/")
	h.avoided = nil
	for _, point := range mounts.Own().ThatMayHang() {
		if below, isBelowRoot := strings.CutPrefix(point, root+"/"); isBelowRoot {
			h.avoided = append(h.avoided, "/"+below)
		}
	}
	return h
}

func (h Host) avoids(path string) bool { return symlinks.Enters(h.Root, path, h.avoided) }
