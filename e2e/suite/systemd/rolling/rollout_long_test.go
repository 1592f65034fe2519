//go:build long

package rolling

import (
	"fmt"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/faillog"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestOperationsOutage restarts a cluster of two, so the command has to survive the loss of the quorum. In a second
// run, the coordinating host loses its power while its own etcd is being restarted.
func TestOperationsOutage(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	hosts := rolloutHosts(f, 2)
	before := etcdRuns(hosts)
	f.Shell(hosts[0], restartAll, "78", "pass --yes")
	f.Shell(hosts[0], restartAll+" --yes", "0")
	if now := etcdRuns(hosts); now[0] == before[0] || now[1] == before[1] {
		t.Errorf("the runs of etcd were %q, and are %q", before, now)
	}

	m := hosts[0]
	systemd.PutFile(m, "/run/systemd/system/etcd.service.d/slow.conf", "[Service]\nExecStartPre=/bin/sleep 600\nTimeoutStartSec=1h\n")
	m.Run("systemd-run", "elastic-etcd", "restart", "--all", "--yes")
	m.WaitFor("its restart to begin", "elastic-etcd-maintain.service", func() error {
		if state := systemd.EtcdProperty(m, "SubState"); state != "start-pre" {
			return fmt.Errorf("etcd is in the state %s", state)
		}
		return nil
	})

	m.Reboot()
	systemd.WaitActive(m)
	timerEvery(m, "30s") // as after a real boot; it starts the waking service again if that could not reach systemd
	defer func() {
		if t.Failed() {
			faillog.Add(t, m.Name, m.Shell("journalctl -b -u 'elastic-etcd*'"))
		}
	}()

	f.Shell(hosts[1], restartAll+" --yes", "0", "resuming the unfinished rolling operation", fmt.Sprintf("host %q is done", m.Addr))
}
