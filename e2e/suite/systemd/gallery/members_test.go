package gallery

import (
	"regexp"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
)

const status = "elastic-etcd status"

// backupRows matches the lines of status that depend on how long the earlier troubles have taken.
var backupRows = regexp.MustCompile(`(?m)^(Backup|Restorable) .*\n( {14}.*\n)*`)

func TestGalleryMembers(t *testing.T) {
	show(t, etcdStopped, hostOff, restartBesideDownMember, firewallBetweenMembers)
}

var etcdStopped = trouble{
	name: "etcd-stopped",
	cause: func(s *site) *machine.Machine {
		s.stopEtcd(s.Hosts[0])
		return s.Hosts[0]
	},
	command: status,
	varies:  backupRows,
}

var hostOff = trouble{
	name: "host-off",
	cause: func(s *site) *machine.Machine {
		s.Hosts[2].Vanish()
		s.writeOn(s.Hosts[1])
		return s.Hosts[0]
	},
	command: status,
	varies:  backupRows,
	deeds:   []deed{{says: "Start 10.0.0.3", do: (*site).startHosts}},
}

var restartBesideDownMember = trouble{
	name: "restart-beside-down-member",
	cause: func(s *site) *machine.Machine {
		s.stopEtcd(s.Hosts[2])
		return s.Hosts[0]
	},
	command: "elastic-etcd restart --timeout=5s",
}

// firewallBetweenMembers drops the packets of both directions, as a security group does.
var firewallBetweenMembers = trouble{
	name: "firewall-between-members",
	cause: func(s *site) *machine.Machine {
		s.Hosts[2].Shell("iptables -A INPUT -p tcp -i eth0 -m multiport --ports 2380 -j DROP")
		s.writeOn(s.Hosts[1])
		return s.Hosts[0]
	},
	command: status,
	varies:  backupRows,
	deeds:   []deed{{says: "Open TCP port 2380", do: func(s *site) { s.Hosts[2].Run("iptables", "-F") }}},
}

// stopEtcd also writes, so that the member is certain to be behind. The second host must run.
func (s *site) stopEtcd(m *machine.Machine) {
	m.Run("systemctl", "stop", "etcd.service")
	s.writeOn(s.Hosts[1])
}

func (s *site) startHosts() {
	for _, m := range s.Hosts {
		if isOff(m) {
			m.Boot()
		}
	}
}
