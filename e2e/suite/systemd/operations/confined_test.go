package operations

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
)

// intruder is installed in place of elastic-etcd. It tries operations that elastic-etcd does not need, and prints which
// of them were denied.
const intruder = `#!/bin/sh
refused=
cat /root/secret >/dev/null 2>&1 || refused="$refused read"
touch /usr/bin/new 2>/dev/null || refused="$refused write"
unshare --user true 2>/dev/null || refused="$refused namespace"
busctl --system list >/dev/null 2>&1 || refused="$refused connect"
echo "refused:$refused."
`

// TestSystemdConfined checks that the sandboxes of contrib's units deny operations that their programs do not need. The
// units that run as root may connect to D-Bus, because they talk to systemd.
func TestSystemdConfined(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := f.Machine()
		m.Write("/usr/bin/elastic-etcd", intruder, 0o755)
		m.Write("/root/secret", "secret", 0o600)
		units := map[string]string{
			"elastic-etcd-discovery.service": "read write namespace connect",
			"elastic-etcd-fleetlock.service": "read write namespace",
			"elastic-etcd-hold.service":      "write namespace",
			"elastic-etcd-metrics.service":   "read write namespace",
			"elastic-etcd-snapshot.service":  "read write namespace",
			"elastic-etcd.service":           "read write namespace",
		}
		for unit := range units {
			m.Copy(repo.Path("contrib/systemd/usr/lib/systemd/system/")+unit, "/etc/systemd/system/"+unit)
		}

		m.Boot()
		if got := m.Run("elastic-etcd"); got != "refused:.\n" {
			f.Fatalf("without a unit: %s", got)
		}

		for unit, refused := range units {
			_, _ = m.Try("systemctl", "start", unit) // the program exits, so the start may fail
			_, _ = m.Try("systemctl", "stop", unit)
			if log := m.Shell("journalctl --sync; journalctl --no-pager -o cat -u " + unit); !strings.Contains(log, "refused: "+refused+".\n") {
				f.Errorf("%s: want refused: %s\n%s", unit, refused, log)
			}
		}
	})
}

// TestSystemdTimersAsShell checks that the commands use the same settings under their units as in a shell, and that the
// sandboxes let them reach the paths in those settings.
func TestSystemdTimersAsShell(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	m := f.BootWithIdleTimer()
	identity, err := agekeys.NewClassic()
	if err != nil {
		t.Fatal(err)
	}

	const metrics = "/usr/lib/systemd/system/elastic-etcd-metrics.service"
	m.Copy(repo.Path("contrib/systemd")+metrics, metrics)
	m.Shell(systemd.InstallEtcd)
	m.Shell(`printf '#!/bin/sh\ncp /root/token /etc/elastic-etcd/rclone.conf\n' >/usr/local/bin/upload; chmod 755 /usr/local/bin/upload`)
	f.Shell(m, `systemctl daemon-reload; umask 077; elastic-etcd secret new | tee token >secret
		elastic-etcd setup --secret-file secret --hosts `+m.Addr+` --new --dead-after=2s --tls-dir=/etc/etcd-tls`, "0")
	f.Shell(m, `cd /etc/elastic-etcd; mkdir elastic-etcd.conf.d
		echo ELASTIC_ETCD_SNAPSHOT_DIR=/var/backups/main >>elastic-etcd.conf
		printf 'ELASTIC_ETCD_%s\n' SECRET_FILE=/root/secret 'SNAPSHOT_DIR=/back ups' SNAPSHOT_RUN=/usr/local/bin/upload \
			SNAPSHOT_RECIPIENT=`+identity.Recipient().String()+` ENDPOINTS_FILE=/home/app/endpoints METRICS_DIR=/tmp/metrics >elastic-etcd.conf.d/site.conf
		elastic-etcd check-config`, "0", "cannot read /root/secret", "cannot write to /back ups", "systemctl daemon-reload")
	f.Shell(m, `systemctl daemon-reload; ! elastic-etcd check-config | grep cannot`, "0")
	f.Shell(m, `rm /etc/etcd-tls/admin.pem; systemctl start elastic-etcd-{maintain,snapshot,metrics}.service || journalctl -n 40
		ls /etc/etcd-tls/admin.pem '/back ups'/*.db.age /etc/elastic-etcd/rclone.conf /home/app/endpoints /tmp/metrics/elastic-etcd-status.prom`, "0")
	f.Shell(m, `stat -c %a /home/app /home/app/endpoints '/back ups' | xargs`, "0", "755 644 700") // the units have UMask=0077
}
