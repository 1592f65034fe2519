package joiner

import (
	"slices"
	"testing"
	"time"
)

func TestAlarmIsClearedWhileNoHostMayStop(t *testing.T) {
	s := Status{Self: 1, Cluster: Cluster{Members: []Member{{ID: 1}, {ID: 2}, {ID: 3}}}}
	mayStop := func(id ID, clock time.Time) bool { return (clock.Unix()+45-15*int64(id-1))%45 < 7 }

	for skew := -maxClockSkew; skew <= maxClockSkew; skew += time.Second {
		ahead := map[ID]time.Duration{2: skew, 3: -skew}
		for _, measured := range []map[ID]time.Duration{ahead, nil} {
			pauses := 0
			for second := range int64(45) {
				now := time.Unix(450+second, 0)
				for at := now; at.Before(now.Add(s.PauseToClearAlarm(now, measured))); at = at.Add(time.Second) {
					pauses++
					if slices.ContainsFunc([]ID{1, 2, 3}, func(id ID) bool { return mayStop(id, at.Add(ahead[id])) }) {
						t.Errorf("with a skew of %s, a host may stop in the pause from second %d", skew, second)
					}
				}
			}
			if pauses == 0 {
				t.Errorf("with a skew of %s, there is no pause", skew)
			}
		}
	}
}
