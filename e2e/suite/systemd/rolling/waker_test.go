package rolling

import (
	"fmt"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

const (
	wakeService = "elastic-etcd-wake.service"
	runMaintain = "systemctl start elastic-etcd-maintain.service"
)

// TestSystemdWaker follows the service through the life of a host. No timer elapses, so every operation that succeeds
// has started maintain on both hosts in another way.
func TestSystemdWaker(t *testing.T) {
	const (
		operation = restartAll + " --if-changed --yes"
		mainPID   = "$(systemctl show -P MainPID " + wakeService + ")"
		isActive  = "systemctl is-active " + wakeService
		// The hosts may lack ss. 094B is the port 2379.
		isConnected = "ls -l /proc/" + mainPID + `/fd | grep -F "$(awk '$3 ~ /:094B$/ { print "[" $10 "]" } END { print "none" }' /proc/net/tcp)"`
		writes      = "$(sed -n 's/^syscw: //p' /proc/" + mainPID + "/io)"
	)
	f := systemd.NewDebianFleet(t)
	r := rollingRestart{f, rolloutHosts(f, 2)}
	coordinator, m := r.hosts[0], r.hosts[1]
	awaitIdle := func() {
		for _, m := range r.hosts {
			r.await(m, "systemctl list-jobs | grep 'No jobs' && ! systemctl is-active 'elastic-etcd-promote*'")
		}
	}

	coordinator.Run("systemctl", "mask", "--now", wakeService)
	f.Shell(coordinator, operation, "0")

	t.Log("it connects and polls without a raft entry")
	for _, m := range r.hosts {
		m.Run("systemctl", "stop", "elastic-etcd-frequent.timer")
	}

	awaitIdle()
	raftIndex := asAdmin + "etcdctl endpoint status -w fields | grep '\"RaftIndex' | sort | tail -1"
	before := m.Shell(raftIndex)
	m.Run("systemctl", "restart", wakeService)
	r.await(m, isConnected+" && echo "+writes+" >/run/writes")
	r.await(m, "test "+writes+" -gt $(($(cat /run/writes) + 20))") // several polls
	if after := m.Shell(raftIndex); after != before {
		t.Errorf("the raft index has moved from %s to %s", before, after)
	}

	for _, file := range []string{"/usr/bin/elastic-etcd", "/etc/elastic-etcd/secret", systemd.ConfigFile} {
		t.Log("it follows a new", file)
		m.Shell(fmt.Sprintf("echo %s >/run/waker; cp -p %s %[2]s.new; mv %[2]s.new %[2]s", mainPID, file))
		r.await(m, "test "+mainPID+" != $(cat /run/waker) && "+isConnected)
	}

	f.Shell(coordinator, operation, "0")
	f.Shell(m, "journalctl --sync; journalctl -q -u "+wakeService+" | grep .", "1")

	t.Log("maintain starts it, as after a crash or an upgrade of the package")
	awaitIdle()
	f.Shell(m, "systemctl stop "+wakeService+"; "+runMaintain+"; "+isActive, "0")

	t.Log("it runs only while the timer does")
	f.Shell(m, "systemctl stop elastic-etcd-maintain.timer; "+runMaintain+"; "+isActive, "3")
	m.Run("systemctl", "start", "elastic-etcd-maintain.timer")
	f.Shell(coordinator, operation, "0")
}
