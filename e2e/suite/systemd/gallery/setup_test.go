package gallery

import (
	"regexp"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
)

func TestGallerySetup(t *testing.T) { showOn(t, func(*site) {}, wrongSecret, firewallDuringSetup) }

// wrongSecret has created a secret on the third host too, instead of copying that of the first.
var wrongSecret = trouble{
	name: "wrong-secret",
	cause: func(s *site) *machine.Machine {
		for range 3 {
			s.addHost()
		}
		for _, m := range s.Hosts[:2] {
			m.Shell("cd /root && " + setup + " --new --no-block")
		}
		for _, m := range s.Hosts[:2] {
			m.WaitFor("the peer port to open", "etcd.service", func() error {
				_, err := m.Try("bash", "-c", ": </dev/tcp/"+m.Addr+"/2380")
				return err
			})
		}

		s.Hosts[2].Shell("elastic-etcd secret new >/root/etcd.secret")
		return s.Hosts[2]
	},
	command: setup + " --new --dead-after=1s --timeout=8s",
	isOnce:  true,
	varies:  regexp.MustCompile(`10\.0\.0\.[12]\b|\b(and|has|have)\b`), // whichever hosts have answered first
	deeds: []deed{{says: "Copy the cluster's secret", do: func(s *site) {
		s.Hosts[2].Run("sh", "-c", `printf %s "$0" >/root/etcd.secret`, s.Secret)
		s.types(s.Hosts[2], setup+" --new")
	}}},
}

// firewallDuringSetup replaces a host. The others admit only the first three addresses to their peer port.
var firewallDuringSetup = trouble{
	name: "firewall-during-setup",
	cause: func(s *site) *machine.Machine {
		if len(s.Hosts) == 0 {
			s.setUp()
		}
		s.lose(s.Hosts[2])
		for _, m := range s.Hosts {
			m.Shell("iptables -A INPUT -p tcp --dport 2380 ! -s 10.0.0.0/30 -j DROP")
		}

		s.addHost()
		return s.Hosts[2]
	},
	command: setup + " --dead-after=1s --timeout=20s",
	isOnce:  true,
	deeds: []deed{{says: "Open TCP port 2380 on each member for 10.0.0.4", do: func(s *site) {
		for _, m := range s.Hosts[:2] {
			m.Run("iptables", "-F")
		}
	}}},
}
