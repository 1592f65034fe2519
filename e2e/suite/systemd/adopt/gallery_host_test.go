package adopt

import (
	"fmt"
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/faillog"
	"github.com/sttts/elastic-etcd/e2e/harness/layout"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
)

// The addresses of the three members. The first is that of the machine.
const shapedAddr, secondAddr, thirdAddr = "10.99.0.1", "10.99.0.12", "10.99.0.13"

// shapedHost is a machine with the files of one shape.
type shapedHost struct {
	*testing.T
	shape
	site   *machine.Site
	m      *machine.Machine
	lab    *cluster.Lab
	etcd   string // the binary
	values layout.Values
	files  layout.Files
	own    *clientv3.Client // connects to this host only
}

// newShapedHost returns a host whose etcd runs, in a cluster with two plain etcd processes. elastic-etcd is installed, and
// not configured.
func newShapedHost(t *testing.T, s shape) *shapedHost {
	t.Helper()
	site, lab := machine.New(t, "/"), cluster.New(t)
	lab.Secure()
	h := &shapedHost{T: t, shape: s, site: site, lab: lab, m: site.Machine()}
	h.install(fmt.Sprintf("%s=%s,second=%s,third=%s", s.member, s.url(shapedAddr, 2380), s.url(secondAddr, 2380), s.url(thirdAddr, 2380)))
	h.startPlainMembers()
	h.types("systemctl enable --now " + s.unit)
	if s.auth {
		h.enableAuth()
	}
	h.own = h.client(s.auth, shapedAddr)
	return h
}

func (h *shapedHost) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (s shape) url(addr string, port int) string {
	if s.tls == noTLS {
		return fmt.Sprintf("http://%s:%d", addr, port)
	}
	return fmt.Sprintf("https://%s:%d", addr, port)
}

func (h *shapedHost) newValues(founders string) layout.Values {
	h.Helper()
	version, err := etcds.Full(h.version)
	h.must(err)
	return layout.Values{
		Addr:           h.m.Addr,
		Member:         h.member,
		InitialMembers: founders,
		Token:          "gallery",
		Password:       cluster.Root.Password,
		Version:        version,
		Image:          "localhost/etcd:v" + version,
		Issue:          func(cn string) cluster.Certs { return h.lab.Certs(cn, h.m.Addr, "127.0.0.1") },
	}
}

// install boots a machine with the files of the shape, and with elastic-etcd. founders is etcd's initial-cluster.
func (h *shapedHost) install(founders string) {
	h.Helper()
	var err error
	h.etcd, err = etcds.Binary(h.version)
	h.must(err)
	h.values = h.newValues(founders)
	names := []string{h.name}
	if h.like != "" {
		names = []string{h.like, h.name}
	}
	h.files = layout.Read(h.T, h.values, names...)

	script := ""
	if h.program != "" {
		h.m.Copy(h.etcd, h.program)
	} else {
		script += h.installDocker()
	}

	if h.immutable {
		h.m.Copy(h.lab.Binary(), "/opt/bin/elastic-etcd")
		script += "mount --bind /usr /usr\nmount -o remount,bind,ro /usr\n"
	} else {
		h.m.Copy(h.lab.Binary(), "/usr/bin/elastic-etcd")
		h.m.Link("/usr/bin/elastic-etcd", "/usr/lib/systemd/system-generators/elastic-etcd-generator")
	}

	h.m.Boot()
	h.files.Install(h.m)
	h.m.Shell(script)
	h.Cleanup(h.showJournal)
}

// installDocker returns the commands that make an image of etcd.
func (h *shapedHost) installDocker() string {
	h.Helper()
	need.Programs(h, "etcd in a container", "dockerd", "/usr/bin/docker")
	h.m.Write("/etc/docker/daemon.json", `{"bridge": "none", "iptables": false, "ip-forward": false, "storage-driver": "vfs"}`, 0o644)
	h.m.Copy(h.etcd, "/root/image/usr/local/bin/etcd")
	return "systemctl enable --now docker.socket\n" +
		"tar -C /root/image -c . | /usr/bin/docker --host=unix:///run/docker.sock import - " + h.values.Image + "\n"
}

func (h *shapedHost) showJournal() {
	if h.Failed() {
		journal, _ := h.m.Try("sh", "-c", `journalctl -o cat -u "$0" -u 'elastic-etcd*' | grep -Ev '^."level":"info"|took too long|request stats' | tail -n 40`, h.unit)
		faillog.Add(h, h.m.Name, journal)
	}
}

// startPlainMembers starts the other two members. They share a certificate, because the
// connections of both come from one address.
func (h *shapedHost) startPlainMembers() {
	h.Helper()
	certs := h.lab.Certs("plain", secondAddr, thirdAddr)
	for name, addr := range map[string]string{"second": secondAddr, "third": thirdAddr} {
		argv := []string{
			h.etcd, "--name=" + name, "--data-dir=" + filepath.Join(h.lab.Dir(), name), "--bcrypt-cost=4",
			"--initial-cluster=" + h.values.InitialMembers, "--initial-cluster-token=" + h.values.Token,
			"--listen-peer-urls=" + h.url(addr, 2380), "--initial-advertise-peer-urls=" + h.url(addr, 2380),
			"--listen-client-urls=" + h.url(addr, 2379), "--advertise-client-urls=" + h.url(addr, 2379),
		}
		if h.tls != noTLS {
			argv = append(argv, cluster.PeerCertFlags(certs)...)
			argv = append(argv, "--trusted-ca-file="+certs.CA, "--cert-file="+certs.Cert, "--key-file="+certs.Key,
				fmt.Sprintf("--client-cert-auth=%t", h.tls == certAuth))
		}
		h.site.Start(addr, argv...)
	}
}

// fingerprint returns the owner, the mode and a checksum of each file of the shape.
func (h *shapedHost) fingerprint() string {
	h.Helper()
	return h.files.Fingerprint(h.m)
}
