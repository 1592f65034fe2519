// Package startblock describes the drop-in that keeps an unadopted etcd from starting until its host has a configuration,
// with which elastic-etcd decides the start. Unlike systemctl disable, it also prevents a start by hand or as a
// dependency, and removes no links that systemctl enable would not bring back.
package startblock

import (
	"path"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// Settings is the content of the drop-in.
const Settings = "[Unit]\nAssertPathExists=/etc/elastic-etcd/elastic-etcd.conf\n"

// Path returns the path of the drop-in for a unit.
func Path(unit string) string {
	return "/etc/systemd/system/" + unit + ".d/90-elastic-etcd-recover.conf"
}

// TurnOff returns the command that stops a unit, and keeps it from starting. It needs no elastic-etcd on the host. It
// uses the drop-in only if needsBlock is set, because systemctl disable is much shorter, and operators know it.
func TurnOff(unit string, needsBlock bool) advice.Shell {
	if !needsBlock {
		return advice.Args("systemctl", "disable", "--now", unit)
	}

	file := Path(unit)
	return advice.Args("mkdir", "-p", path.Dir(file)) +
		" && " + advice.Args("printf", strings.ReplaceAll(Settings, "\n", `\n`)) + " >" + advice.Args(file) +
		" && systemctl daemon-reload && " + advice.Args("systemctl", "stop", unit) + " && sync"
}

// Lift returns the command that removes the drop-in.
func Lift(unit string) advice.Shell {
	return advice.Args("rm", "-f", Path(unit)) + " && systemctl daemon-reload"
}
