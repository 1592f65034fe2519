package unit

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// The settings of docs/reference/tls-and-auth.md.
const (
	etcdsTLS = `ETCD_TRUSTED_CA_FILE=/etc/etcd/ca.pem
ETCD_CERT_FILE=/etc/etcd/host.pem
ETCD_KEY_FILE=/etc/etcd/host-key.pem
ETCD_CLIENT_CERT_AUTH=true
ETCD_PEER_TRUSTED_CA_FILE=/etc/etcd/ca.pem
ETCD_PEER_CERT_FILE=/etc/etcd/host.pem
ETCD_PEER_KEY_FILE=/etc/etcd/host-key.pem
ETCD_PEER_CLIENT_CERT_AUTH=true
ETCD_PEER_CERT_ALLOWED_CN=etcd-member
`
	ownTLS = `ELASTIC_ETCD_CACERT=/etc/etcd/ca.pem
ELASTIC_ETCD_CERT=/etc/etcd/host.pem
ELASTIC_ETCD_KEY=/etc/etcd/host-key.pem
`
)

// TestSystemdHTTPS switches TLS on in a running cluster, as docs/reference/tls-and-auth.md says,
// while a client writes by http.
func TestSystemdHTTPS(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	lab := cluster.New(t)
	lab.Secure()
	token := f.NewToken(3)
	hosts := []*machine.Machine{f.NewHost(token), f.NewHost(token), f.NewHost(token)}
	for _, h := range hosts {
		certify(f, h, lab)
		h.Boot()
	}

	for _, h := range hosts {
		systemd.WaitActive(h)
	}

	load := f.StartWriter(hosts)
	for _, h := range hosts {
		reconfigure(f, h, "", endpoints(hosts, 0)+"\n"+etcdsTLS)
	}

	for i, h := range hosts {
		reconfigure(f, h, `/_URLS=/s/http:/https:/; s|^ETCD_LISTEN_CLIENT_URLS=.*|&,http://`+h.Addr+`:2379|; s|^ELASTIC_ETCD_ENDPOINTS=.*|`+endpoints(hosts, i)+`|`, ownTLS)
		if log := h.Run("journalctl", "--no-pager", "-u", "etcd.service"); !strings.Contains(log, "reason=data-moved") {
			t.Errorf("the entry of %s was not updated:\n%s", h.Name, log)
		}
	}

	load.Verify(hosts)
	for _, h := range hosts {
		reconfigure(f, h, `s/,http:.*//; /^ELASTIC_ETCD_ENDPOINTS=/d`, "")
	}

	for _, h := range hosts {
		if out, err := systemd.PostToGateway(h, "/v3/kv/range", `{"key":"bg=="}`); err == nil && strings.Contains(out, " 200 OK") {
			t.Errorf("%s still serves http", h.Name)
		}
	}
}

// endpoints returns the setting that lists all members. The first moved of them have https URLs.
func endpoints(hosts []*machine.Machine, moved int) string {
	var urls []string
	for i, h := range hosts {
		scheme := "http"
		if i < moved {
			scheme = "https"
		}
		urls = append(urls, scheme+"://"+h.Addr+":2379")
	}
	return "ELASTIC_ETCD_ENDPOINTS=" + strings.Join(urls, ",")
}

// certify gives a host that is off a certificate for its address.
func certify(f *systemd.Fleet, m *machine.Machine, lab *cluster.Lab) {
	f.Helper()
	certs := lab.DatedCerts("etcd-member", time.Now().Add(-time.Hour), time.Now().Add(24*time.Hour), m.Addr)
	m.Copy(certs.CA, "/etc/etcd/ca.pem")
	// Not Copy, which reads a path only once: the files of all hosts are named after the one CN.
	for from, to := range map[string]string{certs.Cert: "/etc/etcd/host.pem", certs.Key: "/etc/etcd/host-key.pem"} {
		pem, err := os.ReadFile(from)
		if err != nil {
			f.Fatal(err)
		}
		m.Write(to, string(pem), 0o644)
	}
}

// reconfigure edits the configuration of a member with sed, adds lines, and restarts etcd as the manual describes.
func reconfigure(f *systemd.Fleet, m *machine.Machine, edit, more string) {
	f.Helper()
	m.Run("sed", "-i", "-e", edit, systemd.ConfigFile)
	m.Run("sh", "-ec", `printf %s "$1" >>"$2"`, "sh", more, systemd.ConfigFile)
	f.WantCommand(m, "systemctl daemon-reload && elastic-etcd check-config && elastic-etcd status --can-stop && systemctl restart etcd", "0", "is valid")
	m.WaitFor("a healthy cluster", "etcd.service", func() error {
		_, err := m.Try("elastic-etcd", "status")
		return err
	})
}
