package cluster

import (
	"os"
	"path/filepath"
	"strings"
)

// TraceDirSyncs returns a wrapper for a program, and a function that counts how often that program has successfully synced the
// directory of this host's database. The wrapper needs strace.
func (h *Host) TraceDirSyncs() (wrapper []string, count func() int) {
	log := h.lab.nextRun("strace") + ".trace"
	dir := filepath.Join(h.DataDir, "member", "snap")
	wrapper = []string{"strace", "-f", "--seccomp-bpf", "--successful-only", "-o", log, "-P", dir, "-e", "trace=fsync"}
	return wrapper, func() int {
		calls, err := os.ReadFile(log)
		if err != nil {
			h.lab.t.Fatalf("read the output of strace: %v", err)
		}
		return strings.Count(string(calls), "fsync(")
	}
}
