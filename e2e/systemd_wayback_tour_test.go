//go:build tour

package e2e

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/machine"
)

// TestOperationsBackTo34 undoes an upgrade of the distribution's etcd 3.4 as docs/restart.md describes it: one
// host restores the snapshot that upgrade has saved, and the other joins it. Then they upgrade again.
func TestOperationsBackTo34(t *testing.T) {
	s := &readmeSite{fleet: newDebianSite(t)}
	secret := newSecretText(s.fleet)
	first, second := s.withMinors(secret), s.withMinors(secret)
	hosts := []*machine.Machine{first, second}
	setup := "elastic-etcd setup --secret-file etcd.secret --dead-after 1s --cluster-size 2 --hosts " + first.Addr
	const admin = `eval "$(elastic-etcd client env)"; `
	for _, m := range hosts {
		m.Shell("systemctl mask etcd.service; " + installEtcd + "; systemctl unmask etcd.service")
		s.useEtcd34(m)
	}
	s.sh(first, setup+" --new", "0", "etcd serves")
	s.sh(second, setup, "0")
	s.wantVoters(hosts...)
	upgrade := func() {
		for _, m := range hosts {
			s.addEtcdPackages(m, "3.5")
			s.sh(m, "elastic-etcd upgrade --this-host --to 3.5 --yes", "0")
			s.waitForMinor(m, "3.5")
		}
	}
	s.sh(first, admin+"etcdctl put city Heidelberg", "0")
	upgrade()
	s.sh(first, admin+"etcdctl put city Mannheim", "0")

	etcdutl, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}
	first.Copy(etcdutl, "/usr/bin/etcdutl")
	second.Shell("systemctl stop etcd && mv /var/lib/etcd/default/member /var/lib/etcd/default/member.old")
	const restore = "elastic-etcd restore --yes /var/backups/etcd/etcd-*.db"
	s.sh(first, "systemctl stop etcd && mv /usr/bin/etcd /root && "+restore, "0", "will start it with etcd 3.5")
	s.sh(first, "mv /root/etcd /usr/bin && "+restore, "0")
	for _, m := range hosts {
		s.sh(m, "systemctl start etcd", "0")
		s.wantEtcdProgram(m, "/usr/bin/etcd")
	}
	s.wantVoters(hosts...)
	s.sh(first, "elastic-etcd restart --yes", "0")
	s.wantEtcdProgram(first, "/usr/bin/etcd")
	s.sh(second, admin+"etcdctl get city", "0", "Heidelberg")

	upgrade()
	s.sh(second, admin+"etcdctl get city", "0", "Heidelberg")
}
