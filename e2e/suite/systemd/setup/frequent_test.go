package setup

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdFrequentSnapshots turns the frequent snapshots on and off on a running member, with one setting.
func TestSystemdFrequentSnapshots(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	m := withEtcd(f, 1)[0]
	const (
		timerRuns = "systemctl is-active elastic-etcd-frequent.timer"
		journal   = "journalctl --sync; journalctl -q -o cat -u elastic-etcd-frequent.service"
		maintain  = "systemctl reset-failed; systemctl start elastic-etcd-maintain.service"
	)
	setup := "elastic-etcd setup --new --secret-file etcd.secret --hosts " + m.Addr
	f.ShellWithoutChange(m, setup+" --snapshot-every=5s", "2", "a duration from 10s")
	f.Shell(m, setup+" --snapshot-every=off && ! "+timerRuns, "0")

	m.Shell("echo ELASTIC_ETCD_SNAPSHOT_DIR=/srv/backups >>" + systemd.ConfigFile)
	f.Shell(m, "elastic-etcd setup --snapshot-every=10s && "+maintain, "0")
	systemd.RetryScript(m, "ls /srv/backups/frequent/*.db.zst.json")
	f.Shell(m, journal+" | grep -E 'Starting|Finished|saved a'", "1")

	// The host has expected snapshots for years, and now cannot write them.
	const backdate = `eval "$(elastic-etcd client env)"; key=$(etcdctl get --prefix --keys-only _elastic-etcd/hosts/)
		etcdctl put $key "$(etcdctl get --print-value-only $key | sed 's/"since":"20../"since":"2020/')"`
	m.Shell("mount -t tmpfs -o ro tmpfs /srv/backups/frequent")
	systemd.RetryScript(m, maintain+"; "+backdate+"; elastic-etcd status 2>&1 | grep 'the frequent snapshots have stopped'")
	systemd.RetryScript(m, journal+" | grep 'read-only file system'")
	m.Shell("! systemctl is-failed elastic-etcd-frequent.service")

	m.Shell("systemctl stop etcd")
	systemd.RetryScript(m, "! "+timerRuns)
	m.Shell("systemctl start etcd && " + timerRuns)
	m.Shell("sed -i /SNAPSHOT_EVERY/d " + systemd.ConfigFile + " && systemctl daemon-reload")
	systemd.RetryScript(m, "! "+timerRuns)
}
