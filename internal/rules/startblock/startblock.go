// Package startblock describes the drop-in that keeps an unadopted etcd from starting until elastic-etcd
// decides its start.
//
// systemctl disable would be shorter to type, but it does not suit every unit, and nobody can read the unit of a host
// that is down. A disabled unit still starts if a service, a target or a link below /usr pulls it in. And that command
// removes a linked unit altogether, and links that systemctl enable would not bring back.
package startblock

import (
	"path"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// Settings is the content of the drop-in. It names the file with which the generator wires this unit, and not the host's
// configuration, because that may be for another etcd.
const Settings = "[Unit]\nAssertPathExists=/run/systemd/generator/%n.d/10-elastic-etcd.conf\n"

// Path returns the path of the drop-in for a unit.
func Path(unit string) string {
	return "/etc/systemd/system/" + unit + ".d/90-elastic-etcd-recover.conf"
}

// TurnOff returns the command that stops a unit, and keeps it from starting. It needs no elastic-etcd on the host.
func TurnOff(unit string) advice.Shell {
	file, format := Path(unit), strings.NewReplacer("\n", `\n`, "%", "%%").Replace(Settings)
	return advice.Args("mkdir", "-p", path.Dir(file)) +
		" && " + advice.Args("printf", format) + " >" + advice.Args(file) +
		" && systemctl daemon-reload && " + advice.Args("systemctl", "stop", unit) + " && sync"
}

// Lift returns the command that removes the drop-in.
func Lift(unit string) advice.Shell {
	return advice.Args("rm", "-f", Path(unit)) + " && systemctl daemon-reload"
}
