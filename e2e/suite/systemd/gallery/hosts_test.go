package gallery

import (
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/pem"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/secret"
)

func TestGalleryHosts(t *testing.T) {
	show(t, forgottenHold(), mistypedSetting, diskNotMounted, expiredCertificate)
}

func forgottenHold() trouble {
	var before string
	invocation := func(s *site) string { return systemd.EtcdProperty(s.Hosts[0], "InvocationID") }
	return trouble{
		name: "forgotten-hold",
		cause: func(s *site) *machine.Machine {
			s.Hosts[2].Run("elastic-etcd", "hold")
			before = invocation(s)
			return s.Hosts[0]
		},
		command: "elastic-etcd restart --timeout=5s",
		deeds:   []deed{{says: "no longer planned"}},
		isOver:  func(s *site) bool { return invocation(s) != before },
	}
}

var mistypedSetting = trouble{
	name: "mistyped-setting",
	cause: func(s *site) *machine.Machine {
		m := s.Hosts[0]
		m.Shell("echo ETCD_QUOTA_BACKEND_BYTES=2GB >>" + systemd.ConfigFile + "; systemctl daemon-reload")
		_, _ = m.Try("systemctl", "restart", "etcd.service") // fails
		s.writeOn(s.Hosts[1])
		return m
	},
	command: status,
	varies:  backupRows,
	shows:   "2GB",
	deeds: []deed{{says: "Edit " + systemd.ConfigFile + ":8", do: func(s *site) {
		s.Hosts[0].Run("sed", "-i", "8s/=2GB/=2147483648/", systemd.ConfigFile) // like the other hosts
	}}},
}

const mountDataDisk = "mount --bind /srv/disk /var/lib/etcd"

// diskNotMounted has a disk that was mounted by hand, and is not in /etc/fstab.
var diskNotMounted = trouble{
	name: "disk-not-mounted",
	cause: func(s *site) *machine.Machine {
		m := s.Hosts[0]
		m.Shell("systemctl stop etcd.service; mv /var/lib/etcd /srv/disk; mkdir /var/lib/etcd; " + mountDataDisk)
		m.Run("systemctl", "start", "etcd.service")
		m.RebootCleanly()
		s.writeOn(s.Hosts[1])
		return m
	},
	command: status,
	varies:  backupRows,
	deeds:   []deed{{says: "Mount", do: func(s *site) { s.Hosts[0].Shell(mountDataDisk) }}},
}

const memberCertificate = "/var/lib/elastic-etcd/tls/member.pem"

// expiredCertificate gives a member the certificate that it would have after a year without its timer.
var expiredCertificate = trouble{
	name: "expired-certificate",
	cause: func(s *site) *machine.Machine {
		m := s.Hosts[2]
		m.Shell(systemd.StopTimer("elastic-etcd-maintain"))
		m.Run("sh", "-c", `printf %s "$1" >"$0"`, memberCertificate, s.expiredCopy(m))
		return s.Hosts[0]
	},
	command: status,
	varies:  backupRows,
	isOver: func(s *site) bool {
		_, err := s.Hosts[2].Try("systemctl", "is-active", "elastic-etcd-maintain.timer")
		return err == nil
	},
}

func (s *site) expiredCopy(m *machine.Machine) string {
	all, err := secret.Parse(strings.TrimSpace(s.Secret))
	s.must(err)
	ca, err := all.CA()
	s.must(err)

	block, _ := pem.Decode([]byte(m.Run("cat", memberCertificate)))
	current, err := x509.ParseCertificate(block.Bytes)
	s.must(err)

	key := current.PublicKey.(*ecdsa.PublicKey)
	expired, err := ca.Issue(secret.Member(m.Addr), key, time.Now().AddDate(0, 0, -2), time.Hour)
	s.must(err)
	return string(secret.CertificatePEM(expired))
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}
