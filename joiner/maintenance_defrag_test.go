package joiner

import (
	"strings"
	"testing"
	"time"
)

// TestDefragReleasesOnlyItsOwnLock: a run that ends releases its own lock, but not the lock of another run on the same
// host.
func TestDefragReleasesOnlyItsOwnLock(t *testing.T) {
	for run, released := range map[string]bool{"ours": true, "other": false} {
		c := cluster("healthy healthy healthy")
		own := c.Members[0]
		c.Lock = &Lock{Name: own.Name, PeerURLs: own.PeerURLs, Purpose: ToDefragment, Run: run, Left: Duration(time.Minute)}
		plan := ownData(c).cleanupStep(Policy{Defrag: &Defrag{Run: "ours"}}.withIdentityOf(own))
		if (plan != nil && plan.Step == StepRelease) != released {
			t.Errorf("the lock of the run %q: %+v", run, plan)
		}
	}
}

func TestDecideTurn(t *testing.T) {
	const hour, second = Duration(time.Hour), Duration(time.Second)
	for name, tt := range map[string]struct {
		health Health
		change func(*Cluster)
		want   DefragLock
	}{
		"silent for long, and follows":  {health: Health{Unreachable: hour, Following: true}, want: DefragLockIsKept},
		"lags, and its log moves":       {health: Health{Unreachable: hour}, want: DefragLockIsKept},
		"receives a snapshot":           {health: Health{Unreachable: hour, Stalled: hour, Receiving: true}, want: DefragLockIsKept},
		"its log has just stopped":      {health: Health{Unreachable: hour, Stalled: second}, want: DefragLockStalls},
		"answers, on a disk that hangs": {health: Health{Reached: "http://10.0.0.3:2380", Stalled: second}, want: DefragLockStalls},
		"for the time of a hold":        {health: Health{Unreachable: hour, Stalled: Duration(LockTime)}, want: DefragLockIsLost},
		"the leader does not say":       {Health{Stalled: hour}, func(c *Cluster) { c.ProgressUnknown = "refused" }, DefragLockIsKept},
		"another cluster answers":       {Health{Stalled: hour}, func(c *Cluster) { c.ID++ }, DefragLockIsKept},
		"it was removed":                {Health{}, func(c *Cluster) { c.Members = c.Members[:2] }, DefragLockIsLost},
	} {
		c := cluster("healthy healthy healthy")
		id, member := c.ID, c.Members[2].ID
		c.Members[2].Health = tt.health
		if tt.change != nil {
			tt.change(&c)
		}
		if got := DecideDefragLock(Observation{Clusters: []Cluster{c}}, id, member); got != tt.want {
			t.Errorf("%s: the defragmentation lock %s, want that it %s", name, got, tt.want)
		}
	}
}

func TestHours(t *testing.T) {
	for _, c := range []struct{ window, in, out string }{
		{"", "0s 12h 23h59m", ""},
		{"0-24", "0s 12h 23h59m", ""},
		{"2-5", "2h 4h59m59s 26h", "1h59m59s 5h 14h"},
		{"22:30-04:00", "22h30m 23h59m 0s 3h59m 24h1m", "22h29m 4h 12h"},
		{"22-0", "22h 23h59m", "0s 21h"},
	} {
		h, err := ParseHours(c.window)
		if again, _ := ParseHours(h.String()); err != nil || again != h {
			t.Fatalf("%q is read as %q, and that as %q: %v", c.window, h, again, err)
		}
		for want, times := range map[bool]string{true: c.in, false: c.out} {
			for text := range strings.FieldsSeq(times) {
				if at, _ := time.ParseDuration(text); h.has(Duration(at)) != want {
					t.Errorf("%q has %s: want %v", c.window, text, want)
				}
			}
		}
	}

	for _, bad := range []string{"2", "2-", "-5", "2-25", "24-2", "2-5-7", "2:60-5", "3-3", "night"} {
		if h, err := ParseHours(bad); err == nil {
			t.Errorf("%q is read as %q", bad, h)
		}
	}
}
