package provisioning

import (
	"os"
	"regexp"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestIgnition boots three hosts with the disks that Ignition creates from contrib's Flatcar file, one of them from the
// last release. They bootstrap a secure cluster. One host reboots, and one is lost and replaced. Until the
// replacement has joined, no other host may shut down. The test uses its own etcd unit instead of the distribution's.
func TestIgnition(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	dir, secret := withSecret(f)
	token := f.NewToken(3)
	disk := f.Ignite(dir, example(f, "ignition/flatcar.bu", token))
	earlier := f.Ignite(dir, example(f, releasedExample, token))
	hosts := []*machine.Machine{flatcar(f, disk), flatcar(f, disk), flatcar(f, earlier)}
	for _, h := range hosts {
		h.Boot()
	}

	for _, h := range hosts {
		waitMember(h)
	}

	wantVoters(hosts[0], 3)
	wantWhatSecretGives(f, hosts[0], flatcarTLSDir, secret)
	wantResultOfSetup(f, hosts[0], "etcd-member.service")
	hosts[0].Reboot()
	waitMember(hosts[0])
	hosts[1].PowerOff()
	systemd.BeginHeldShutdown(hosts[0])
	fresh := flatcar(f, disk)
	fresh.Boot()
	waitMember(fresh)
	hosts[0].WaitOff()
	hosts[0].Boot()
	waitMember(hosts[0])
	wantVoters(fresh, 3)
}

// releasedExample is relative to contrib. Hosts were created from it, so it must never change.
const releasedExample = "../e2e/suite/systemd/provisioning/testdata/fb0ddc49/flatcar.bu"

const flatcarTLSDir = "/etc/ssl/certs/elastic-etcd"

func waitMember(m *machine.Machine) {
	m.WaitFor("etcd to be active", "etcd-member.service", func() error {
		_, err := m.Try("systemctl", "is-active", "etcd-member.service")
		return err
	})
}

// example is like Fleet.Example, but shortens -dead-after, whose default of a minute is too long for a test.
func example(f *systemd.Fleet, file, token string) string {
	f.Helper()
	return regexp.MustCompile(`(?m)^( +)ELASTIC_ETCD_DISCOVERY=`).ReplaceAllString(f.Example(file, token), "${1}ELASTIC_ETCD_DEAD_AFTER=3s\n$0")
}

// flatcar installs a machine with these files on its disk.
func flatcar(f *systemd.Fleet, disk string) *machine.Machine {
	f.Helper()
	m := f.Machine()
	m.Copy(f.Etcd, "/usr/bin/etcd")
	m.Copy(f.Elastic, "/usr/bin/elastic-etcd") // for the queries of the test
	m.Write("/usr/lib/systemd/system/etcd-member.service", systemd.EtcdUnit, 0o644)
	m.CopyTree(disk)
	return m
}

// hasFlatcarUser adds the user etcd, with the ID that it has on Flatcar, to the users of a root.
func hasFlatcarUser(f *systemd.Fleet, m *machine.Machine, root string) {
	f.Helper()
	for file, line := range map[string]string{"/etc/passwd": "etcd:x:232:232::/var/lib/etcd:/usr/sbin/nologin\n", "/etc/group": "etcd:x:232:\n"} {
		others, err := os.ReadFile(root + file)
		if err != nil {
			f.Fatal(err)
		}
		m.Write(file, line+string(others), 0o644)
	}
}
