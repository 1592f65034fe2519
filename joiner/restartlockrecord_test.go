package joiner

import "testing"

// TestOwnerOfRestartLock: the lock names a process only while nobody else relies on it, and a restart
// releases no lock but its own.
func TestOwnerOfRestartLock(t *testing.T) {
	const hold = 0 // the command, which records no process
	as := func(pid int) Policy {
		p := host(1)
		if pid != hold {
			p.Restart = &Restart{PID: pid}
		}
		return p
	}
	for name, c := range map[string]struct {
		takers []int
		owner  int
	}{
		"a restart":                  {[]int{100}, 100},
		"a restart after a dead one": {[]int{100, 200}, 200},
		"hold after a dead restart":  {[]int{100, hold}, hold},
		"a restart after hold":       {[]int{hold, 100}, hold},
	} {
		cl := cluster("healthy healthy healthy")
		self := cl.Members[0]
		for _, pid := range c.takers {
			if plan := cl.takeRestartLock(as(pid), self); plan != nil {
				cl = cl.predictAfter(as(pid), *plan)
			}
			if again := cl.takeRestartLock(as(pid), self); again != nil {
				t.Errorf("%s: process %d does not have the lock: %s", name, pid, again.Text)
			}
		}
		if cl.Hold.PID != c.owner {
			t.Errorf("%s: the lock names process %d, want %d", name, cl.Hold.PID, c.owner)
		}
		for _, pid := range []int{hold, 100, 200} {
			if releases := cl.releaseRestartLock(as(pid), self.ID) != nil; releases != (pid == hold || pid == c.owner) {
				t.Errorf("%s: process %d releases the lock: %v", name, pid, releases)
			}
		}
	}
}
