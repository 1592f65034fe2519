package generator

import (
	"runtime"
	"syscall"
)

// probePermissions probes the permissions by making the system calls that systemd would make for etcd. A
// generator has the same capabilities and system call filter as a service starts with. Both calls affect
// only one thread.
func probePermissions() permissions {
	const ioprioWhoProcess, bestEffortHighest = 1, 2 << 13 // ioprio_set(2)
	result := make(chan permissions)
	go func() {
		runtime.LockOSThread() // never unlocked, so that no other goroutine gets the thread
		err := syscall.Setpriority(syscall.PRIO_PROCESS, 0, etcdNice)
		_, _, errno := syscall.Syscall(syscall.SYS_IOPRIO_SET, ioprioWhoProcess, 0, bestEffortHighest)
		result <- permissions{maySetNice: err == nil, maySetIOPriority: errno == 0}
	}()
	return <-result
}
