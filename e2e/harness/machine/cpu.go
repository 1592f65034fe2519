package machine

import (
	"fmt"
	"os"
	"path/filepath"
)

// Without a cgroup of the controller cpu, Linux divides the processors equally among sessions (see autogroups in sched(7)).
// Each service of a machine is a session, whereas all tests without systemd share one, so a few booting machines would leave
// them almost nothing. Each machine therefore gets a third of the weight of a session, for all its services and commands.
const usualCPUWeight = 33 // a session has 100

// raisedCPUWeight outweighs all other tests together.
const raisedCPUWeight = 1000

// RaiseCPUShare prefers this machine to all others until it is powered off. It is for a machine that must run expensive
// programs within a time limit of elastic-etcd.
func (m *Machine) RaiseCPUShare() { m.setCPUWeight(raisedCPUWeight) }

// newCPUGroup creates and returns a group if the controller cpu has its own hierarchy (cgroups of version 1).
func newCPUGroup(unifiedGroup string) string {
	group := filepath.Join("/sys/fs/cgroup/cpu", filepath.Base(unifiedGroup))
	if err := os.Mkdir(group, 0o755); err != nil {
		return ""
	}
	return group
}

// setCPUWeight ignores errors, because a container may have no controller cpu.
func (m *Machine) setCPUWeight(weight int) {
	_ = os.WriteFile(filepath.Join(m.cgroup, "cpu.weight"), fmt.Append(nil, weight), 0)
	if m.cpuGroup != "" {
		_ = os.WriteFile(filepath.Join(m.cpuGroup, "cpu.shares"), fmt.Append(nil, weight*1024/100), 0)
	}
}

// inCPUGroup returns a command prefix that joins the group of newCPUGroup, if there is one.
func (m *Machine) inCPUGroup() inside {
	if m.cpuGroup == "" {
		return nil
	}
	return inside{"sh", "-c", `echo 0 2>/dev/null >"$0/tasks"; exec "$@"`, m.cpuGroup}
}
