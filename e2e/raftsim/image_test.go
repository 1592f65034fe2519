package raftsim

import (
	"strings"
	"testing"
)

// TestImages lets hosts with the old and the next minor version of etcd join a group that has both.
func TestImages(t *testing.T) {
	for _, c := range []struct{ events, want string }{
		{"0s:upgrade:0 30s:lose:0 60s:reconnect:0", "emit join-listed"},
		{"0s:upgrade:0 30s:spare:0 60s:reconnect:0", "emit join-listed"},
		{"0s:upgrade:0 30s:upgrade:1 60s:kill:2 80s:spare:0 120s:reconnect:0", "wait version-skew"},
	} {
		s := parsed(t, "seed=1 size=3 group founded "+c.events)
		for ; s.seed <= seedsPerScript; s.seed++ {
			h := play(t, s, nil, nil)
			if len(h.violations()) > 0 {
				h.report(t)
			}
			if inTime, _, _ := strings.Cut(strings.Join(h.log, "\n"), "all faults end"); !strings.Contains(inTime, c.want) {
				t.Errorf("%s: want %q:\n%s", s, c.want, inTime)
				break
			}
		}
	}
}
