package unit

import (
	"errors"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdRejoin removes one host's member in three ways. The host joins again by itself only if the member was
// removed as dead, and nobody has stopped the unit.
func TestSystemdRejoin(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	hosts := f.Bootstrap(f.NewToken(3), 3)
	m := hosts[2]
	f.WantHealthy(hosts)

	m.Run("systemctl", "stop", "etcd.service")
	removeMember(f, hosts[0], m.Name)
	f.Shell(m, "elastic-etcd maintain; systemctl is-active etcd", "3", "inactive")
	m.Run("systemctl", "restart", "--no-block", "etcd.service")
	systemd.WaitActive(m)
	f.WantHealthy(hosts)

	pid := systemd.EtcdProperty(m, "MainPID")
	m.Shell("kill -STOP " + pid)
	systemd.RetryScript(hosts[0], "elastic-etcd evict "+m.Name)
	m.Shell("kill -CONT " + pid)
	m.WaitFor("the evicted host to start etcd again", "etcd.service", func() error {
		if now := systemd.EtcdProperty(m, "MainPID"); now != pid && now != "0" {
			return nil
		}
		said, err := m.Try("elastic-etcd", "maintain")
		return errors.Join(errors.New(said), err)
	})

	systemd.WaitActive(m)
	f.WantHealthy(hosts)

	m.Shell(`printf '[Service]\nRestart=always\n' >/run/systemd/system/etcd.service.d/50-always.conf && systemctl daemon-reload`)
	// In a cluster of two, the removal needs this member's vote, so its log certainly gets the entry.
	systemd.RetryScript(hosts[1], "elastic-etcd leave")
	removeMember(f, hosts[0], m.Name)
	m.WaitFor("the restart to be refused", "etcd.service", func() error { return refused(m) })
	f.WantMembers(hosts[0], hosts[0])
	m.Run("systemctl", "restart", "--no-block", "etcd.service")
	systemd.WaitActive(m)
	f.WantMembers(hosts[0], hosts[0], m)
}
