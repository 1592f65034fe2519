package healing

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestHealingWithoutSetup damages a database, and lets another one diverge, in each other kind of cluster whose starts
// elastic-etcd decides.
func TestHealingWithoutSetup(t *testing.T) {
	slots.Parallel(t)
	for name, create := range map[string]func(*site){
		"hook": func(s *site) { s.hook() }, "adopted": (*site).adopt, "group": (*site).launchGroup, "ignition": (*site).ignite,
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			create(s)
			s.wantRepairAfterPowerCutOfAll()

			// After a start without a quorum, the timer would wait for up to ten minutes before it compares the hashes.
			systemd.RetryScript(s.Hosts[1], "elastic-etcd maintain --hashes=now")
			s.wantDivergenceRepaired(s.Hosts[1])
		})
	}
}

func (s *site) etcdBinary() string {
	etcd, err := etcds.Binary(etcdVersion)
	s.must(err)
	return etcd
}

func (s *site) newSecret() string { return s.Pipe(os.DevNull, ".", s.Elastic, "secret", "new") }

func (s *site) bootAll() {
	for _, m := range s.Hosts {
		m.Boot()
	}
}

// hook boots hosts that have only the two binaries, the secret, and the unit of the manual with some more variables.
func (s *site) hook(variables ...string) {
	s.Secret = s.newSecret()
	unit := page.After(s, "docs/hook.md", "all hosts the same unit").Text
	for range 3 {
		m := s.Machine()
		m.Copy(s.Elastic, "/usr/bin/elastic-etcd")
		m.Copy(s.etcdBinary(), "/usr/bin/etcd")
		m.Write("/etc/etcd.secret", s.Secret, 0o600)
		m.Write("/etc/systemd/system/etcd.service", unit, 0o644)
		for i, variable := range variables {
			m.Write(fmt.Sprintf("/etc/systemd/system/etcd.service.d/%d.conf", i), "[Service]\nEnvironment="+variable+"\n", 0o644)
		}
		m.Link("../etcd.service", "/etc/systemd/system/multi-user.target.wants/etcd.service")
		s.Hosts = append(s.Hosts, m)
	}
	s.bootAll()
	s.connect()
}

// adopt adopts a cluster without TLS. Its hosts have never been started by elastic-etcd.
func (s *site) adopt() {
	s.deploy()
	s.adoptAll()
}

// deploy starts etcd as a playbook does.
func (s *site) deploy() {
	s.SlowDHCP = false // this unit does not wait for the network
	s.Etcd = s.etcdBinary()
	s.Hosts = s.StaticHosts(3)
	s.bootAll()
	for _, m := range s.Hosts {
		systemd.WaitActive(m)
	}
}

func (s *site) adoptAll() {
	for _, m := range s.Hosts {
		systemd.WaitActive(m)
	}
	for _, m := range s.Hosts {
		s.Shell(m, "elastic-etcd adopt --yes", "0")
	}
	s.connect()
}

// launchGroup boots the hosts of an auto-scaling group, which find each other with a discovery service.
func (s *site) launchGroup() {
	s.SlowDHCP = false
	s.Etcd, s.Discovery = s.etcdBinary(), s.BootWithPackage()
	s.Discovery.Run("systemd-run", "--unit=discovery", "elastic-etcd", "discovery", "serve",
		"--listen="+s.Discovery.Addr+":8087", "--data=/var/lib/discovery.db")
	token := s.NewToken(3)
	for range 3 {
		m := s.NewHost(token, "ELASTIC_ETCD_GROUP=true")
		m.Copy(repo.Path("contrib/systemd/usr/lib/systemd/system/"+maintenance), "/etc/systemd/system/"+maintenance)
		s.Hosts = append(s.Hosts, m)
	}
	s.bootAll()
	s.connect()
}

// ignite boots hosts that are like Fedora CoreOS: /usr is read-only, and podman runs etcd.
func (s *site) ignite() {
	s.Secret = s.newSecret()
	dir := s.TempDir()
	s.must(os.WriteFile(dir+"/etcd.secret", []byte(s.Secret), 0o600))
	disk := s.Ignite(dir, s.Example("ignition/fcos-fixed.bu", ""))

	for range 3 {
		m := s.Machine()
		m.CopyTree(disk)
		m.ProtectUsr()
		systemd.EnablePodman(m)
		s.offerImage(m)
		s.Hosts = append(s.Hosts, m)
	}
	s.bootAll()
	s.connect()
}

// offerImage takes the place of a pull, because the hosts cannot reach a registry.
func (s *site) offerImage(m *machine.Machine) {
	version, err := etcds.Full(etcdVersion)
	s.must(err)
	const script = "#!/bin/sh\npodman image exists IMAGE || tar -C /srv/etcd -c . | podman import --quiet - IMAGE\n"

	m.Copy(s.etcdBinary(), "/srv/etcd/usr/local/bin/etcd")
	m.Write("/root/pull", strings.ReplaceAll(script, "IMAGE", "quay.io/coreos/etcd:v"+version), 0o755)
	m.Write("/etc/systemd/system/pull.service", "[Service]\nType=oneshot\nExecStart=/root/pull\n", 0o644)
	m.Write("/etc/systemd/system/etcd.service.d/pull.conf", "[Unit]\nWants=pull.service\nAfter=pull.service\n", 0o644)
}
