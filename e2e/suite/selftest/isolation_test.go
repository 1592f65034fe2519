package selftest

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestHostsAreIsolated checks that each host has its own name, and does not see the shared memory of another program.
func TestHostsAreIsolated(t *testing.T) {
	need.Namespaces(t, "a host with its own name")
	slots.Parallel(t)
	segment, err := unix.SysvShmGet(unix.IPC_PRIVATE, os.Getpagesize(), unix.IPC_CREAT|0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = unix.SysvShmCtl(segment, unix.IPC_RMID, nil) })

	for _, h := range cluster.New(t).Hosts(2, "3.6") {
		r := h.Shell("uname -n; tail -n +2 /proc/sysvipc/shm").Wait()
		if r.Code != 0 || strings.TrimSpace(r.Stdout) != h.Name {
			t.Errorf("want only the name %s, got %s", h.Name, r)
		}
	}
}
