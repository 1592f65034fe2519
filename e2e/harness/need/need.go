// Package need skips a test, with the reason, if this machine lacks something for it. In .ci/run, cmd/report
// turns a skip into a failure.
package need

import (
	"os"
	"os/exec"
	"sync"
	"testing"
)

// Programs skips a test if one of the programs is missing.
func Programs(t testing.TB, what string, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("NOT TESTED: %s needs %s", what, program)
		}
	}
}

// Namespaces skips a test unless it can create mount and network namespaces. Root in a container often cannot.
func Namespaces(t testing.TB, what string) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skipf("NOT TESTED: %s needs root (.ci/run has it)", what)
	}
	Programs(t, what, "unshare", "mount")
	if err := unshares(); err != nil {
		t.Skipf("NOT TESTED: %s needs namespaces, and unshare fails: %v", what, err)
	}
}

var unshares = sync.OnceValue(func() error { return exec.Command("unshare", "--mount", "--net", "true").Run() })
