//go:build long

package readme

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestOperationsInitialMemberMinors bootstraps a cluster of hosts whose newest etcd packages are two minor versions
// apart.
func TestOperationsInitialMemberMinors(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	secret := newSecretText(f)
	hosts := []*machine.Machine{withMinors(f, secret, "3.5"), withMinors(f, secret, "3.5", "3.7"), withMinors(f, secret, "3.6", "3.7")}
	setup := "elastic-etcd setup --secret-file etcd.secret --new --no-block --dead-after 1s --hosts " + hosts[0].Addr + "," + hosts[1].Addr + "," + hosts[2].Addr

	// The initial members wait for each other, so all choose their programs at the same time.
	for _, m := range hosts {
		f.Shell(m, setup, "0")
	}
	for _, m := range hosts {
		systemd.WaitActive(m)
		systemd.RetryScript(m, "elastic-etcd status")
	}

	// A host that has not seen the oldest member before its start runs 3.7 by now.
	f.Shell(hosts[0], "elastic-etcd restart --all --if-changed", "0")
	for i, minor := range []string{"3.5", "3.5", "3.6"} {
		waitForMinor(f, hosts[i], minor)
	}

	(&systemd.ReadmeFleet{Fleet: f}).WantVoters(hosts...)
}

// TestOperationsMinorOfOtherUnits upgrades and downgrades the etcd of Fedora's unit, with a configuration file.
func TestOperationsMinorOfOtherUnits(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	m := withMinors(f, newSecretText(f), "3.5", "3.6")
	m.Shell("systemctl mask etcd.service; " + systemd.InstallEtcd)
	f.UseEtcd34(m)
	systemd.PutFile(m, "/etc/etcd.yml", "data-dir: /var/lib/etcd/default\n")
	systemd.PutFile(m, "/etc/systemd/system/etcd.service.d/override.conf", "[Service]\nExecStart=\nExecStart=/bin/bash -c \"GOMAXPROCS=$(nproc) /usr/bin/etcd --config-file /etc/etcd.yml\"\n")
	f.Shell(m, "elastic-etcd setup --secret-file etcd.secret --new --auth=no --dead-after 1s --hosts "+m.Addr, "0", "etcd serves")
	f.WantEtcdProgram(m, "/usr/bin/etcd")
	f.Shell(m, "cat /run/elastic-etcd/etcd.service.yml", "0", "pre-vote: true")

	f.Shell(m, "elastic-etcd upgrade --this-host --to 3.5 --yes", "0")
	waitForMinor(f, m, "3.5")
	f.Shell(m, "elastic-etcd upgrade --this-host --to 3.6 --yes", "0")
	m.Reboot()
	waitForMinor(f, m, "3.6")

	waitUntil := func(what, line string) {
		m.WaitFor(what, "etcd.service", func() error {
			_, err := m.Try("bash", "-c", line)
			return err
		})
	}

	waitUntil("the downgrade to be enabled", `eval "$(elastic-etcd client env)"; curl -fsS --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY `+
		`$ETCDCTL_ENDPOINTS/v3/maintenance/downgrade -d '{"action":"ENABLE","version":"3.5.0"}'`)
	waitUntil("the downgrade to be prepared", "elastic-etcd upgrade-check --to=3.5.37")
	m.Shell("systemctl restart etcd")
	waitForMinor(f, m, "3.5")

	m.Shell("cp " + etcdOfPackage("3.5") + " /opt/etcd; echo ELASTIC_ETCD_ETCD_BINARY=/opt/etcd >>" + systemd.ConfigFile + "; systemctl restart etcd")
	f.WantEtcdProgram(m, "/opt/etcd")
}
