package machine

import (
	"os"
	"path/filepath"
)

// newCPUGroup creates and returns a group if the controller cpu has its own hierarchy (cgroups of version 1). A machine
// then gets the same share of the processors as a host without systemd. Otherwise, each of its services would get that
// share, because each is a session (see autogroups in sched(7)).
func newCPUGroup(unifiedGroup string) string {
	group := filepath.Join("/sys/fs/cgroup/cpu", filepath.Base(unifiedGroup))
	if err := os.Mkdir(group, 0o755); err != nil {
		return ""
	}
	return group
}

// inCPUGroup returns a command prefix that joins the group of newCPUGroup, if there is one.
func (m *Machine) inCPUGroup() inside {
	if m.cpuGroup == "" {
		return nil
	}
	return inside{"sh", "-c", `echo 0 2>/dev/null >"$0/tasks"; exec "$@"`, m.cpuGroup}
}
