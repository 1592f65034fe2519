package slots

import (
	"fmt"
	"os"
)

const (
	// minOpen is how many slots are open under any load.
	minOpen = 4
	// pressurePerSlot is the fall in pressure, in percent, that opens another slot.
	pressurePerSlot = 4
)

// openSlots returns how many of count slots may be in use at this pressure. Once the processors are saturated, more
// tests do not finish sooner. They only delay etcd's answers beyond the two seconds that elastic-etcd waits for them.
func openSlots(count int, pressure float64) int {
	return min(count, minOpen+int((100-pressure)/pressurePerSlot))
}

// cpuPressure returns the percentage of the last ten seconds in which a thread had to wait for a processor. It returns 0
// if the kernel does not measure that.
func cpuPressure() (percent float64) {
	text, _ := os.ReadFile("/proc/pressure/cpu")
	_, _ = fmt.Sscanf(string(text), "some avg10=%f", &percent)
	return percent
}
