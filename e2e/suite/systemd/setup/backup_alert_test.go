package setup

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// TestSystemdBackupAlert ends the backups in one way after another. Each time, the shipped alert must fire on the file that
// the metrics service writes.
func TestSystemdBackupAlert(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("SKIPPED: promtool is missing (Debian: apt-get install prometheus)")
	}
	h := monitoredHost{Fleet: f, bucket: f.ServeBucket(), m: withEtcd(f, 1)[0]}
	h.setUp()
	h.loseSnapshots()
	h.stopUploads()
	h.breakProgram()
	h.loseDisk()
}

type monitoredHost struct {
	*systemd.Fleet
	bucket *systemd.Bucket
	m      *machine.Machine
}

const fires, silent = true, false

func (h monitoredHost) setUp() {
	const unit = "/usr/lib/systemd/system/elastic-etcd-metrics.service"
	text, err := os.ReadFile(repo.Path("contrib/systemd") + unit)
	if err != nil {
		h.Fatal(err)
	}
	h.m.Shell("mkdir -p " + systemd.ConfigFile + ".d /etc/systemd/system/elastic-etcd-.timer.d")
	systemd.PutFile(h.m, unit, string(text))
	systemd.PutFile(h.m, "/etc/systemd/system/elastic-etcd-.timer.d/late.conf", "[Timer]\nOnCalendar=\nOnActiveSec=1d\n") // see elapse
	h.Shell(h.m, "systemctl daemon-reload && elastic-etcd setup --new --secret-file etcd.secret --hosts "+h.m.Addr, "0")
	systemd.PutFile(h.m, bucket.DefaultCredentialsFile, fakes3.CredentialsFile)
	h.m.Run("chmod", "600", bucket.DefaultCredentialsFile)
}

func (h monitoredHost) loseSnapshots() {
	h.uploadTo("former")
	h.m.Shell("elastic-etcd snapshot save")
	h.wantAlert("an upload", silent, 0)
	systemd.RetryScript(h.m, "elastic-etcd status | grep '^Backup .* old, in the bucket'")
	systemd.RetryScript(h.m, `elastic-etcd status -o json | grep '"direct": true'`)
	if out := h.Shell(h.m, "elastic-etcd setup", "0"); strings.Contains(out, "this host lacks") {
		h.Error("setup misses settings that the host has")
	}

	h.uploadTo("etcd")
	h.wantAlert("a new destination", fires, 0)

	h.m.Shell("elastic-etcd snapshot save")
	h.elapse("maintain")
	h.m.Shell("systemctl stop elastic-etcd-maintain.timer")
	for _, name := range h.bucket.Snapshots() {
		if _, err := h.bucket.Backend.DeleteObject(fakes3.Bucket, "etcd/snapshots/"+name); err != nil {
			h.Fatal(err)
		}
	}

	h.wantAlert("deleted objects, and maintain is dead", fires, 0)

	h.m.Shell("systemctl start elastic-etcd-maintain.timer")
	h.elapse("maintain")
	systemd.RetryScript(h.m, "systemctl is-active elastic-etcd-snapshot.service | grep inactive && elastic-etcd status | grep '^Backup .* old, in '")
	h.wantAlert("maintain has replaced them", silent, 0)

	h.etcdctl("put _elastic-etcd/recovered by-hand")
	h.wantAlert("a new timeline", fires, 0)
	h.etcdctl("del _elastic-etcd/recovered")
}

func (h monitoredHost) stopUploads() {
	h.wantAlert("daily uploads", silent, h.passDays())

	h.m.Shell("systemctl disable --now elastic-etcd-snapshot.timer")
	h.wantAlert("a disabled timer", fires, h.passDays())
	h.m.Shell("systemctl enable --now elastic-etcd-snapshot.timer")

	h.bucket.SetFault(func(_ http.ResponseWriter, r *http.Request, _ http.Handler) { <-r.Context().Done() })
	h.Shell(h.m, "elastic-etcd status -o json", "3", `"overdue": false`, `"direct": false`)

	h.bucket.SetFault(fakes3.Status(http.StatusForbidden, "InvalidAccessKeyId"))
	h.elapse("maintain")
	h.wantAlert("revoked keys", fires, 0)
	h.Shell(h.m, "elastic-etcd status --config=no --secret-file etcd.secret --hosts "+h.m.Addr, "4", "cannot read the snapshots in the bucket")
	h.bucket.SetFault(nil)

	h.configure()
	h.wantAlert("a host without the settings", fires, h.passDays())
	h.Shell(h.m, "elastic-etcd status", "3", "has had a bucket", "saved unencrypted", "delete the key _elastic-etcd/backup")
	systemd.RetryScript(h.m, "elastic-etcd setup 2>&1 | grep 'run setup again with --snapshot-recipient and --snapshot-bucket'")
	h.etcdctl("del _elastic-etcd/backup")
}

