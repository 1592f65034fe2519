//go:build long

package rolling

import (
	"errors"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestOperationsInterrupted interrupts restart --all at each of its steps. It also interrupts the restart of a single
// host while that host has the restart lock.
func TestOperationsInterrupted(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	r := rollingRestart{f, rolloutHosts(f, 3)}
	for _, m := range r.hosts {
		systemd.PutFile(m, "/etc/systemd/system/etcd.service.d/stay.conf", "[Service]\nExecStopPost=/bin/sh -c 'while test -e /run/stay-down; do sleep 0.1; done'\n")
	}

	waitAllHealthy(r.hosts[0])
	for i, signal := range []string{"SIGHUP", "SIGKILL"} {
		for j, step := range []struct {
			end      func(signal string)
			restarts int
		}{{r.endBeforeAllAnswer, 0}, {r.endBehindLock, 0}, {r.endAfterHostMayProceed, 0}, {r.endWhileEtcdIsDown, 1}} {
			if j%2 != i && !etcds.All() { // only the weekly run gives each step both signals
				continue
			}

			before := etcdRuns(r.hosts)
			step.end(signal)
			r.wantRestarted(before, step.restarts)
			f.Shell(r.hosts[2], restartAll, "0")
			r.wantRestarted(before, 3)
		}
		r.endRestartOfLeader(signal)
	}
}

func (r rollingRestart) endBeforeAllAnswer(signal string) {
	late := r.hosts[2]
	late.Shell("systemctl stop elastic-etcd-maintain.timer elastic-etcd-maintain.service; systemctl reset-failed")
	r.start()
	r.awaitOutput("is ready to restart")
	r.end(signal)
	late.Shell("systemctl start elastic-etcd-maintain.timer")
}

func (r rollingRestart) endBehindLock(signal string) {
	release := r.startBehindLock()
	r.end(signal)
	release()
}

func (r rollingRestart) endWhileEtcdIsDown(signal string) {
	for _, m := range r.hosts {
		m.Shell("touch /run/stay-down")
	}

	r.start()
	r.hosts[0].WaitFor("an etcd to stop", "etcd.service", func() error {
		if slices.ContainsFunc(r.hosts, func(m *machine.Machine) bool { return systemd.EtcdProperty(m, "SubState") == "stop-post" }) {
			return nil
		}
		return errors.New("all members run")
	})

	r.end(signal)
	for _, m := range r.hosts {
		m.Shell("rm /run/stay-down")
	}
}

// endRestartOfLeader sends the signal during the pause between the transfer of the leadership and the stop of etcd.
func (r rollingRestart) endRestartOfLeader(signal string) {
	leader := leaderAmong(r.Fleet, r.hosts)
	leader.Shell(": >/tmp/out; elastic-etcd restart >/tmp/out 2>&1 & while kill -0 $! && ! grep -q 'moving the leadership' /tmp/out; do sleep 0.05; done; " +
		"kill -s " + signal[len("SIG"):] + " $!; wait $! || true")
	if signal == "SIGKILL" { // the lock stays until the next run of maintain, whose timer is idle
		systemd.RetryScript(leader, "systemctl start elastic-etcd-maintain.service")
	}
	r.await(leader, "elastic-etcd status >/tmp/status && ! grep 'holds the restart lock' /tmp/status")
}
