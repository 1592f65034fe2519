//go:build long

package readme

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestOperationsBackTo34 undoes an upgrade of the distribution's etcd 3.4 as docs/restart.md describes it: one
// host restores the snapshot that upgrade has saved, and the other joins it. Then they upgrade again.
func TestOperationsBackTo34(t *testing.T) {
	s := &systemd.ReadmeFleet{Fleet: systemd.NewDebianFleet(t)}
	secret := newSecretText(s.Fleet)
	first, second := withMinors(s.Fleet, secret), withMinors(s.Fleet, secret)
	hosts := []*machine.Machine{first, second}
	setup := "elastic-etcd setup --secret-file etcd.secret --dead-after 1s --cluster-size 2 --hosts " + first.Addr
	const admin = `eval "$(elastic-etcd client env)"; `
	for _, m := range hosts {
		m.Shell("systemctl mask etcd.service; " + systemd.InstallEtcd + "; systemctl unmask etcd.service")
		s.UseEtcd34(m)
	}

	s.Shell(first, setup+" --new --daily-snapshot=no", "0", "etcd serves") // so that only upgrade saves a snapshot
	s.Shell(second, setup, "0")
	s.WantVoters(hosts...)
	upgrade := func() {
		for _, m := range hosts {
			s.AddEtcdPackages(m, "3.5")
			s.Shell(m, "elastic-etcd upgrade --this-host --to 3.5 --yes", "0")
			waitForMinor(s.Fleet, m, "3.5")
		}
	}

	s.Shell(first, admin+"etcdctl put city Heidelberg", "0")
	upgrade()
	s.Shell(first, admin+"etcdctl put city Mannheim", "0")

	second.Shell("elastic-etcd repair --for-restore --yes")
	const restore = "elastic-etcd restore --yes /var/backups/etcd/etcd-*.db"
	s.Shell(first, "systemctl stop etcd && mv /usr/bin/etcd /root && "+restore, "0", "will start it with etcd 3.5")
	s.Shell(first, "mv /root/etcd /usr/bin && "+restore, "0")
	for _, m := range hosts {
		s.Shell(m, "systemctl start etcd", "0")
		s.WantEtcdProgram(m, "/usr/bin/etcd")
	}

	s.WantVoters(hosts...)
	s.Shell(first, "elastic-etcd restart --yes", "0")
	s.WantEtcdProgram(first, "/usr/bin/etcd")
	s.Shell(second, admin+"etcdctl get city", "0", "Heidelberg")

	upgrade()
	s.Shell(second, admin+"etcdctl get city", "0", "Heidelberg")
}
