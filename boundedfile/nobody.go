package boundedfile

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// nobodyID is the user ID and group ID of the user that owns no files.
const nobodyID = 65534

// AsNobody returns the credential of the user nobody, with which root should run a program that other users
// can replace. It returns nil if this process is not root, or if only root can replace the program.
func AsNobody(program string) *syscall.Credential {
	if os.Geteuid() != 0 {
		return nil
	}
	if path, err := exec.LookPath(program); err == nil && filepath.IsAbs(path) && OnlyRoot("/", path) == nil {
		return nil
	}
	return &syscall.Credential{Uid: nobodyID, Gid: nobodyID}
}
