package generator

import (
	"math"
	"strings"
	"testing"
	"time"
)

func TestTimeoutAfter(t *testing.T) {
	minute := uint64(time.Minute / time.Microsecond)
	for name, c := range map[string]struct {
		unit    Unit
		waited  time.Duration
		seconds string
	}{
		"most of it is left": {Unit{startTimeoutUSec: minute}, 20 * time.Second, ""},
		"most of it is used": {Unit{startTimeoutUSec: minute}, 40 * time.Second, "100"},
		"it was extended":    {Unit{startTimeoutUSec: minute, DropIns: []string{"/run/" + TimeoutName}}, 20 * time.Second, "80"},
		"there is none":      {Unit{startTimeoutUSec: math.MaxUint64}, time.Hour, ""},
	} {
		_, got, _ := strings.Cut(string(c.unit.timeoutAfter(c.waited)), "TimeoutStartSec=")
		if strings.TrimSpace(got) != c.seconds {
			t.Errorf("%s: the timeout is %q, want %q", name, got, c.seconds)
		}
	}
}
