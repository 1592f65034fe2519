package setup

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// reinstall leaves a host with nothing but its data, which belongs to a user ID that the host does not have.
func reinstall(m *machine.Machine) {
	m.Shell(`systemctl disable --now etcd.service elastic-etcd-maintain.timer elastic-etcd-snapshot.timer
		systemctl stop 'elastic-etcd-*.service'
		rm -rf /etc/elastic-etcd/* /var/lib/elastic-etcd /run/elastic-etcd /run/systemd/system/etcd.service.d
		chown -R 4242:4242 /var/lib/etcd
		systemctl daemon-reload`)
}

// TestSystemdSetupKeepsTheDataDisk reinstalls the hosts of a cluster of three, and keeps their data: first all hosts at
// once, then one whose data does not record its origin, and then one whose member was removed meanwhile.
func TestSystemdSetupKeepsTheDataDisk(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	hosts := withEtcd(f, 3)
	a, b, c := hosts[0], hosts[1], hosts[2]
	setup := "elastic-etcd setup --dead-after 2s --secret-file etcd.secret --hosts " + a.Addr + "," + b.Addr + "," + c.Addr
	healthy := func() {
		systemd.RetryScript(a, "elastic-etcd status | grep '3 of 3 voters'")
	}

	for _, m := range hosts {
		f.Shell(m, setup+" --new --no-block", "0")
	}

	healthy()
	original := strings.TrimSpace(a.Shell("elastic-etcd status | grep -oE '^cluster [0-9a-f]+'"))

	for _, m := range hosts {
		reinstall(m)
	}

	a.Shell("(umask 077; elastic-etcd secret new >/root/other.secret)")
	f.ShellWithoutChange(a, strings.Replace(setup, "etcd.secret", "other.secret", 1), "78", "uses the secret that you have given")
	f.ShellWithoutChange(a, setup+" --dry-run", "0", "Would keep the data", "Would make etcd's user the owner")
	for _, m := range hosts {
		f.Shell(m, setup+" --new --no-block && ! ls /var/lib/elastic-etcd/*.new", "0", "Kept the data", "/var/backups/etcd, readable only by root")
	}

	healthy()

	reinstall(c)
	f.ShellWithoutChange(c, "elastic-etcd setup --secret-file etcd.secret --hosts 10.99.0.201,10.99.0.202 --address "+c.Addr, "78", "belong to another")
	c.Shell("rm /var/lib/etcd/default/elastic-etcd-origin.json")
	f.Shell(c, setup, "0", "Kept the data", "etcd serves")

	reinstall(c)
	systemd.RetryScript(a, "elastic-etcd evict "+c.Addr)
	f.Shell(c, setup+" && ls /var/lib/etcd/default/member.removed-*/wal", "0", "etcd serves", ".wal")
	healthy()
	f.Shell(c, "elastic-etcd status || true", "0", original)
}
