package rollout

import (
	"fmt"

	"github.com/sttts/elastic-etcd/joiner"
)

// CheckLock returns a Stop if some host has the restart lock and the task needs it, and otherwise nil. Even the host
// that has the lock gets no permit, because its restart would release a lock that its operator still relies on. A
// cluster of one or two voters restarts without the lock.
func CheckLock(s joiner.Status, t Task) *Stop {
	holder, held := s.Cluster.Holder()
	if !held || !t.Restarts() || s.Voters < 3 {
		return nil
	}
	text := Name(holder) + " has the restart lock, and no member restarts until the lock is released"
	hint := "if the etcd of that host is not about to stop, run there: elastic-etcd hold --release"
	if pid := s.Cluster.Hold.PID; pid != 0 {
		hint = fmt.Sprintf("wait for the restart on that host (process %d). If that process was killed, "+
			"the next run of maintain releases the lock. To release it now, run there: elastic-etcd hold --release", pid)
	}
	return notNow(text, hint)
}
