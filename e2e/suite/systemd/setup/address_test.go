package setup

import (
	"errors"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdAddressComesBack starts a cluster of one while its address is missing for longer than the host waits for
// it. The member then serves on its second interface. Once the address is back, maintain moves the member back to it.
func TestSystemdAddressComesBack(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	m := f.BootWithIdleTimer()
	m.Shell(systemd.InstallEtcd)
	f.Shell(m, "elastic-etcd secret new | elastic-etcd setup --secret-file=- --new --dead-after 2s --hosts "+m.Addr, "0", "etcd serves")
	servesAt := func(address string) {
		t.Helper()
		m.WaitFor("the member to serve at "+address, "etcd.service", func() error {
			out, err := m.Try("elastic-etcd", "status")
			if !strings.Contains(out, "1 of 1 voter") || !strings.Contains(out, "https://"+address) {
				return errors.Join(errors.New(out), err)
			}
			return nil
		})
	}

	m.Shell("systemctl stop etcd")
	m.LoseLease()
	m.Shell("systemctl start etcd")
	servesAt("192.168.99.")
	f.Shell(m, "journalctl -u etcd -o cat", "0", "does not have the address "+m.Addr)
	f.Shell(m, "elastic-etcd maintain --dry-run | grep restart", "1")

	m.Lease()
	m.Shell("systemctl start elastic-etcd-maintain.service")
	servesAt(m.Addr + ":2380")
	f.Shell(m, "elastic-etcd maintain --dry-run | grep restart", "1")
}
