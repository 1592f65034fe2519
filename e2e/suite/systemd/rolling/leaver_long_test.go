//go:build long

package rolling

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

const certificatesPage = "docs/certificates.md"

// TestSystemdSomeoneLeaves follows that section of the manual beside a Patroni that takes writes. Afterwards, nothing that
// was copied beforehand gives access, or decrypts a new backup.
func TestSystemdSomeoneLeaves(t *testing.T) {
	scenario.NeedPatroni(t)
	need.Programs(t, "the key of the backups", "age-keygen")
	f, hosts := hostsOfThisRoot(t, 3)
	m := hosts[0]
	waitAllHealthy(m)
	bucket := f.ServeBucket()
	systemd.PutFile(m, "/root/keys", fakes3.CredentialsFile)
	f.Shell(m, "elastic-etcd auth enable && elastic-etcd client add patroni --prefix /service/ --out /etc/patroni/etcd >/dev/null && age-keygen -o etcd-backup.key"+
		" && elastic-etcd config set --yes snapshot-recipient=$(age-keygen -y etcd-backup.key) 'snapshot-bucket="+bucket.Location("etcd").String()+"' --bucket-credentials keys", "0")
	upgradePatroni(f, m)
	password := strings.TrimSpace(m.Run("cat", "/etc/patroni/etcd/password"))
	p := startPostgres(f, hosts, 1, "  username: patroni\n  password: \""+password+"\"\n")
	const started = "select pg_postmaster_start_time()"
	primary := p.query(started)

	m.Shell("cd /root; mkdir copy; cp -r etcd.secret etcd-backup.key /etc/patroni/etcd /var/lib/elastic-etcd/tls copy")
	f.Shell(m, "elastic-etcd client add patroni --replace --out other", "78", "When someone leaves")
	f.Shell(m, "elastic-etcd client remove patroni", "78", "would demote its primary")

	// 1. The secret.
	next := m.Shell("elastic-etcd secret new 2>/dev/null")
	for _, h := range hosts {
		h.Shell("echo '" + strings.TrimSpace(next) + "' >>/etc/elastic-etcd/secret")
	}
	const install = " && chown -R postgres /etc/patroni/etcd && systemctl reload patroni"
	const renew = "elastic-etcd client renew patroni --out /etc/patroni/etcd >/dev/null" + install
	f.Shell(m, "elastic-etcd secret rotate", "78", "--clients-have=both-cas")
	f.Shell(m, renew+" && elastic-etcd secret rotate --clients-have=both-cas", "78", "--clients-have=new-certificates")
	f.Shell(m, renew+" && elastic-etcd secret rotate --clients-have=new-certificates", "0", "The rotation is finished")

	// 2. The login. Whoever has the new files, but only the old password, has a watch open when that is removed.
	f.FollowManual(m, certificatesPage, "Give Patroni a login of another name")
	m.Shell(`cd /root; cp etcd-patroni2/* /etc/patroni/etcd
		sed -i "s/username: patroni/username: patroni2/; s/` + password + `/$(cat etcd-patroni2/password)/" /etc/patroni/config.yml` + install)
	const etcdctl = "etcdctl --dial-timeout=15s --command-timeout=15s --cacert /etc/patroni/etcd/ca.pem --endpoints https://"
	withOldPassword := etcdctl + hosts[1].Addr + ":2379 --cert /etc/patroni/etcd/client.pem --key /etc/patroni/etcd/client-key.pem --user patroni:" + password
	m.Shell("systemd-run --unit=watch -p StandardOutput=file:/root/watched " + withOldPassword + " watch /service/probe")
	systemd.RetryScript(m, systemd.AsAdmin+"etcdctl put /service/probe before && sleep 1 && grep before /root/watched")
	f.FollowManual(m, certificatesPage, "Then remove the old login")

	// 3. The keys of the backups.
	var usedOldKey atomic.Bool
	systemd.PutFile(m, "/root/keys", strings.Replace(fakes3.CredentialsFile, "test-id", "second-id", 1))
	f.FollowManual(m, certificatesPage, "Create a new key pair")
	f.FollowManual(m, certificatesPage, "and set both", "age1NEW", "$(age-keygen -y etcd-backup-2.key) --yes")
	bucket.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		usedOldKey.CompareAndSwap(false, strings.Contains(r.Header.Get("Authorization"), "test-id"))
		server.ServeHTTP(w, r)
	})

	m.Shell(systemd.AsAdmin + "etcdctl put /service/probe after")
	for _, h := range hosts {
		f.Shell(h, "elastic-etcd snapshot save", "0", "uploaded")
	}

	newest := "$(ls /var/backups/etcd/*.age | tail -n 1)"
	f.Shell(m, "elastic-etcd snapshot check --identity etcd-backup-2.key "+newest, "0")
	for what, line := range map[string]string{
		"the secret":              "elastic-etcd client list --config=no --timeout=10s --secret-file copy/etcd.secret --hosts " + m.Addr,
		"the admin's certificate": etcdctl + m.Addr + ":2379 --cert copy/tls/admin.pem --key copy/tls/admin-key.pem get /service/probe",
		"Patroni's key":           etcdctl + m.Addr + ":2379 --cert /etc/patroni/etcd/client.pem --key copy/etcd/client-key.pem endpoint status",
		"Patroni's password":      withOldPassword + " get /service/probe",
		"the open watch":          "grep after /root/watched",
		"the key of the backups":  "elastic-etcd snapshot check --identity copy/etcd-backup.key " + newest,
	} {
		if out, err := m.Try("sh", "-c", "cd /root; "+line); err == nil {
			t.Errorf("the copy of %s still works: %s", what, out)
		}
	}

	p.wantAllRows()
	log := m.Run("journalctl", "--unit=patroni", "--no-pager")
	if now := p.query(started); now != primary || strings.Contains(log, "demot") || usedOldKey.Load() {
		t.Errorf("the primary was started at %s, and before at %s; the bucket's old key was used: %t\n%s", now, primary, usedOldKey.Load(), log)
	}
}
