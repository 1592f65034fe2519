package account

import (
	"encoding/binary"

	"golang.org/x/sys/unix"
)

// aclOf returns the access control list of a file, nil if it has none.
func aclOf(path string) []aclEntry {
	const header, entry, most = 4, 8, 64 << 10
	raw := make([]byte, most)
	n, err := unix.Getxattr(path, "system.posix_acl_access", raw)
	if err != nil || n < header {
		return nil
	}
	acl := make([]aclEntry, (n-header)/entry)
	if _, err := binary.Decode(raw[header:n], binary.LittleEndian, acl); err != nil {
		return nil
	}
	return acl
}

// serverDecides reports whether a file system may grant more access than the file mode shows.
func serverDecides(path string) bool {
	var s unix.Statfs_t
	if unix.Statfs(path, &s) != nil {
		return false
	}
	switch uint32(s.Type) {
	case unix.NFS_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC, unix.FUSE_SUPER_MAGIC, unix.V9FS_MAGIC:
		return true
	}
	return false
}
