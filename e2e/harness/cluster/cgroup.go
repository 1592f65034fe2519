package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// Cgroup is a control group (version 1) that contains the etcd of one host.
type Cgroup struct {
	t   T
	dir string
}

// CanConfine returns why Confine does not work on this machine, or nil if it does.
func CanConfine(controller string) error {
	f, err := os.OpenFile(filepath.Join("/sys/fs/cgroup", controller, "tasks"), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return f.Close()
}

// Confine moves the running etcd into a new group of a controller, such as cpu.
func (h *Host) Confine(controller string) Cgroup {
	t := h.lab.t
	t.Helper()
	root := filepath.Join("/sys/fs/cgroup", controller)
	dir, err := os.MkdirTemp(root, "elastic-etcd-test-")
	if err != nil {
		t.Fatalf("create a cgroup: %v", err)
	}
	t.Cleanup(func() {
		left, _ := os.ReadFile(filepath.Join(dir, "cgroup.procs"))
		for pid := range strings.FieldsSeq(string(left)) {
			_ = os.WriteFile(filepath.Join(root, "cgroup.procs"), []byte(pid), 0) // the process may have exited
		}
		_ = os.Remove(dir)
	})

	g := Cgroup{t, dir}
	g.Set("cgroup.procs", fmt.Sprint(h.etcd.Pid()))
	return g
}

// Set writes one of the group's control files.
func (g Cgroup) Set(file, value string) {
	g.t.Helper()
	if err := g.TrySet(file, value); err != nil {
		g.t.Fatalf("%v", err)
	}
}

// LimitMemory sets a memory limit that etcd will soon reach. It tries increasing limits, because the kernel
// rejects one below the current usage, which depends on the garbage collector and on transparent huge pages.
func (g Cgroup) LimitMemory() {
	g.t.Helper()
	var err error = syscall.EBUSY
	for megabytes := 8; errors.Is(err, syscall.EBUSY); megabytes += 4 {
		err = g.TrySet("memory.limit_in_bytes", fmt.Sprintf("%dM", megabytes))
	}
	if err != nil {
		g.t.Fatalf("%v", err)
	}
}

// TrySet is like Set, but returns the error.
func (g Cgroup) TrySet(file, value string) error {
	return os.WriteFile(filepath.Join(g.dir, file), []byte(value), 0)
}
