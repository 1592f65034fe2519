// Package dependents warns about systemd units that are stopped together with etcd, such as a Patroni with
// Requires=etcd.service, and prints a command that removes the dependency. Package generator finds these units, and
// keeps them running when it stops or restarts etcd.
package dependents

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// Warning says which units systemd stops together with etcd, when it does so, and how to remove the dependency. It is
// empty without dependents. The parameter root is the file system of the host.
func Warning(root fs.FS, d generator.Dependents) string {
	if len(d.Running) == 0 {
		return ""
	}
	when := "whenever etcd crashes or fails to start, and at systemctl stop or restart"
	if !d.SurviveRestart() {
		when = "whenever etcd stops, so elastic-etcd refuses to restart etcd"
	}
	return fmt.Sprintf("systemd stops %s %s (%s). %s", strings.Join(d.Running, ", "), when, causes(d), remedy(root, d))
}

// Refusal returns an error if a restart of the running etcd would stop its dependents.
func Refusal(root fs.FS, d generator.Dependents) error {
	if d.SurviveRestart() {
		return nil
	}
	return exit.Refused(fmt.Errorf("etcd was not restarted, because systemd would stop %s with it (%s). "+
		"That cannot be avoided, because starting etcd requires %s. %s",
		strings.Join(d.Running, ", "), causes(d), strings.Join(d.Prerequisites, ", "), remedy(root, d)))
}

// RestartedByRetries reports whether a dependent still runs after a failed start of etcd, and would be stopped when
// systemd retries the start. A unit with BindsTo= or StopPropagatedFrom= is already stopped by the failure itself.
func RestartedByRetries(d generator.Dependents) bool {
	return slices.ContainsFunc(d.Causes, func(c generator.Dependency) bool { return c.Setting != "BindsTo" && c.Setting != "StopPropagatedFrom" })
}

func causes(d generator.Dependents) string {
	var all []string
	for _, c := range d.Causes {
		all = append(all, fmt.Sprintf("%s has %s=%s", c.Unit, c.Setting, d.Unit))
	}
	return strings.Join(all, ", ")
}
