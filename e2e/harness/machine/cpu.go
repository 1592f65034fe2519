package machine

import (
	"os"
	"path/filepath"
)

// Without a cgroup of the controller cpu, Linux divides the processors equally among sessions (see autogroups in sched(7)).
// Each service of a machine is a session, whereas all tests without systemd share one, so a few booting machines would leave
// them almost nothing. Each machine therefore gets a third of the weight of a session, for all its services and commands.
const (
	cpuShares = "341" // cgroups of version 1, where the default is 1024
	cpuWeight = "33"  // version 2, where it is 100
)

// limitCPUShare lowers the weight of a machine's group in the unified hierarchy. If the controller has its own hierarchy, it
// creates a group there, and returns that. The weight is optional, because a container may have no such controller.
func limitCPUShare(unifiedGroup string) (cpuGroup string) {
	_ = os.WriteFile(filepath.Join(unifiedGroup, "cpu.weight"), []byte(cpuWeight), 0)
	cpuGroup = filepath.Join("/sys/fs/cgroup/cpu", filepath.Base(unifiedGroup))
	if err := os.Mkdir(cpuGroup, 0o755); err != nil {
		return ""
	}
	_ = os.WriteFile(filepath.Join(cpuGroup, "cpu.shares"), []byte(cpuShares), 0)
	return cpuGroup
}

// inCPUGroup returns a command prefix that joins the group of limitCPUShare, if there is one.
func (m *Machine) inCPUGroup() inside {
	if m.cpuGroup == "" {
		return nil
	}
	return inside{"sh", "-c", `echo 0 2>/dev/null >"$0/tasks"; exec "$@"`, m.cpuGroup}
}
