package unit

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdPeerCertificate checks that check-config tests the certificate with which the unit's etcd connects to its
// peers. The host then joins, and an ordinary user finds its cluster although the endpoints are outdated.
func TestSystemdPeerCertificate(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	lab := cluster.New(t)
	lab.Secure()
	secure := func(m *machine.Machine) string {
		certify(f, m, lab)
		return strings.ReplaceAll(`ELASTIC_ETCD_INITIAL_ADVERTISE_PEER_URLS=https://@:2380
ETCD_LISTEN_PEER_URLS=https://@:2380
ETCD_LISTEN_CLIENT_URLS=https://@:2379
ETCD_ADVERTISE_CLIENT_URLS=https://@:2379
`, "@", m.Addr) + etcdsTLS
	}

	member, fresh := f.NewHost(f.NewToken(1)), f.Install()
	member.Write(systemd.ConfigFile, "ELASTIC_ETCD_DISCOVERY="+f.NewToken(1)+"\n"+secure(member), 0o644)
	fresh.Write(systemd.ConfigFile, "ELASTIC_ETCD_ENDPOINTS="+member.Addr+"\nELASTIC_ETCD_CLUSTER_SIZE=3\n"+secure(fresh)+
		"ETCD_PEER_CLIENT_CERT_FILE=/etc/etcd/dial.pem\nETCD_PEER_CLIENT_KEY_FILE=/etc/etcd/dial-key.pem\n", 0o644)
	other := lab.DatedCerts("other", time.Now().Add(-time.Hour), time.Now().Add(time.Hour), fresh.Addr)
	fresh.Copy(other.Cert, "/etc/etcd/dial.pem")
	fresh.Copy(other.Key, "/etc/etcd/dial-key.pem")
	member.Boot()
	fresh.Boot()
	systemd.WaitActive(member)

	fresh.Shell("chmod 644 /etc/etcd/dial*.pem")
	f.WantCommand(fresh, "elastic-etcd check-config", "78", "peer certificate /etc/etcd/dial.pem")
	f.WantCommand(fresh, "elastic-etcd plan", "78", "peer-certificate")
	fresh.Shell("cd /etc/etcd && cp host.pem dial.pem && cp host-key.pem dial-key.pem")
	f.WantCommand(fresh, "elastic-etcd check-config && systemctl start etcd", "0", "is valid")

	fresh.Run("sed", "-i", "s/^ELASTIC_ETCD_ENDPOINTS=.*/ELASTIC_ETCD_ENDPOINTS=127.0.0.9/", systemd.ConfigFile)
	f.WantCommand(fresh, "setpriv --reuid=65533 --regid=65533 --clear-groups elastic-etcd status", "3", "healthy: it takes three")
}
