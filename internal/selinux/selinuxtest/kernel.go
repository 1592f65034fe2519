// Package selinuxtest stands in for SELinux in unit tests.
package selinuxtest

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/selinux"
)

// Enforcing is a selinux.Kernel that answers as the policy of RHEL 9 does for a few types. It maps
// paths to types, such as admin_home_t. Other files have no label.
type Enforcing map[string]string

func (Enforcing) Systemd() selinux.Label { return "system_u:system_r:init_t:s0" }

func (e Enforcing) File(path string) selinux.Label {
	if e[path] == "" {
		return ""
	}
	return selinux.Label("system_u:object_r:" + e[path] + ":s0")
}

func (Enforcing) Denies(process, object selinux.Label, _ string, _ ...string) bool {
	return process.Type() == "init_t" && slices.Contains([]string{"admin_home_t", "user_home_t"}, object.Type())
}

func (Enforcing) Transition(process, program selinux.Label) selinux.Label {
	if program.Type() == "bin_t" {
		return "system_u:system_r:unconfined_service_t:s0"
	}
	return process
}
