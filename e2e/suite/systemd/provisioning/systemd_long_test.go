package provisioning

import (
	"sync"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// way is a method by which new hosts install etcd and elastic-etcd from a web site.
type way struct {
	root     string                                                          // of the distribution: "/" or a suite of Debian
	prepare  func(f *systemd.Fleet, m *machine.Machine)                      // installs what comes with the distribution
	script   func(f *systemd.Fleet, m *machine.Machine, token string) string // the commands that the operator runs
	artefact string                                                          // the path suffix of the file that contains elastic-etcd
	refusal  string                                                          // what the script prints if that file was tampered with
	newer    string                                                          // a command that insists on a version that the site does not have
}

// guest boots a host that has only its distribution.
func guest(f *systemd.Fleet, w way) *machine.Machine {
	f.Helper()
	m := f.Machine()
	m.Write("/etc/hosts", "127.0.0.1 localhost\n"+systemd.PackageSiteAddr+" packages.example.org deb.debian.org\n", 0o644)
	m.Write("/etc/resolv.conf", "", 0o644) // no server: a query fails at once
	w.prepare(f, m)
	m.Boot()
	return m
}

// enter runs the script on all hosts at once, because the initial members wait for each other.
func enter(f *systemd.Fleet, w way, token string, hosts ...*machine.Machine) {
	f.Helper()
	var all sync.WaitGroup
	said := make([]string, len(hosts))
	for i, m := range hosts {
		script := w.script(f, m, token)
		all.Go(func() { said[i] = login(m, script) })
	}

	all.Wait()
	for i, m := range hosts {
		if _, err := m.Try("systemctl", "is-active", "etcd.service"); err != nil {
			log, _ := m.Try("journalctl", "--no-pager", "-n", "40", "-u", "etcd.service")
			f.Fatalf("%s: etcd is down:\n%s%s", m.Name, said[i], log)
		}
	}
}

// login runs a script in a shell of root, up to the first command that fails.
func login(m *machine.Machine, script string) string {
	out, _ := m.Try("env", "-i", "HOME=/root", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND=noninteractive", "sh", "-exc", script)
	return out
}

// asDebian points apt at a mirror with the few Debian packages that the tests need.
func asDebian(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	m.Write("/etc/apt/sources.list.d/debian.sources", "", 0o644)
	m.Write("/etc/apt/sources.list", "deb [trusted=yes] http://deb.debian.org/debian ./\n", 0o644)
}
