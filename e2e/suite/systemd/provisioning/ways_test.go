//go:build long

package provisioning

import (
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

var ways = map[string]way{
	"ansible":    ansible,
	"apt":        {"trixie", asDebian, byApt, ".deb", "Hash Sum mismatch", "apt install elastic-etcd=9.0.0"},
	"dnf":        {"/", asFedora, byDNF, ".rpm", "checksum doesn't match", "dnf install elastic-etcd-9.0.0"},
	"extensions": {"trixie", loopDevices, bySysupdate, ".raw", "hecksum", "/usr/lib/systemd/systemd-sysupdate update -C elastic-etcd v9.0.0"},
	"podman":     {"trixie", asPodman, byQuadlet, ".deb", "Hash Sum mismatch", "apt install elastic-etcd=9.0.0"},
}

// TestTour installs hosts from one web site, with the commands of the manual. Each installation method must result in a
// cluster of three, of which one host is then replaced.
func TestTour(t *testing.T) {
	slots.Parallel(t)
	for name, w := range ways {
		t.Run(name, func(t *testing.T) {
			root := w.root
			if root != "/" {
				root = machine.Root(t, root)
			}

			f := systemd.NewFleet(t, root)
			site := openSite(f)
			token := ""
			if name == "podman" {
				token = tokenOfContainer(f, site)
			} else {
				token = f.NewToken(3)
			}

			tour(f, site, w, token)
		})
	}
}

// tour bootstraps a cluster of three hosts, and replaces one. Before the new host is installed properly, it is served a
// file that was tampered with, and it requests a version that the site does not have. It must not start etcd in either
// case.
func tour(f *systemd.Fleet, site *webSite, w way, token string) *machine.Machine {
	f.Helper()
	hosts := []*machine.Machine{guest(f, w), guest(f, w), guest(f, w)}
	enter(f, w, token, hosts...)
	f.WantHealthy(hosts)
	hosts[1].PowerOff()
	fresh := guest(f, w)
	site.tamper(w.artefact, func() {
		if said := login(fresh, w.script(f, fresh, token)); !strings.Contains(said, w.refusal) {
			f.Errorf("%q is not in\n%s", w.refusal, said)
		}
	})

	if said := login(fresh, w.newer+" || echo refused"); !strings.Contains(said, "\nrefused\n") {
		f.Errorf("a site with old files is not refused:\n%s", said)
	}

	f.WantNoEtcd(fresh)
	enter(f, w, token, fresh)
	f.WantMembers(fresh, hosts[0], hosts[2], fresh)
	return fresh
}

// tamper changes one byte of a file while do runs.
func (s *webSite) tamper(end string, do func()) {
	s.tampered.Store(&end)
	defer s.tampered.Store(nil)
	do()
}

// byApt installs elastic-etcd before etcd, as docs/reference/systemd.md says for Debian.
func byApt(f *systemd.Fleet, m *machine.Machine, token string) string {
	return commands(f.T, "docs/reference/packages.md", "On Debian 12") + configured(f, m, token) + "apt install --yes etcd-server\n"
}

// fedoraUnit is Fedora's etcd.service, and fedoraConf has the effective lines of its etcd.conf.
const (
	fedoraUnit = `[Unit]
Description=Etcd Server
After=network-online.target
Wants=network-online.target
[Service]
Type=notify
WorkingDirectory=/var/lib/etcd/
EnvironmentFile=-/etc/etcd/etcd.conf
User=etcd
ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd"
Restart=on-failure
LimitNOFILE=65536
[Install]
WantedBy=multi-user.target
`
	fedoraConf = `ETCD_DATA_DIR="/var/lib/etcd/default.etcd"
ETCD_LISTEN_CLIENT_URLS="http://localhost:2379"
ETCD_NAME="default"
ETCD_ADVERTISE_CLIENT_URLS="http://localhost:2379"
`
)

// ownShell makes a package provide /bin/sh, as bash does on RHEL. On Debian, the database of rpm is empty.
const ownShell = `printf 'Name: shell\nVersion: 1\nRelease: 1\nSummary: shell\nLicense: none\nProvides: /bin/sh\n%%description\n%%files\n' >/tmp/shell.spec
rpm --quiet --query shell || { rpmbuild --quiet -bb --define '_topdir /tmp/shell' /tmp/shell.spec && rpm --install /tmp/shell/RPMS/*/*.rpm; }
`

// asFedora makes a Debian with dnf look like a Fedora with its package etcd.
func asFedora(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	m.Copy(f.Etcd, "/usr/bin/etcd")
	m.Write("/usr/lib/systemd/system/etcd.service", fedoraUnit, 0o644)
	m.Write("/etc/etcd/etcd.conf", fedoraConf, 0o644)
	m.Write("/etc/dnf/dnf.conf", "[main]\nassumeyes=True\n", 0o644)
	m.Write("/etc/yum.repos.d/fedora.repo", "", 0o644)
}

func byDNF(f *systemd.Fleet, m *machine.Machine, token string) string {
	return ownShell + "id etcd || useradd --system etcd; install -d -o etcd /var/lib/etcd\n" + // as the package of Fedora does
		commands(f.T, "docs/reference/packages.md", "On Fedora and RHEL") + configured(f, m, token) +
		commands(f.T, "docs/reference/systemd.md", "3. Check it, and start etcd")
}

// bySysupdate returns a script that continues after a failure, because the image of etcd itself must keep etcd from
// starting.
func bySysupdate(f *systemd.Fleet, m *machine.Machine, token string) string {
	return "set +e\n" + commands(f.T, "docs/reference/images.md", "1. On every host") + configured(f, m, token) +
		commands(f.T, "docs/reference/images.md", "3. Install the images")
}

// asPodman prepares a machine with podman, and with the files for the image of etcd, which would normally come from
// quay.io.
func asPodman(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	asDebian(f, m)
	systemd.EnablePodman(m)
	m.Copy(f.Etcd, "/srv/etcd/usr/local/bin/etcd")
}

// byQuadlet returns a script that continues after a failure, because the quadlet itself must keep etcd from starting.
func byQuadlet(f *systemd.Fleet, m *machine.Machine, token string) string {
	return "set +e; tar -C /srv/etcd -c . | podman import - quay.io/coreos/etcd:v3.6.18\n" +
		commands(f.T, "docs/reference/packages.md", "On Debian 12") + configured(f, m, token) + "cd /usr/share/elastic-etcd\n" +
		commands(f.T, "docs/reference/images.md", "To run etcd in a container")
}

// tokenOfContainer makes a token at a discovery service that runs in a container.
func tokenOfContainer(f *systemd.Fleet, site *webSite) string {
	f.Helper()
	podman := ways["podman"]
	podman.prepare = func(f *systemd.Fleet, m *machine.Machine) {
		asPodman(f, m)
		m.Copy(intruder(f), "/srv/bin/intruder")
	}

	m := guest(f, podman)
	load := "cd /root\n" + download("oci-amd64.tar") +
		strings.ReplaceAll(commands(f.T, "docs/reference/images.md", "load it into podman"), "v1.0.0", systemd.PackageVersion)
	site.tamper(".tar", func() {
		if said := login(m, load); !strings.Contains(said, "invalid checksum") {
			f.Errorf("podman loads an image that was tampered with:\n%s", said)
		}
	})

	serve := strings.ReplaceAll(commands(f.T, "docs/reference/images.md", "To run the discovery service"), "discovery.example.org", m.Addr)
	archive := download("linux-amd64.tar.gz") + "tar -xzf elastic-etcd*.tar.gz; cd elastic-etcd*/\n" // has contrib
	said := login(m, load+archive+serve)
	if refused := login(m, `podman run --rm -v /srv/bin:/srv/bin:ro --entrypoint /srv/bin/intruder localhost/elastic-etcd:latest discovery serve --listen=127.0.0.1:0 --data=/data/other`); !strings.Contains(refused, " bind connect") {
		f.Errorf("the kernel does not confine a container:\n%s", refused)
	}

	token := regexp.MustCompile(`(?m)^http://\S+:8087/[0-9a-f]{32}$`).FindString(said)
	if token == "" {
		f.Fatalf("no token:\n%s", said)
	}

	return token
}

// intruder builds the test binary of the package cli. Given a command line, it prints which operations the kernel
// denies to that command.
func intruder(f *systemd.Fleet) string {
	f.Helper()
	program := f.TempDir() + "/intruder"
	f.RunLocal("go", "-C", repo.Path("."), "test", "-c", "-o", program, "./internal/cli")
	return program
}

// download is the command that gets a file of the release.
func download(suffix string) string {
	return "curl -fsSO http://packages.example.org/releases/elastic-etcd-" + systemd.PackageVersion + "-" + suffix + "\n"
}

// commands returns the commands in a code block of the manual. It changes https to http, because the site has no
// certificate.
func commands(t *testing.T, file, after string) string {
	t.Helper()
	return strings.ReplaceAll(strings.Join(page.After(t, file, after).Commands, "\n"), "https://", "http://") + "\n"
}

// configured returns a script that writes the configuration file shown in docs/reference/systemd.md.
func configured(f *systemd.Fleet, m *machine.Machine, token string) string {
	f.Helper()
	conf := strings.NewReplacer("=n1\n", "="+m.Name+"\n", "10.0.0.1", m.Addr, "http://discovery.example.org:8087/94335f89031375125337a4cfa662e4e5", token).
		Replace(page.After(f.T, "docs/reference/systemd.md", "2. Write `/etc/elastic-etcd/elastic-etcd.conf`").Text)
	return "mkdir -p /etc/elastic-etcd; cat >/etc/elastic-etcd/elastic-etcd.conf <<'EOF'\n" + conf +
		"ELASTIC_ETCD_DEAD_AFTER=3s\nEOF\n" // the default is too long for a test
}
