package firstaid

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/layout"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// installation is how etcd and elastic-etcd are installed on all hosts of a site.
type installation struct {
	layout  string // in e2e/testdata/gallery
	etcd    string // where the test installs etcd; "" for Debian's package
	version string // of that etcd
	dataDir string
	hasTLS  bool
	hasAuth bool
	// isAdopted means that each host is adopted before the trouble.
	isAdopted bool
	// smallQuota replaces a text in the layout's files, so that the database is full at 20 MB.
	smallQuota [2]string

	binary    string // where the operator has put elastic-etcd on the first host
	program   string // how the operator calls it there, in /root
	installed string // where a step that says so copies it to
}

var (
	debian = installation{
		layout: "debian", dataDir: "/var/lib/etcd/default",
		smallQuota: [2]string{"ETCD_INITIAL_CLUSTER=", "ETCD_QUOTA_BACKEND_BYTES=20000000\nETCD_INITIAL_CLUSTER="},
		binary:     "/usr/bin/elastic-etcd", program: "elastic-etcd", installed: "/usr/bin/elastic-etcd",
	}
	pigsty = installation{
		layout: "pigsty", etcd: "/usr/bin/etcd", version: "3.6", dataDir: "/data/etcd", hasTLS: true, hasAuth: true,
		smallQuota: [2]string{"8589934592", "20000000"},
		binary:     "/usr/bin/elastic-etcd", program: "elastic-etcd", installed: "/usr/bin/elastic-etcd",
	}
	flags = installation{
		layout: "flags", etcd: "/usr/local/bin/etcd", version: "3.7", dataDir: "/var/lib/etcd", hasTLS: true,
		smallQuota: [2]string{"--data-dir=", "--quota-backend-bytes=20000000 --data-dir="},
		binary:     "/root/elastic-etcd", program: "./elastic-etcd", installed: "/usr/bin/elastic-etcd",
	}
)

// site is three booted hosts, on which each way gets a new cluster.
type site struct {
	*testing.T
	installation
	network *machine.Site
	lab     *cluster.Lab
	all     []*machine.Machine

	members []*machine.Machine // the hosts of the current cluster
	// foreignID is the ID of another cluster that the test itself has started on a host, or 0.
	foreignID uint64
}

const clientAddr = "10.99.0.250"

func newSite(t *testing.T, in installation) *site { return newSiteOn(t, in, func(*machine.Site) {}) }

func newSiteOn(t *testing.T, in installation, prepare func(*machine.Site)) *site {
	slots.Parallel(t)
	root := "/"
	if in.etcd == "" {
		root = machine.Root(t, "trixie")
	}
	s := &site{T: t, installation: in, network: machine.New(t, root), lab: cluster.New(t)}
	prepare(s.network)
	s.lab.Secure()
	s.network.Listen(clientAddr, 1) // gives the test's clients an address

	for range 3 {
		m := s.network.Machine()
		m.Boot()
		s.installEtcd(m, root)
		s.all = append(s.all, m)
	}
	return s
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) installEtcd(m *machine.Machine, root string) {
	if s.etcd != "" {
		binary, err := etcds.Binary(s.version)
		s.must(err)
		m.Copy(binary, s.etcd)
		return
	}

	if debs, _ := filepath.Glob(filepath.Join(root, "../../debian/etcd-server_*.deb")); len(debs) > 0 {
		m.Shell("rm /var/cache/packages/etcd-server_*.deb")
		m.Copy(debs[0], "/var/cache/packages/etcd-server.deb")
	} else {
		s.Log("Debian 12's package is NOT TESTED, only that of Debian 13: .ci/run fetches it")
	}
	m.Shell(systemd.InstallEtcd)
}

// removeTraces stops etcd, and deletes its journal and all that elastic-etcd may have left.
const removeTraces = `systemctl stop 'elastic-etcd*' || [ $? = 5 ] # a transient unit may have just ended
[ "$(systemctl show -P LoadState etcd.service)" = not-found ] || systemctl stop etcd.service
find /etc /run /usr/bin /usr/local/bin /usr/lib/systemd /var/lib /var/backups -maxdepth 4 -name '*elastic-etcd*' \
	-prune -exec rm -rf {} +
rm -rf /etc/systemd/system/etcd.service.d /run/systemd/system/etcd.service.d
rm -f /root/elastic-etcd /etc/etcd.password
systemctl daemon-reload
systemctl reset-failed
journalctl --rotate
rm -f /run/log/journal/*/*@*
`

