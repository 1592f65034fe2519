//go:build tour

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/machine"
)

// TestFedoraCoreOS boots three hosts with the one disk that Ignition creates from contrib's file.
// podman runs their etcds, which found a secure cluster. One host at a time may reboot.
func TestFedoraCoreOS(t *testing.T) {
	f := newFleet(t, machine.Root(t, "trixie"))
	dir, secret := f.withSecret()
	disk := f.ignite(dir, f.example("ignition/fcos.bu", f.token(3)), f.elastic)
	hosts := []*machine.Machine{f.Machine(), f.Machine(), f.Machine()}
	for _, m := range hosts {
		m.CopyTree(disk)
		f.bootWithImage(m)
	}
	for _, m := range hosts {
		waitActive(m)
	}
	f.wantWhatSecretGives(hosts[0], hostTLSDir, secret)
	f.wantResultOfSetup(hosts[0], "etcd.service")
	f.wantContained(hosts[0], "podman", "systemd-etcd", hostTLSDir)
	f.wantReboot(hosts[0], "200")
	f.wantReboot(hosts[1], "409")
}

// TestSecuredFedoraCoreOS boots a host with certificates of its own instead of a secret.
func TestSecuredFedoraCoreOS(t *testing.T) {
	f := newFleet(t, machine.Root(t, "trixie"))
	s, m := f.secure(), f.Machine()
	s.token = f.token(1)
	s.disk(m, s.ignition("fcos.bu"))
	f.bootWithImage(m)
	waitActive(m)
	enableAuth(m, "/etc/ssl/certs/etcd")
	wantVoters(m, 1)
}

// TestSecuredQuadlet runs contrib's quadlet on a host with the package and a secret.
func TestSecuredQuadlet(t *testing.T) {
	f := newFleet(t, machine.Root(t, "trixie"))
	_, secret := f.withSecret()
	m := f.Machine()
	m.Copy(f.elastic, "/usr/bin/elastic-etcd")
	m.Link("/usr/bin/elastic-etcd", "/etc/systemd/system-generators/elastic-etcd-generator")
	hasMaintain(m)
	m.Copy("../contrib/quadlet/etcd.container", "/etc/containers/systemd/etcd.container")
	m.Write("/etc/elastic-etcd/secret", secret, 0o600)
	m.Write(configFile, "ELASTIC_ETCD_DISCOVERY="+f.token(1)+"\nELASTIC_ETCD_SECRET_FILE=/etc/elastic-etcd/secret\n", 0o644)
	f.bootWithImage(m)
	m.Run("systemctl", "enable", "--now", "elastic-etcd-maintain.timer")
	waitActive(m)
	f.wantWhatSecretGives(m, hostTLSDir, secret)
	f.wantContained(m, "podman", "systemd-etcd", hostTLSDir)
}

// bootWithImage boots a host with podman, and gives it the image that it cannot pull.
func (f *fleet) bootWithImage(m *machine.Machine) {
	f.Helper()
	f.asPodman(m)
	m.Boot()
	login(m, "tar -C /srv/etcd -c . | podman import - quay.io/coreos/etcd:v3.6.16 && systemctl restart --no-block etcd")
}

// wantReboot asks elastic-etcd-fleetlock.service as Zincati does, and waits for an answer.
func (f *fleet) wantReboot(m *machine.Machine, code string) {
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
