// Package selinuxtest provides a fake SELinux kernel interface for unit tests.
package selinuxtest

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/sys/selinux"
)

// Enforcing is a selinux.Kernel that answers as the policy of RHEL 9 does for a few types, with a local
// module that confines etcd_exec_t. It maps paths to types, such as admin_home_t. Other files have no label.
type Enforcing map[string]string

func (Enforcing) Systemd() selinux.Label { return "system_u:system_r:init_t:s0" }

func (e Enforcing) File(path string) selinux.Label {
	if e[path] == "" {
		return ""
	}
	return selinux.Label("system_u:object_r:" + e[path] + ":s0")
}

func (Enforcing) Denies(process, object selinux.Label, _ string, _ ...string) bool {
	switch process.Type() {
	case "init_t":
		return slices.Contains([]string{"admin_home_t", "user_home_t", "unreserved_port_t"}, object.Type())
	case "etcd_t":
		return object.Type() != "etcd_var_lib_t"
	}
	return false
}

func (Enforcing) Transition(process, program selinux.Label) selinux.Label {
	switch program.Type() {
	case "bin_t", "shell_exec_t":
		return "system_u:system_r:unconfined_service_t:s0"
	case "etcd_exec_t":
		return "system_u:system_r:etcd_t:s0"
	}
	return process
}
