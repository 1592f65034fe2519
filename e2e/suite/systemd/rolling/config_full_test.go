package rolling

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdConfigSetWhenFull raises a quota that each host has set itself, through refusals and two killed commands.
func TestSystemdConfigSetWhenFull(t *testing.T) {
	const raise = configSet + "--yes quota-backend-bytes=100MB max-wals=7"
	f := systemd.NewDebianFleet(t)
	hosts := rolloutHosts(f, 3)
	a, b, c := hosts[0], hosts[1], hosts[2]
	for _, m := range hosts {
		m.Shell("echo ETCD_QUOTA_BACKEND_BYTES=2000000 >>" + systemd.ConfigFile + "; elastic-etcd restart; systemctl start elastic-etcd-maintain")
		timerEvery(m, "10s")
	}

	f.Shell(a, asAdmin+"for i in $(seq 50); do head -c 200000 /dev/zero | tr '\\0' x | etcdctl put k$i || break; done; etcdctl alarm list", "0", "NOSPACE")

	f.Shell(a, configSet+"--yes quota-backend-bytes=1MB", "78", "would stop all writes")
	f.Shell(a, raise, "78", "would stay full", systemd.ConfigFile)

	c.Shell("systemctl stop etcd")
	f.Shell(a, raise, "75", "nothing was changed", c.Addr, "is down")
	c.Shell("systemctl start etcd")

	for _, m := range hosts {
		m.Shell("sed -i /QUOTA/d " + systemd.ConfigFile + "; systemctl daemon-reload")
	}

	for _, progress := range []string{"restarting etcd.service", "waiting for the restart"} {
		f.Shell(a, ": >log; "+raise+" >log 2>&1 & while kill -0 $! && ! grep -q '"+progress+"' log; do sleep 0.1; done; kill -9 $!; cat log", "0", progress)
	}

	f.Shell(b, raise+" -o json", "0", `"full_cluster"`, `"raised"`)

	wantRunning(f, "ETCD_QUOTA_BACKEND_BYTES", "100000000", hosts...)
	wantRunning(f, "ETCD_MAX_WALS", "7", hosts...)
	f.Shell(c, asAdmin+"etcdctl put key value", "0")
}
