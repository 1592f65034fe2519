//go:build long

package provisioning

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestFedoraCoreOS boots three hosts from the same disk, which Ignition creates from contrib's file. podman runs their
// etcds, which bootstrap a secure cluster. Only one host at a time may reboot.
func TestFedoraCoreOS(t *testing.T) {
	f := systemd.NewFleet(t, machine.Root(t, "trixie"))
	dir, secret := withSecret(f)
	disk := f.Ignite(dir, example(f, "ignition/fcos.bu", f.NewToken(3)))
	hosts := []*machine.Machine{f.Machine(), f.Machine(), f.Machine()}
	for _, m := range hosts {
		m.CopyTree(disk)
		bootWithImage(f, m)
	}

	for _, m := range hosts {
		systemd.WaitActive(m)
	}

	wantWhatSecretGives(f, hosts[0], hostTLSDir, secret)
	wantResultOfSetup(f, hosts[0], "etcd.service")
	wantContained(f, hosts[0], "podman", "systemd-etcd", hostTLSDir)
	wantReboot(f, hosts[0], "200")
	wantReboot(f, hosts[1], "409")
}

// TestGroupOfFedoraCoreOS boots a group from contrib's short file for Fedora CoreOS. podman runs etcd.
func TestGroupOfFedoraCoreOS(t *testing.T) {
	f := systemd.NewFleet(t, machine.Root(t, "trixie"))
	g := newGroup(f, "ignition/fcos-merge.bu", 2)
	last, other := f.Machine(), f.Machine()
	for _, m := range []*machine.Machine{last, other} {
		m.CopyTree(g.disk)
		g.bucket.GiveKeys(m)
		m.Link("/usr/local/bin/elastic-etcd", "/usr/bin/elastic-etcd") // for the queries of the test
		bootWithImage(f, m)
	}

	systemd.WaitActive(last)
	systemd.WaitActive(other)
	wantWhatSecretGives(f, last, hostTLSDir, g.secret)
	g.wantBehaviour("etcd.service", last, other)
}

// TestSecuredFedoraCoreOS boots a host with certificates of its own instead of a secret.
func TestSecuredFedoraCoreOS(t *testing.T) {
	f := systemd.NewFleet(t, machine.Root(t, "trixie"))
	s, m := secure(f), f.Machine()
	s.token = f.NewToken(1)
	s.disk(m, s.ignition("fcos.bu"))
	bootWithImage(f, m)
	systemd.WaitActive(m)
	enableAuth(m, "/etc/ssl/certs/etcd")
	wantVoters(m, 1)
}

// TestSecuredQuadlet runs contrib's quadlet on a host with the package and a secret.
func TestSecuredQuadlet(t *testing.T) {
	f := systemd.NewFleet(t, machine.Root(t, "trixie"))
	_, secret := withSecret(f)
	m := f.Machine()
	m.Copy(f.Elastic, "/usr/bin/elastic-etcd")
	m.Link("/usr/bin/elastic-etcd", "/etc/systemd/system-generators/elastic-etcd-generator")
	hasMaintain(m)
	m.Copy(repo.Path("contrib/quadlet/etcd.container"), "/etc/containers/systemd/etcd.container")
	m.Write("/etc/elastic-etcd/secret", secret, 0o600)
	m.Write(systemd.ConfigFile, "ELASTIC_ETCD_DISCOVERY="+f.NewToken(1)+"\nELASTIC_ETCD_SECRET_FILE=/etc/elastic-etcd/secret\n", 0o644)
	bootWithImage(f, m)
	m.Run("systemctl", "enable", "--now", "elastic-etcd-maintain.timer")
	systemd.WaitActive(m)
	wantWhatSecretGives(f, m, hostTLSDir, secret)
	wantContained(f, m, "podman", "systemd-etcd", hostTLSDir)
}

// bootWithImage boots a host with podman, and gives it the image that it cannot pull.
func bootWithImage(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	asPodman(f, m)
	m.Boot()
	login(m, "tar -C /srv/etcd -c . | podman import - quay.io/coreos/etcd:v3.6.18 && systemctl restart --no-block etcd")
}

// wantReboot asks elastic-etcd-fleetlock.service as Zincati does, and waits for an answer.
func wantReboot(f *systemd.Fleet, m *machine.Machine, code string) {
	f.Helper()
	m.WaitFor("the answer "+code, "elastic-etcd-fleetlock.service", func() error {
		said := login(m, `curl -sw '%{http_code}' -H 'fleet-lock-protocol: true' `+
			`-d '{"client_params": {"id": "c988d2509fdf5cdcbed39037c56406fb", "group": "default"}}' http://127.0.0.1:8088/v1/pre-reboot`)
		if !strings.HasSuffix(said, code) {
			return fmt.Errorf("it is %s", said)
		}
		return nil
	})
}
