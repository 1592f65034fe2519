package operations

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdPlainCommands runs the commands of docs/reference/systemd.md without any flag, on a host with a configuration file.
func TestSystemdPlainCommands(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := f.NewHost(f.NewToken(1))
	conf := m.Addr + ":2380"
	m.Boot()
	systemd.WaitActive(m)
	for _, c := range []struct {
		line, code string
		says       string
	}{
		{"check-config", "0", "The configuration of etcd.service is valid"},
		{"status", "3", conf},
		{"status --can-stop", "3", "may not stop"},
		{"plan", "0", "resume-running"},
		{"promote", "0", "is a voter"},
		{"repair", "78", "needs a quorum of the other members"},
		{"leave", "78", "last"},
		{"status -endpoints=http://" + m.Addr + ":2379", "3", conf},
	} {
		f.WantCommand(m, "elastic-etcd "+c.line, c.code, c.says)
	}

	f.WantCommand(m, "setpriv --reuid=65533 --regid=65533 --clear-groups elastic-etcd status", "3", "run this command with sudo")
	startsAlone(f, m)
	measured(f, m)
	restoresSnapshot(f, m)
	mistakesAreFound(f, m)
	packageIsRemoved(f, m)
}

// startsAlone starts etcd with the commands of docs/reference/removal.md while elastic-etcd is broken.
func startsAlone(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	f.WriteKey(m)
	m.Shell("systemctl stop etcd && mv /usr/bin/elastic-etcd /root")
	f.WantCommand(m, "systemctl start etcd; systemctl is-active etcd", "3", "")
	f.FollowManual(m, "docs/reference/removal.md", "## Start etcd without elastic-etcd")
	f.WantKey(m)
	m.Shell("mv /root/elastic-etcd /usr/bin && rm /run/systemd/system/etcd.service.d/zz-alone.conf && systemctl daemon-reload && systemctl restart etcd")
	systemd.WaitActive(m)
}

// measured writes metrics by starting the service of the timer. It also asks the fleetlock service whether the host may
// reboot, as Zincati does.
func measured(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	for _, unit := range []string{"elastic-etcd-metrics.service", "elastic-etcd-fleetlock.service"} {
		m.Copy(repo.Path("contrib/systemd/usr/lib/systemd/system/")+unit, "/etc/systemd/system/"+unit)
	}
	f.WantCommand(m, "mkdir -p /var/lib/prometheus/node-exporter && systemctl daemon-reload && systemctl start elastic-etcd-metrics elastic-etcd-fleetlock", "0", "")
	f.WantCommand(m, "cat /var/lib/prometheus/node-exporter/elastic-etcd-status.prom", "0", "elastic_etcd")
	ask := `curl -s -H 'fleet-lock-protocol: true' -d '{"client_params": {"id": "1", "group": "default"}}' http://127.0.0.1:8088/v1/pre-reboot`
	f.WantCommand(m, ask, "0", "hold-refused")
	f.WantCommand(m, "runuser -u nobody -- "+ask, "0", "not-a-service")
}

// restoresSnapshot saves a snapshot by starting the service of the timer, and restores it as docs/disaster.md
// describes.
func restoresSnapshot(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	m.Copy(repo.Path("contrib/systemd/usr/lib/systemd/system/elastic-etcd-snapshot.service"), "/etc/systemd/system/elastic-etcd-snapshot.service")
	f.WriteKey(m)
	f.WantCommand(m, "systemctl daemon-reload && systemctl start elastic-etcd-snapshot.service", "0", "")
	f.WantCommand(m, "elastic-etcd snapshot check /var/backups/etcd", "0", "is complete")
	f.WantCommand(m, "elastic-etcd restore --yes /var/backups/etcd", "78", "restore-running")
	f.WantContains(f.FollowManual(m, "docs/disaster.md", "2. On the host with the key", page.FromBucket, "/var/backups/etcd"), "restore-done")
	systemd.WaitActive(m)
	f.WantKey(m)
}

// mistakesAreFound checks that check-config and the journal name the file, the line and the remedy of a mistake in the
// configuration.
func mistakesAreFound(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	m.Shell("cp " + systemd.ConfigFile + " /root/good && sed -i s/ELASTIC_ETCD_DISCOVERY=/ELASTIC_ETCD_DISCOVRY=/ " + systemd.ConfigFile)
	const place = systemd.ConfigFile + ":2"
	const mistake = "ELASTIC_ETCD_DISCOVRY is not a variable of elastic-etcd: did you mean ELASTIC_ETCD_DISCOVERY?"
	f.WantCommand(m, "elastic-etcd check-config", "78", place+"\nerror: "+mistake)
	m.Run("systemctl", "restart", "etcd.service") // with its data, it needs no discovery
	m.Run("journalctl", "--sync")
	if log := m.Run("journalctl", "--no-pager", "-u", "etcd.service"); !strings.Contains(log, place+": "+mistake) {
		f.Errorf("the journal does not have the mistake:\n%s", log)
	}
	m.Shell("cp /root/good " + systemd.ConfigFile + " && echo ELASTIC_ETCD_UNIT=other.service >>" + systemd.ConfigFile + " && cp /etc/systemd/system/etcd.service /etc/systemd/system/other.service && systemctl daemon-reload")
	f.WantCommand(m, "elastic-etcd check-config", "0", "systemctl disable --now etcd.service")
	m.Shell("mv /root/good " + systemd.ConfigFile + " && rm /etc/systemd/system/other.service && systemctl daemon-reload")
}

// packageIsRemoved checks that the removal is refused while etcd needs elastic-etcd.
// Afterwards the member starts without it, also after a reboot.
func packageIsRemoved(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	f.WriteKey(m)
	m.Copy(repo.Path("contrib/systemd/usr/lib/systemd/system/elastic-etcd-discovery.service"), "/etc/systemd/system/elastic-etcd-discovery.service")
	m.Copy(repo.Path("packaging/scripts/preremove.sh"), "/root/preremove")
	f.WantCommand(m, "/root/preremove remove", "1", "/run/systemd/generator/etcd.service.d/10-elastic-etcd.conf")
	f.FollowManual(m, "docs/reference/removal.md", "### Keep the member")
	f.WantCommand(m, "/root/preremove remove", "0", "")
	m.Shell("rm /usr/bin/elastic-etcd /etc/systemd/system-generators/elastic-etcd-generator")
	m.Reboot()
	systemd.WaitActive(m)
	f.WantKey(m)
}
