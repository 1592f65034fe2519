// Package need skips a test, with the reason, if this machine lacks something for it.
package need

import (
	"os"
	"os/exec"
	"sync"
	"testing"
)

// Programs skips a test if one of the programs is missing. CI must have them all.
func Programs(t testing.TB, what string, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			missing(t, what+" needs "+program)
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
		missing(t, what+" needs namespaces, and unshare ends with "+err.Error())
	}
}

var unshares = sync.OnceValue(func() error { return exec.Command("unshare", "--mount", "--net", "true").Run() })

func missing(t testing.TB, why string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatal(why)
	}
	t.Skip("NOT TESTED: " + why)
}
