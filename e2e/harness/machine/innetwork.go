package machine

import "path/filepath"

// InNetwork returns a command prefix that runs a program of the test machine, with the test machine's files,
// in the network of m and with the /etc/hosts of m.
func (m *Machine) InNetwork() []string {
	return append(nsenter(m.pid, "-n"), "unshare", "--mount", "sh", "-ec", `mount --bind "$0" /etc/hosts; exec "$@"`, filepath.Join(m.disk, "upper/etc/hosts"))
}
