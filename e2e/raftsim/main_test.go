package raftsim

import (
	"os"
	"runtime"
	"runtime/debug"
	"testing"
)

// TestMain makes the garbage collector run less often, because histories produce much garbage and keep little. It also
// uses only one processor: a history runs one task at a time, so a second processor would be woken up for nothing.
func TestMain(m *testing.M) {
	runtime.GOMAXPROCS(1)
	runtime.MemProfileRate = 0
	debug.SetGCPercent(800)
	os.Exit(m.Run())
}
