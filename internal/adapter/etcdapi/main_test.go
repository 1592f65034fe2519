package etcdapi

import (
	"flag"
	"os"
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "16") // most of these tests wait
	debug.SetGCPercent(800)             // saves a sixth of the time
	os.Exit(m.Run())
}