func (h monitoredHost) breakProgram() {
	h.configure("RUN=/usr/bin/gzip", recipientSetting)
	h.wantAlert("a program that compresses", silent, h.passDays())
	h.configure("RUN=/usr/bin/false", recipientSetting)
	h.wantAlert("a program that fails", fires, h.passDays())
	h.etcdctl("del _elastic-etcd/backup")
}

func (h monitoredHost) loseDisk() {
	h.configure("DIR=/var/disk/etcd")
	h.wantAlert("a directory", silent, h.passDays())
	h.m.Shell("systemctl stop elastic-etcd-snapshot.timer")
	today := h.passDays()
	h.elapse("frequent")
	h.wantAlert("only frequent snapshots", silent, today)
	h.m.Shell("systemctl start elastic-etcd-snapshot.timer")
	systemd.PutFile(h.m, "/etc/systemd/system/var-disk.mount", "[Mount]\nWhat=/srv/absent.img\nWhere=/var/disk\n")
	h.m.Shell("systemctl daemon-reload")
	h.wantAlert("a disk that is not mounted", fires, h.passDays())
	h.Shell(h.m, "elastic-etcd snapshot save", "75", "/var/disk, which is not mounted")
	h.Shell(h.m, "elastic-etcd snapshot save --frequent", "75", "/var/disk, which is not mounted")
}

func (h monitoredHost) etcdctl(args string) {
	h.Shell(h.m, `eval "$(elastic-etcd client env)" && etcdctl --dial-timeout=30s --command-timeout=30s `+args, "0")
}

const recipientSetting = "RECIPIENT=age1qm2u9tvtvd8su9ct8t677d4w9s79hjdfff2pynytd9x40t7vep8shdly36"

func (h monitoredHost) uploadTo(prefix string) {
	h.configure("BUCKET="+h.bucket.Location(prefix).String(), recipientSetting)
}

// configure replaces the settings for snapshots.
func (h monitoredHost) configure(settings ...string) {
	text := "AWS_EC2_METADATA_DISABLED=true\n"
	for _, s := range settings {
		text += "ELASTIC_ETCD_SNAPSHOT_" + s + "\n"
	}
	systemd.PutFile(h.m, systemd.ConfigFile+".d/snapshots.conf", text)
}

// elapse runs a service if its timer is active. The service may fail.
func (h monitoredHost) elapse(name string) {
	h.m.Shell(fmt.Sprintf("systemctl reset-failed; systemctl is-active elastic-etcd-%[1]s.timer && systemctl start elastic-etcd-%[1]s.service || true", name))
}

// passDays lets the timers elapse. It returns a second that separates their snapshots from the earlier ones.
func (h monitoredHost) passDays() (today float64) {
	today = h.number(h.m.Shell(`before=$(date +%s); while [ $(date +%s) = $before ]; do sleep 0.1; done; date +%s`))
	h.elapse("snapshot")
	h.elapse("maintain")
	return today
}

func (h monitoredHost) number(text string) float64 {
	n, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if err != nil {
		h.Fatal(err)
	}
	return n
}

// series returns the host's metrics as input for promtool, whose clock starts at 0. It moves the times before today three
// days into the past.
func (h monitoredHost) series(today float64) (yaml string) {
	metrics := h.m.Shell("systemctl reset-failed; systemctl start elastic-etcd-metrics.service && grep ^elastic /var/lib/prometheus/node-exporter/*status.prom")
	h.WantContains(metrics, "elastic_etcd_backup_timestamp_seconds") // or the alert would be silent for the wrong reason
	now := h.number(h.m.Shell("date +%s"))
	for line := range strings.Lines(metrics) {
		name, text, _ := strings.Cut(line, " ")
		value := h.number(text)
		if strings.Contains(name, "_timestamp_") {
			if value < today {
				value -= 3 * 86400
			}
			value -= now
		}
		yaml += fmt.Sprintf("{series: %q, values: %.0fx70}, ", name, value)
	}

	return yaml
}

const alertTest = `
rule_files: [%q]
tests:
  - interval: 1m
    input_series: [%s]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="EtcdBackupOld", alertstate="firing"})', eval_time: 65m, exp_samples: [%s]}
`

func (h monitoredHost) wantAlert(situation string, mustFire bool, today float64) {
	h.Helper()
	want := ""
	if mustFire {
		want = "{labels: '{}', value: 1}"
	}

	rules, _ := filepath.Abs(repo.Path("contrib/prometheus/elastic-etcd.rules.yaml"))
	file, test := filepath.Join(h.TempDir(), "test.yaml"), fmt.Sprintf(alertTest, rules, h.series(today), want)
	if err := os.WriteFile(file, []byte(test), 0o600); err != nil {
		h.Fatal(err)
	}

	if out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput(); err != nil {
		h.Errorf("%s: %v\n%s%s", situation, err, out, test)
	}
}
