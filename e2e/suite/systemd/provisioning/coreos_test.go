package provisioning

import (
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// coreosEtcd2 has the relevant parts of the unit of CoreOS Container Linux.
const coreosEtcd2 = `[Service]
User=etcd
Type=notify
StateDirectory=etcd2
Environment=ETCD_DATA_DIR=/var/lib/etcd2
Environment=ETCD_NAME=%m
ExecStart=/usr/bin/etcd2
Restart=always
RestartSec=10s
TimeoutStartSec=0
`

// TestCoreOSEtcd2 bootstraps a cluster of etcd 2.3 from coreos-etcd2.yaml, and replaces a lost host from the same file.
func TestCoreOSEtcd2(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	var err error
	if f.Etcd, err = etcds.Binary("2.3"); err != nil {
		t.Fatal(err)
	}

	userData := f.Example("cloud-config/coreos-etcd2.yaml", f.NewToken(3))
	hosts := []*machine.Machine{bootCoreOS(f, userData), bootCoreOS(f, userData), bootCoreOS(f, userData)}
	wantEtcd2Voters(hosts)
	hosts[0].Run("curl", "-fsS", "-XPUT", "-d", "value=kept", "http://127.0.0.1:4001/v2/keys/key")

	hosts[0].PowerOff()
	hosts[0] = bootCoreOS(f, userData)
	wantEtcd2Voters(hosts)
	f.WantContains(hosts[0].Run("curl", "-fsS", "http://127.0.0.1:2379/v2/keys/key?quorum=true"), `"value":"kept"`)
}

// coreosConfig is the part of the format of coreos-cloudinit that the example uses.
type coreosConfig struct {
	Files  []struct{ Path, Permissions, Content string } `yaml:"write_files"`
	CoreOS struct {
		Etcd2 map[string]string
		Units []struct {
			Name, Content, Command string
			DropIns                []struct{ Name, Content string } `yaml:"drop_ins"`
		}
	}
}

// bootCoreOS boots a host, and does what coreos-cloudinit does with the user data. That program is archived, and its
// dependencies are not Go modules. contrib/check validates the file with its parser.
func bootCoreOS(f *systemd.Fleet, userData string) *machine.Machine {
	f.Helper()
	m := f.Machine()
	var c coreosConfig
	if err := yaml.Unmarshal([]byte(strings.ReplaceAll(userData, "$private_ipv4", m.Addr)), &c); err != nil {
		f.Fatal(err)
	}

	m.Copy(f.Etcd, "/usr/bin/etcd2")
	m.Copy(f.Elastic, "/opt/bin/elastic-etcd") // the download
	m.Write("/usr/lib/systemd/system/etcd2.service", coreosEtcd2, 0o644)
	m.Write("/etc/systemd/system/elastic-etcd.service.d/test.conf", "[Service]\nEnvironment=ELASTIC_ETCD_DEAD_AFTER=3s\n", 0o644)
	hasFlatcarUser(f, m, "/")

	for _, file := range c.Files {
		m.Write(file.Path, file.Content, 0o755)
	}

	settings := "[Service]\n"
	for flag, value := range c.CoreOS.Etcd2 {
		settings += fmt.Sprintf("Environment=ETCD_%s=%s\n", strings.ToUpper(flag), value)
	}

	m.Write("/etc/systemd/system/etcd2.service.d/20-cloudinit.conf", settings, 0o644)
	for _, u := range c.CoreOS.Units {
		if u.Content != "" {
			m.Write("/etc/systemd/system/"+u.Name, u.Content, 0o644)
		}
		for _, d := range u.DropIns {
			m.Write("/etc/systemd/system/"+u.Name+".d/"+d.Name, d.Content, 0o644)
		}
	}

	m.Boot()
	for _, u := range c.CoreOS.Units {
		if u.Command != "" {
			m.Run("systemctl", "--no-block", u.Command, u.Name)
		}
	}

	return m
}

// wantEtcd2Voters waits until each host is healthy, and lists exactly these hosts as members.
func wantEtcd2Voters(hosts []*machine.Machine) {
	for _, m := range hosts {
		m.WaitFor("a healthy member", "e*etcd*", func() error {
			said, _ := m.Try("curl", "-sS", "-m", "5", "http://127.0.0.1:2379/health", "http://127.0.0.1:2379/v2/members")
			listed := 0
			for _, h := range hosts {
				listed += strings.Count(said, `"name":"`+h.Addr+`"`)
			}
			if !strings.Contains(said, `"true"`) || listed != len(hosts) || strings.Count(said, `"id"`) != len(hosts) {
				return fmt.Errorf("etcd says %s", said)
			}
			return nil
		})
	}
}
