package rolling

import (
	"regexp"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// TestSystemdUpgradeFromTheLastRelease upgrades a cluster host by host beside a client that writes, and then restores a
// backup that the last release has uploaded.
func TestSystemdUpgradeFromTheLastRelease(t *testing.T) {
	lastRelease := need.LastRelease(t)
	f := systemd.NewDebianFleet(t)
	bucket, identity, current := f.ServeBucket(), newIdentity(t), f.Elastic
	f.Elastic = lastRelease
	hosts := rolloutHosts(f, 3)
	f.Elastic = current
	m := hosts[0]
	waitAllHealthy(m)

	systemd.PutFile(m, "/root/keys", fakes3.CredentialsFile)
	f.Shell(m, configSet+"--yes --bucket-credentials keys snapshot-recipient="+identity.Recipient().String()+
		" 'snapshot-bucket="+bucket.Location("etcd").String()+"'", "0")
	saved := f.Shell(m, systemd.AsAdmin+"etcdctl put /saved by-the-last-release && elastic-etcd snapshot save", "0", "uploaded")
	backup := bucket.Location("etcd/snapshots/" + regexp.MustCompile(`uploaded (\S+)`).FindStringSubmatch(saved)[1])

	verifyWrites := f.StartKeyWriter(f.AdminClient(hosts...))
	for _, h := range hosts {
		f.RunLocal("install", current, h.Path("/usr/bin/elastic-etcd"))
		f.Shell(h, "systemctl daemon-reload && elastic-etcd check-config && elastic-etcd restart && elastic-etcd maintain", "0")
		for _, other := range hosts {
			waitAllHealthy(other)
		}
	}
	f.Shell(m, "elastic-etcd restart --all", "0")
	verifyWrites()

	secret := m.Shell("cat /etc/elastic-etcd/secret")
	for _, h := range hosts {
		h.PowerOff()
	}
	restored := newHost(f, secret)
	systemd.PutFile(restored, "/root/keys", fakes3.CredentialsFile)
	systemd.PutFile(restored, "/root/backup.key", identity.String())
	f.Shell(restored, "chmod 600 backup.key; elastic-etcd setup --secret-file etcd.secret --no-start --hosts "+restored.Addr, "0")
	f.Shell(restored, "AWS_SHARED_CREDENTIALS_FILE=/root/keys elastic-etcd restore --yes --identity backup.key '"+backup.String()+"'", "0")
	f.Shell(restored, "systemctl start etcd; "+systemd.AsAdmin+"etcdctl get /saved", "0", "by-the-last-release")
}
