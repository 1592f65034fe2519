package generator

import (
	"fmt"
	"math"
	"time"

	"golang.org/x/sys/unix"
)

// TimeoutName is the drop-in that Unit.LongerTimeout returns. It sorts after the drop-ins of administrators.
const TimeoutName = "zz-elastic-etcd-timeout.conf"

// LongerTimeout returns a drop-in that adds the time for which the current command has run to the unit's start timeout.
// It returns nil unless the command has used up half of that.
func (u Unit) LongerTimeout() []byte {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil { // the wall clock may have been set since the boot
		return nil
	}
	return u.timeoutAfter(time.Duration(now.Nano()) - u.stateChange)
}

func (u Unit) timeoutAfter(waited time.Duration) []byte {
	if u.startTimeoutUSec == 0 || u.startTimeoutUSec == math.MaxUint64 {
		return nil
	}

	timeout := time.Duration(u.startTimeoutUSec) * time.Microsecond
	limit := timeout / 2
	if u.HasDropIn(TimeoutName) { // it hides the unit's own value, which may be much shorter
		limit = RetryPause
	}
	if waited < limit {
		return nil
	}

	const text = "# Written by elastic-etcd, because this start has waited. The next start removes it.\n[Service]\nTimeoutStartSec=%d\n"
	return fmt.Appendf(nil, text, (waited+timeout)/time.Second)
}
