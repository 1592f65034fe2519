package machine

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func childOf(pid int) (int, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", pid, pid))
	if err != nil {
		return 0, fmt.Errorf("find the child of %d: %w", pid, err)
	}
	return strconv.Atoi(strings.TrimSpace(string(b)))
}

// newCgroup creates a group below the root of the unified hierarchy, wherever it is
// mounted.
func newCgroup(name string) (string, error) {
	root, err := unified()
	if err != nil {
		return "", err
	}
	return os.MkdirTemp(root, "elastic-etcd-"+name+"-")
}

func unified() (string, error) {
	f, err := os.Open("/proc/mounts")
	if err != nil {
		return "", err
	}
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if fields := strings.Fields(lines.Text()); len(fields) > 2 && fields[2] == "cgroup2" {
			return fields[1], nil
		}
	}
	return "", errors.New("no cgroup2 file system is mounted")
}

// removeCgroup removes a group and all groups below it, the deepest first.
func removeCgroup(group string) {
	_ = os.WriteFile(filepath.Join(group, "cgroup.kill"), []byte("1"), 0)
	var dirs []string
	_ = filepath.WalkDir(group, func(path string, d os.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			dirs = append(dirs, path)
		}
		return nil
	})

	for _, dir := range slices.Backward(dirs) {
		_ = waitFor("the end of "+dir, func() error {
			err := os.Remove(dir)
			if errors.Is(err, syscall.EBUSY) {
				return err
			}
			return nil
		})
	}
}

func processorTime(group string) time.Duration {
	b, _ := os.ReadFile(filepath.Join(group, "cpu.stat"))
	var microseconds int64
	_, _ = fmt.Sscanf(string(b), "usage_usec %d", &microseconds)
	return time.Duration(microseconds) * time.Microsecond
}
