package selinux

import "golang.org/x/sys/unix"

// attribute returns the extended attribute that holds the label of a file, nil if it has none.
func attribute(path string) []byte {
	value := make([]byte, maxLabel)
	n, err := unix.Getxattr(path, "security.selinux", value)
	if err != nil {
		return nil
	}
	return value[:n]
}
