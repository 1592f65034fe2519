package slots

import (
	"fmt"
	"os"
	"time"
)

const (
	// sampleTime also spaces the starts of tests, most of which are busiest at their beginning.
	sampleTime = 200 * time.Millisecond
	// saturation is the share of busy time above which no further test starts.
	saturation = 0.85
)

// processorsAreSaturated watches the processors for a moment.
func processorsAreSaturated() bool {
	busyBefore, allBefore := processorTicks()
	time.Sleep(sampleTime)
	busy, all := processorTicks()
	return busy-busyBefore > saturation*(all-allBefore)
}

// processorTicks returns zeros if it cannot read proc_stat(5). Work with a lowered priority gives way to the tests, so
// it is treated as idle.
func processorTicks() (busy, all float64) {
	stat, _ := os.ReadFile("/proc/stat")
	var user, nice, system, idle, iowait, irq, softirq, steal float64
	_, _ = fmt.Sscanf(string(stat), "cpu %f %f %f %f %f %f %f %f", &user, &nice, &system, &idle, &iowait, &irq, &softirq, &steal)

	busy = user + system + irq + softirq + steal
	return busy, busy + nice + idle + iowait
}
