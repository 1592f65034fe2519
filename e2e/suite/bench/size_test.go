package bench

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// BenchmarkSize logs the size of the binary.
func BenchmarkSize(b *testing.B) {
	info, err := os.Stat(cluster.New(b).Binary())
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
	}
	row(b, "the binary", fmt.Sprintf("%.1f MB", float64(info.Size())/1e6), "")
	b.ReportMetric(0, "ns/op")
}

var mostMemory = regexp.MustCompile(`(?m)^VmHWM:\s+(\d+) kB`)

// peak returns the most memory in MiB that a process has until it ends. What the kernel
// says afterwards includes the memory of the process that started it.
func peak(pid int) (mib float64) {
	for {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		m := mostMemory.FindSubmatch(status)
		if m == nil {
			return mib // a process that has ended has no memory
		}
		kib, _ := strconv.Atoi(string(m[1]))
		mib = float64(kib) / 1024
	}
}

// peakOf runs a program, and returns the most memory that it has.
func peakOf(b *testing.B, argv ...string) float64 {
	b.Helper()
	cmd := exec.Command(argv[0], argv[1:]...)
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	most := peak(cmd.Process.Pid)
	if err := cmd.Wait(); err != nil {
		b.Fatalf("%q: %v", argv, err)
	}
	return most
}
