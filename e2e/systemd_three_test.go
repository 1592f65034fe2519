package e2e

import (
	"strings"

	"github.com/sttts/elastic-etcd/e2e/machine"
)

// threeBySetup founds a cluster with a secret on three hosts with Debian's etcd. Their timers are off.
func (f *fleet) threeBySetup() (hosts []*machine.Machine) {
	f.Helper()
	var addrs []string
	for range 3 {
		m := f.withPackage()
		m.Shell("systemctl mask etcd.service; " + installEtcd)
		hosts, addrs = append(hosts, m), append(addrs, m.Addr)
	}
	secret := hosts[0].Run("elastic-etcd", "secret", "new")
	for _, m := range hosts {
		put(m, "/root/etcd.secret", secret)
		f.sh(m, "elastic-etcd setup --no-block --secret-file etcd.secret --new --dead-after 2s --hosts "+strings.Join(addrs, ","), "0")
		m.Shell("systemctl stop elastic-etcd-maintain.timer")
	}
	for _, m := range hosts {
		waitActive(m)
		m.WaitFor("the end of promote", "etcd.service", func() error {
			_, err := m.Try("sh", "-c", "elastic-etcd status && ! systemctl list-units --state=active,activating | grep elastic-etcd-promote")
			return err
		})
	}
	return hosts
}
