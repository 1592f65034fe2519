package cluster

import (
	"fmt"
	"os/exec"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// StallDisks blocks all writes to the disks of the hosts, as if they shared a storage system that hangs. It
// has the same requirements as SlowDisk. The stall lasts until the returned function is called or the test
// ends. A separate process lifts it even if the test is killed, because an etcd that waits for its disk
// cannot be killed.
func (n *Net) StallDisks(hosts ...*Host) (end func()) {
	n.t.Helper()
	const limit = `for disk; do echo "$disk $0" >/sys/fs/cgroup/blkio/blkio.throttle.write_bps_device; done`
	var disks []string
	for _, h := range hosts {
		var stat unix.Stat_t
		n.onDisk(h, "find", func() error { return unix.Stat(h.DataDir, &stat) })
		disks = append(disks, fmt.Sprintf("%d:%d", unix.Major(stat.Dev), unix.Minor(stat.Dev)))
	}

	limiter := func(script, bytesPerSecond string) *exec.Cmd {
		return exec.Command("sh", append([]string{"-c", script, bytesPerSecond}, disks...)...)
	}

	lift := limiter("read -r nothing; "+limit, "0")
	lift.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // out of the reach of Ctrl-C
	input, err := lift.StdinPipe()
	if err == nil {
		err = lift.Start()
	}

	if err != nil {
		n.t.Fatalf("stall the disks: %v", err)
	}

	end = sync.OnceFunc(func() {
		input.Close()
		if err := lift.Wait(); err != nil {
			n.t.Fatalf("end the stall of the disks: %v", err)
		}
	})

	n.t.Cleanup(end)
	if out, err := limiter(limit, "2").CombinedOutput(); err != nil {
		n.t.Fatalf("stall the disks: %v: %s", err, out)
	}

	return end
}
