package raftsim

import (
	"os"
	"runtime"
	"runtime/debug"
	"testing"
)

// TestMain lets the heap grow: histories leave much garbage, and keep little. One of them has
// one thread of control, so another processor would only be woken in vain.
func TestMain(m *testing.M) {
	runtime.GOMAXPROCS(1)
	runtime.MemProfileRate = 0
	debug.SetGCPercent(800)
	os.Exit(m.Run())
}
