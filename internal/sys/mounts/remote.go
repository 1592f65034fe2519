package mounts

import (
	"slices"
	"strings"
)

// remoteTypes are the prefixes of the types of file systems that wait for a server or a process.
var remoteTypes = []string{"nfs", "cifs", "smb", "ceph", "fuse", "autofs", "9p", "afs", "glusterfs", "lustre"}

// ThatMayHang returns the mount points, other than the root, at which a mere look at a file can block for good.
func (t Table) ThatMayHang() (points []string) {
	for _, m := range t {
		points = slices.DeleteFunc(points, func(point string) bool { return point == m.point }) // as on top of autofs
		isOfType := func(prefix string) bool { return strings.HasPrefix(m.fsType, prefix) }
		if slices.ContainsFunc(remoteTypes, isOfType) && m.point != "/" {
			points = append(points, m.point)
		}
	}
	return points
}
