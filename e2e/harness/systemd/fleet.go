package systemd

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// EtcdUnit is an etcd.service like those of distributions, with common hardening.
const EtcdUnit = `[Unit]
Description=etcd
[Service]
Type=notify
User=nobody
StateDirectory=etcd
NoNewPrivileges=yes
PrivateTmp=yes
ProtectSystem=strict
ProtectHome=yes
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX
CapabilityBoundingSet=
Environment=ETCD_NAME=%H ETCD_DATA_DIR=/var/lib/etcd/default
EnvironmentFile=-/etc/default/etcd
ExecStart=/usr/bin/etcd $DAEMON_ARGS
Restart=on-abnormal
[Install]
WantedBy=multi-user.target
`

// Fleet is a network of machines with etcd and elastic-etcd. In a Fleet from NewFleet, one machine runs the
// discovery service.
type Fleet struct {
	*testing.T
	*machine.Site
	Elastic, Etcd string // binaries
	Discovery     *machine.Machine
	Oneshot       bool // use contrib's elastic-etcd.service instead of the generator
}

// NewFleet marks the test as parallel, and boots the discovery service. All machines boot from root: "/" or a
// directory from machine.Root.
func NewFleet(t *testing.T, root string) *Fleet {
	t.Helper()
	slots.Parallel(t)
	etcd, err := etcds.Binary(etcds.Usual())
	if err != nil {
		t.Fatal(err)
	}

	f := &Fleet{T: t, Site: machine.New(t, root), Elastic: cluster.New(t).Binary(), Etcd: etcd}
	f.Discovery = f.Install()
	f.Discovery.Write("/etc/systemd/system/discovery.service", fmt.Sprintf(
		"[Service]\nStateDirectory=discovery\nExecStart=/usr/bin/elastic-etcd discovery serve --listen %s:8087 --data /var/lib/discovery/db\n", f.Discovery.Addr), 0o644)
	f.Discovery.Boot()
	f.Discovery.Run("systemctl", "start", "discovery.service")
	return f
}

// Install creates a machine with etcd, its unit and elastic-etcd. It does not boot the machine.
func (f *Fleet) Install() *machine.Machine {
	f.Helper()
	m := f.Machine()
	m.Copy(f.Elastic, "/usr/bin/elastic-etcd")
	m.Copy(f.Etcd, "/usr/bin/etcd")
	m.Write("/etc/systemd/system/etcd.service", EtcdUnit, 0o644)
	if f.Oneshot {
		m.Copy(repo.Path("contrib/systemd/usr/lib/systemd/system/elastic-etcd.service"), "/etc/systemd/system/elastic-etcd.service")
		m.Link("../elastic-etcd.service", "/etc/systemd/system/etcd.service.requires/elastic-etcd.service")
		return m
	}
	m.Link("/usr/bin/elastic-etcd", "/etc/systemd/system-generators/elastic-etcd-generator")
	return m
}

// NewToken creates a discovery URL.
func (f *Fleet) NewToken(size int) string {
	f.Helper()
	var url string
	f.Discovery.WaitFor("a token", "discovery.service", func() (err error) {
		url, err = f.Discovery.Try("elastic-etcd", "discovery", "new", "--server", "http://"+f.Discovery.Addr+":8087", "--size", fmt.Sprint(size))
		return err
	})
	return strings.TrimSpace(url)
}

// NewHost creates a machine that is configured by one file and starts etcd at boot.
func (f *Fleet) NewHost(token string, more ...string) *machine.Machine {
	f.Helper()
	m := f.Install()
	f.Enable(m, token, more...)
	return m
}

// Enable writes the configuration file, and enables etcd.
func (f *Fleet) Enable(m *machine.Machine, token string, more ...string) {
	f.Helper()
	ours := []string{
		"# what this host is",
		"ELASTIC_ETCD_DISCOVERY=" + token,
		"ELASTIC_ETCD_INITIAL_ADVERTISE_PEER_URLS=http://" + m.Addr + ":2380",
		"ELASTIC_ETCD_DEAD_AFTER=3s",
		"ELASTIC_ETCD_TIMEOUT=20s",
	}
	etcds := []string{
		"ETCD_LISTEN_PEER_URLS=http://" + m.Addr + ":2380",
		"ETCD_LISTEN_CLIENT_URLS=http://" + m.Addr + ":2379",
		"ETCD_ADVERTISE_CLIENT_URLS=http://" + m.Addr + ":2379",
	}
	if f.Oneshot { // etcd's unit does not read the file of elastic-etcd
		m.Write("/etc/default/etcd", strings.Join(etcds, "\n")+"\n", 0o644)
		etcds = nil
	}

	lines := slices.Concat(ours, etcds, more)
	m.Write("/etc/elastic-etcd/elastic-etcd.conf", strings.Join(lines, "\n")+"\n", 0o644)
	m.Link("../etcd.service", "/etc/systemd/system/multi-user.target.wants/etcd.service")
}

// WaitActive waits until etcd.service is active.
func WaitActive(m *machine.Machine) {
	m.WaitFor("etcd to be active", "etcd.service", func() error {
		_, err := m.Try("systemctl", "is-active", "etcd.service")
		return err
	})
}

// Bootstrap boots n new hosts, and waits until they have bootstrapped a cluster.
func (f *Fleet) Bootstrap(token string, n int) (hosts []*machine.Machine) {
	f.Helper()
	for range n {
		hosts = append(hosts, f.NewHost(token))
	}
	for _, h := range hosts {
		h.Boot()
	}
	for _, h := range hosts {
		WaitActive(h)
	}
	return hosts
}

