package simulator

import (
	"os"
	"runtime/debug"
	"testing"
)

// TestMain makes the garbage collector run less often. A campaign creates many small,
// short-lived worlds, and the default setting costs a quarter of the time.
func TestMain(m *testing.M) {
	debug.SetGCPercent(800)
	os.Exit(m.Run())
}
