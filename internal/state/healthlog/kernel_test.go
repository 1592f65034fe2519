package healthlog

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The end-to-end tests have cgroups of version 1. These are the files of version 2.
func TestUnifiedCgroups(t *testing.T) {
	root := t.TempDir()
	const group = "/sys/fs/cgroup/system.slice/etcd.service"
	write := func(path, content string) {
		_ = os.MkdirAll(filepath.Dir(root+path), 0o755)
		if err := os.WriteFile(root+path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	write("/proc/7/stat", "7 (et cd) T 1 7 7 0 -1 4194560 1 0 0 0 5 3 0 0 20 0 9 0 4711"+strings.Repeat(" 1", 30)+"\n")
	write("/proc/7/task/7/schedstat", "1000 2000 3\n")
	write("/proc/7/task/8/schedstat", "10 20 1\n")
	write("/proc/7/cgroup", "0::/system.slice/etcd.service\n")
	write("/proc/7/net/netstat", "TcpExt: SyncookiesSent TCPTimeouts\nTcpExt: 1 40\n")
	write("/proc/7/net/snmp", "Ip: Forwarding OutNoRoutes\nIp: 1 2\n")
	write("/proc/stat", "cpu  1 2 3 4 5 6 7 800 0 0\ncpu0 1\ncpu1 1\n")
	write("/proc/pressure/memory", "some avg10=0.00 avg60=0.00 avg300=0.00 total=9\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=5\n")
	write(group+"/cpu.stat", "usage_usec 1\nthrottled_usec 6\n")
	write(group+"/memory.events", "oom 3\noom_kill 1\n")

	got := readKernel(hostFiles(root), 7, root, kernel{})
	want := kernel{
		Uptime: got.Uptime, NoPressure: true, Process: "7@4711", Stopped: true, Ran: 1010, Queued: 2020, Timeslices: 4, Throttled: 6 * time.Microsecond, Stolen: 4 * time.Second,
		Memory: 5 * time.Microsecond, Unanswered: 42, OOMFile: group + "/memory.events", OOMInode: got.OOMInode, OOMKills: 1, formerOOMKills: -1,
	}
	if got != want {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}

	write(group+"/memory.events", "oom_kill 2\n")
	if after := readKernel(hostFiles(root), 0, root, got); after.formerOOMKills != 2 {
		t.Errorf("after etcd has exited: %+v", after)
	}
}