// EtcdProperty returns a property of etcd's unit.
func EtcdProperty(m *machine.Machine, property string) string {
	return UnitProperty(m, "etcd.service", property)
}

// UnitProperty returns a property of a unit, as "systemctl show" prints it.
func UnitProperty(m *machine.Machine, unit, property string) string {
	return strings.TrimSpace(m.Run("systemctl", "show", "-P", property, unit))
}

// Members returns the sorted names of the members of the machine's cluster.
func (f *Fleet) Members(m *machine.Machine) []string {
	f.Helper()
	var names []string
	m.WaitFor("the cluster to answer", "etcd.service", func() error {
		out, _ := m.Try("sh", "-c", "elastic-etcd plan -o json -name=looker -data-dir=/nonexistent -etcd-version=any -join-strategy=prepare -timeout=5s -dead-after=1s "+
			"-initial-advertise-peer-urls=http://10.99.0.254:2380 -endpoints=http://"+m.Addr+":2379 2>/dev/null")
		var seen struct {
			Observation struct {
				Clusters []struct{ Members []struct{ Name string } }
			}
		}
		if err := json.Unmarshal([]byte(out), &seen); err != nil || len(seen.Observation.Clusters) != 1 {
			return fmt.Errorf("no cluster with a quorum in %s: %w", out, err)
		}

		names = nil
		for _, member := range seen.Observation.Clusters[0].Members {
			names = append(names, member.Name)
		}

		return nil
	})

	slices.Sort(names)
	return names
}

// WantMembers checks that exactly these hosts are members, as seen from seenBy.
func (f *Fleet) WantMembers(seenBy *machine.Machine, hosts ...*machine.Machine) {
	f.Helper()
	var want []string
	for _, h := range hosts {
		want = append(want, h.Name)
	}
	slices.Sort(want)
	if got := f.Members(seenBy); !slices.Equal(got, want) {
		f.Fatalf("the members are %q, want %q", got, want)
	}
}

// WaitStatusText waits until systemctl status shows a text, because the current run may not have
// logged it yet.
func (f *Fleet) WaitStatusText(m *machine.Machine, reason string) {
	f.Helper()
	m.WaitFor(fmt.Sprintf("systemctl status to say %q", reason), "etcd.service", func() error {
		status, _ := m.Try("systemctl", "status", "--no-pager", "-l", "-n", "20", "etcd.service")
		if !strings.Contains(status, reason) {
			return errors.New("not shown yet")
		}
		return nil
	})
}

// Roots are the root directories with different systemd versions: this machine's, and
// those from "make rootfs". A test that is not known to depend on the version runs on one
// of them (etcds.Spread), and on all with "make versions".
var Roots = []string{"this", "bullseye", "trixie", "sid"}

// OnRoots marks the test as parallel, and runs a subtest with a new Fleet for each of these Roots.
func OnRoots(t *testing.T, roots []string, test func(f *Fleet)) {
	t.Helper()
	slots.Parallel(t)
	for _, name := range roots {
		t.Run(name, func(t *testing.T) {
			root := "/"
			if name != "this" {
				root = machine.Root(t, name)
			}
			test(NewFleet(t, root))
		})
	}
}

// StartEtcd starts etcd. If that fails, it prints the status.
func (f *Fleet) StartEtcd(m *machine.Machine) {
	f.Helper()
	if _, err := m.Try("systemctl", "start", "etcd.service"); err != nil {
		status, _ := m.Try("systemctl", "status", "--no-pager", "-l", "-n", "30", "etcd.service")
		f.Fatalf("%v\n%s", err, status)
	}
}

// StaticHosts creates hosts that bootstrap a cluster from a static list in /etc/default/etcd, the file that
// Debian's package uses. It does not boot them.
func (f *Fleet) StaticHosts(n int) (hosts []*machine.Machine) {
	f.Helper()
	var list []string
	for range n {
		m := f.Install()
		hosts = append(hosts, m)
		list = append(list, m.Name+"=http://"+m.Addr+":2380")
	}

	for _, m := range hosts {
		m.Write("/etc/default/etcd", fmt.Sprintf(`ETCD_LISTEN_PEER_URLS="http://%[1]s:2380"
ETCD_LISTEN_CLIENT_URLS="http://%[1]s:2379"
ETCD_INITIAL_ADVERTISE_PEER_URLS="http://%[1]s:2380"
ETCD_ADVERTISE_CLIENT_URLS="http://%[1]s:2379"
ETCD_INITIAL_CLUSTER="%[2]s"
ETCD_INITIAL_CLUSTER_STATE="new"
ETCD_INITIAL_CLUSTER_TOKEN="etcd-cluster"
`, m.Addr, strings.Join(list, ",")), 0o644)
		m.Link("../etcd.service", "/etc/systemd/system/multi-user.target.wants/etcd.service")
	}

	return hosts
}

// Version returns the version of systemd on a machine.
func Version(t *testing.T, m *machine.Machine) int {
	t.Helper()
	var word string
	_, err := fmt.Sscanf(m.Run("systemctl", "--version"), "systemd %s", &word)
	version, atoiErr := strconv.Atoi(word)
	if err != nil || atoiErr != nil {
		t.Fatalf("the version of systemd: %v, %v", err, atoiErr)
	}
	return version
}

// PromotionUnit is the unit that promotes a learner after etcd.service has started.
const PromotionUnit = "elastic-etcd-promote-etcd.service"
