package operations

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdHold shuts one of three hosts down while another one is down. The unit of
// contrib delays the shutdown until that one is back.
func TestSystemdHold(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	token := f.NewToken(3)
	var hosts []*machine.Machine
	for range 3 {
		m := f.NewHost(token)
		m.Copy(repo.Path("contrib/systemd/usr/lib/systemd/system/elastic-etcd-hold.service"), "/etc/systemd/system/elastic-etcd-hold.service")
		m.Link("../elastic-etcd-hold.service", "/etc/systemd/system/multi-user.target.wants/elastic-etcd-hold.service")
		hosts = append(hosts, m)
	}

	for _, m := range hosts {
		m.Boot()
	}

	for _, m := range hosts {
		systemd.WaitActive(m)
	}

	f.WantHealthy(hosts)
	hosts[2].PowerOff()
	systemd.BeginHeldShutdown(hosts[0])
	hosts[0].Run("systemctl", "is-active", "etcd.service")
	hosts[2].Boot()
	hosts[0].WaitOff()
	f.WriteKey(hosts[1]) // two of three are a quorum
}
