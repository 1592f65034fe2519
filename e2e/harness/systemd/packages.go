package systemd

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

const (
	// PackageSiteAddr is where the machines find packages.example.org, and a mirror of Debian.
	PackageSiteAddr = "10.99.0.253"
	// PackageVersion is the version of elastic-etcd on that site.
	PackageVersion = "v1.0.0-rc.1"
)

// CopyAnsibleRole copies the role and its playbook to a machine that has not booted.
func (f *Fleet) CopyAnsibleRole(m *machine.Machine) {
	f.Helper()
	files, _ := filepath.Glob(repo.Path("contrib/ansible/roles/elastic_etcd/*/*"))
	for _, file := range files {
		m.Copy(file, "/root"+strings.TrimPrefix(file, repo.Path("contrib/ansible")))
	}
	m.Copy(repo.Path("contrib/ansible/etcd.yml"), "/root/etcd.yml")
}

// InstallEtcd is the shell command that installs Debian's etcd on a machine.
const InstallEtcd = "DEBIAN_FRONTEND=noninteractive dpkg --install /var/cache/packages/*.deb"

// BootWithoutEtcd boots a machine that has no etcd, and elastic-etcd only as /root/elastic-etcd.
func (f *Fleet) BootWithoutEtcd() *machine.Machine {
	f.Helper()
	m := f.Machine()
	m.Copy(f.Elastic, "/root/elastic-etcd")
	m.Boot()
	if _, err := m.Try("sh", "-c", "command -v etcd"); err == nil {
		f.Fatal(errors.New("etcd is installed"))
	}
	return m
}

// Configure installs elastic-etcd and writes its configuration file, as docs/reference/systemd.md describes.
func (f *Fleet) Configure(m *machine.Machine, token string) {
	f.Helper()
	m.Shell("cp /root/elastic-etcd /usr/bin && mkdir -p /usr/lib/systemd/system-generators && ln -s /usr/bin/elastic-etcd /usr/lib/systemd/system-generators/elastic-etcd-generator")
	PutFile(m, ConfigFile, "ELASTIC_ETCD_DISCOVERY="+token+`
ELASTIC_ETCD_INITIAL_ADVERTISE_PEER_URLS=http://`+m.Addr+`:2380
ELASTIC_ETCD_DEAD_AFTER=3s
ELASTIC_ETCD_TIMEOUT=20s
ETCD_LISTEN_PEER_URLS=http://`+m.Addr+`:2380
ETCD_LISTEN_CLIENT_URLS=http://`+m.Addr+`:2379
ETCD_ADVERTISE_CLIENT_URLS=http://`+m.Addr+`:2379
`)
	m.Run("systemctl", "daemon-reload")
}

// PackagesDir is where our etcd packages install their programs, in one directory for each minor version.
const PackagesDir = "/usr/lib/elastic-etcd/etcd"

// AddEtcdPackages copies the programs of our etcd packages for these minor versions to a machine, which can
// be on or off. It skips the programs that have not been built.
func (f *Fleet) AddEtcdPackages(m *machine.Machine, minors ...string) {
	f.Helper()
	for _, minor := range minors {
		etcd, err := etcds.Binary(minor)
		if err != nil {
			f.Fatal(err)
		}
		for _, name := range []string{"etcd", "etcdctl", "etcdutl"} {
			program := filepath.Join(filepath.Dir(etcd), name)
			if _, err := os.Stat(program); err == nil {
				m.Copy(program, filepath.Join(PackagesDir, minor, name))
			}
		}
	}
}

// WantEtcdProgram checks which file the machine's running etcd was started from. want can be a symbolic link.
func (f *Fleet) WantEtcdProgram(m *machine.Machine, want string) {
	f.Helper()
	want = strings.TrimSpace(m.Run("readlink", "--canonicalize-missing", want))
	if got := strings.TrimSpace(m.Run("readlink", "/proc/"+EtcdProperty(m, "MainPID")+"/exe")); got != want {
		f.Fatalf("%s runs %s, want %s", m.Name, got, want)
	}
}

// BootstrapPermit is the file that "setup --new" creates to allow the host to bootstrap a cluster.
const BootstrapPermit = "/var/lib/elastic-etcd/etcd.service.new"

// NewDebianFleet marks the test as parallel, and creates a Fleet of Debian trixie without a discovery
// service.
func NewDebianFleet(t *testing.T) *Fleet {
	t.Helper()
	slots.Parallel(t)
	need.Programs(t, "setup", "etcdctl")
	f := &Fleet{T: t, Site: machine.New(t, machine.Root(t, "trixie")), Elastic: cluster.New(t).Binary()}
	f.SlowDHCP = true
	return f
}

// BootWithPackage boots a machine that has the files of elastic-etcd's package and etcdctl, and no etcd yet.
func (f *Fleet) BootWithPackage() *machine.Machine {
	f.Helper()
	m := f.installPackage()
	m.Boot()
	return m
}

// BootWithIdleTimer is like BootWithPackage, but the timer of maintain does not elapse during the test, although setup
// starts it. A run of maintain would change the host at a moment that depends on the speed of the test.
func (f *Fleet) BootWithIdleTimer() *machine.Machine {
	f.Helper()
	m := f.installPackage()
	// The empty value resets all triggers. The name sorts before the drop-ins with which a test sets a period later.
	m.Write("/usr/lib/systemd/system/elastic-etcd-maintain.timer.d/00-idle.conf", "[Timer]\nOnActiveSec=\nOnActiveSec=1d\n", 0o644)
	m.Boot()
	return m
}

func (f *Fleet) installPackage() *machine.Machine {
	f.Helper()
	m := f.Machine()
	m.Copy(f.Elastic, "/usr/bin/elastic-etcd")
	m.Link("/usr/bin/elastic-etcd", "/usr/lib/systemd/system-generators/elastic-etcd-generator")
	for _, unit := range []string{"maintain.service", "maintain.timer", "wake.service", "secret@.service", "snapshot.service", "snapshot.timer", "frequent.service", "frequent.timer"} {
		path := "/usr/lib/systemd/system/elastic-etcd-" + unit
		m.Copy(repo.Path("contrib/systemd")+path, path)
	}
	etcdctl, _ := exec.LookPath("etcdctl")
	m.Copy(etcdctl, "/usr/bin/etcdctl")
	return m
}

// WaitPermitRemoved waits until BootstrapPermit no longer exists on the machine.
func WaitPermitRemoved(m *machine.Machine) {
	m.WaitFor("--new to end", "etcd.service", func() error {
		if _, err := m.Try("test", "-e", BootstrapPermit); err == nil {
			return errors.New("the bootstrap permit still exists")
		}
		return nil
	})
}

// UseEtcd34 replaces Debian's etcd with etcd 3.4, the minor version of Debian 12.
func (f *Fleet) UseEtcd34(m *machine.Machine) {
	f.Helper()
	etcd, err := etcds.Binary("3.4")
	if err != nil {
		f.Fatal(err)
	}
	m.Copy(etcd, "/usr/bin/etcd")
}