// reset gives the first n hosts a new cluster with some keys, and removes all that elastic-etcd has left.
func (s *site) reset(n int) {
	s.members, s.foreignID = s.all[:n], 0
	for _, m := range s.all {
		if isOff(m) {
			m.Boot()
		}
		m.Shell(removeTraces + "rm -rf " + s.dataDir + " " + s.dataDir + ".*")
	}

	for _, m := range s.members {
		s.configure(m, s.members, s.validCerts(m))
		m.Run("systemctl", "enable", "--now", "--no-block", "etcd.service")
	}
	for _, m := range s.members {
		systemd.WaitActive(m)
	}

	if s.hasAuth {
		s.enableAuth()
	}
	s.writeKeys()

	if s.isAdopted {
		for _, m := range s.members {
			m.Copy(s.lab.Binary(), s.installed)
			m.Run(s.installed, "adopt", "--yes")
		}
	}
}

// beforeAndAfterAdoption runs a test on two sites, of which the second is adopted.
func beforeAndAfterAdoption(t *testing.T, in installation, test func(*site)) {
	slots.Parallel(t)
	adopted := in
	adopted.isAdopted, adopted.binary, adopted.program = true, in.installed, "elastic-etcd"
	t.Run("unadopted", func(t *testing.T) { test(newSite(t, in)) })
	t.Run("adopted", func(t *testing.T) { test(newSite(t, adopted)) })
}

// configure writes the operator's files. They always say that the cluster is new, as they do on most real hosts.
func (s *site) configure(m *machine.Machine, initial []*machine.Machine, issue func(cn string) cluster.Certs) {
	var peers []string
	for _, peer := range initial {
		peers = append(peers, peer.Name+"="+s.url(peer, 2380))
	}

	files := layout.Read(s.T, layout.Values{
		Addr: m.Addr, Member: m.Name, InitialMembers: strings.Join(peers, ","), Token: "firstaid",
		Password: cluster.Root.Password, Issue: issue,
	}, s.layout)
	isOfPackage := func(f layout.File) bool { return s.etcd == "" && strings.HasPrefix(f.Path, "/usr/") }
	files = slices.DeleteFunc(files, isOfPackage)
	for i := range files {
		files[i].Content = strings.Replace(files[i].Content, s.smallQuota[0], s.smallQuota[1], 1)
	}

	files.Install(m)
}

func (s *site) validCerts(m *machine.Machine) func(cn string) cluster.Certs {
	return func(cn string) cluster.Certs { return s.lab.Certs(cn, m.Addr, "127.0.0.1") }
}

func (s *site) expiredCerts(m *machine.Machine) func(cn string) cluster.Certs {
	return func(cn string) cluster.Certs {
		return s.lab.DatedCerts(cn, time.Now().Add(-3*time.Hour), time.Now().Add(-time.Hour), m.Addr, "127.0.0.1")
	}
}

func stop(m *machine.Machine) { m.Run("systemctl", "stop", "etcd.service") }

// wipe stops etcd, and leaves an empty data directory.
func (s *site) wipe(m *machine.Machine) {
	stop(m)
	m.Run("find", s.dataDir, "-mindepth", "1", "-delete")
}

// failToStart is what an operator tries before looking for a tool.
func (s *site) failToStart(m *machine.Machine) {
	if _, err := m.Try("systemctl", "start", "etcd.service"); err == nil {
		s.Fatalf("etcd starts on %s, want it to fail", m.Name)
	}
}

func isOff(m *machine.Machine) bool { return m.Login() == nil }

// isDown reports whether etcd neither runs nor is starting.
func isDown(m *machine.Machine) bool {
	return isOff(m) || slices.Contains([]string{"inactive", "failed"}, systemd.EtcdProperty(m, "ActiveState"))
}
