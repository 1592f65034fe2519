//go:build long

package autoscaling

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// TestRestoreNotBesideUnreachableCluster cuts the operator and a new host off from a cluster that keeps running. All of
// them still reach the bucket.
func TestRestoreNotBesideUnreachableCluster(t *testing.T) {
	g := newGroup(t)
	g.bootstrap()
	g.waitForUpload()
	cut := "#!/bin/sh -e\n"
	for _, m := range g.hosts {
		cut += "ip route replace unreachable " + m.Addr + "\n"
	}

	g.operator.Shell(cut)
	isolated := g.image()
	isolated.Write("/usr/local/bin/cut-off", cut, 0o755)
	isolated.Write("/etc/systemd/system/cloud-final.service.d/cut-off.conf", "[Service]\nExecStartPre=/usr/local/bin/cut-off\n", 0o644)
	g.launched = append(g.launched, isolated)
	isolated.Boot()
	g.waitFor("the new host to wait", func() error {
		if _, err := isolated.Try("systemctl", "is-active", restoreUnit); err != nil || !strings.Contains(isolated.Journal("--unit=etcd.service"), "restore --remote") {
			return errors.Join(errors.New("it does not"), err)
		}
		return nil
	})

	g.wantRestore(75, "wrote a heartbeat", "--yes", "--timeout=15s")
	if journal := isolated.Journal("--unit=" + restoreUnit); strings.Contains(journal, "offers to restore") {
		t.Errorf("the new host has offered a restore:\n%s", journal)
	}

	g.wantRestores(0)
	g.waitForWrite()
}

// TestRestoreAfterLostQuorum cures a lost quorum by scaling to zero. The first attempt is killed on the host, and during
// the second one a heartbeat appears. After the third, another disaster strikes the restored cluster.
func TestRestoreAfterLostQuorum(t *testing.T) {
	g := newGroup(t)
	faults := g.addBucketFaults()
	g.bootstrap()
	g.app.writer.Stop()
	g.waitForStatus() // the survivor has caught up
	g.kill(g.hosts[:2]...)
	g.terminate(g.hosts...)
	faults.ageHeartbeat()
	g.launch(1)
	first := g.hosts[0]

	faults.stallsDownloads.Store(true)
	output := make(chan string, 1)
	go func() { output <- g.runAsOperator(`sh -c 'echo $$ >pid; exec "$@"' - ` + g.restoreCommand("--yes")) }()
	g.waitFor("the download", func() error {
		if faults.stalled.Load() == 0 {
			return errors.New("it has not begun")
		}
		return nil
	})

	g.operator.Shell("kill -INT $(cat /root/pid)")
	if said := <-output; !strings.Contains(said, "had no quorum") || !strings.Contains(said, "interrupted") {
		t.Fatalf("want a warning about the quorum, and an interruption:\n%s", said)
	}

	faults.stallsDownloads.Store(false)
	first.Run("systemctl", "kill", "--signal=KILL", restoreUnit)
	g.waitFor("etcd's unit to wait again", func() error {
		if state, _ := first.Try("systemctl", "is-active", "etcd"); !strings.HasPrefix(state, "activating") {
			return fmt.Errorf("it is %s", state)
		}
		return nil
	})

	g.waitForRestoreAdvice()

	faults.revivesAtDownload.Store(true)
	g.wantRestore(75, "has failed: the snapshot was not restored: a member", "--yes")
	g.wantRestores(0)
	faults.revivesAtDownload.Store(false)
	faults.revived.Store(false)

	g.wantRestore(0, "serves", "--yes")
	g.wantRestores(1)
	g.waitForStatus()

	g.terminate(first)
	faults.ageHeartbeat()
	g.launch(3)
	g.wantRestore(0, "serves", "--yes")
	g.wantRestores(2)
	g.wantNoWriteLost()
}
