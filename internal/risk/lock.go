package risk

import (
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// oldRestartLock names a lock that was probably forgotten. Its age is by the clock of another host, so a
// lock also counts as old once the lease with which it was taken has expired.
func oldRestartLock(f Facts) []Risk {
	c := f.Status.Cluster
	holder, held := c.Holder()
	if !held || !f.Status.Quorum {
		return nil
	}
	leased := c.Intent != nil && c.Intent.Purpose == joiner.ToStop && c.Intent.Left > 0
	age := f.Now.Sub(c.Hold.Since)
	isOld := !c.Hold.Since.IsZero() && age > joiner.IntentTime
	if leased && !isOld {
		return nil
	}
	text := fmt.Sprintf("the host of %s has the restart lock (a hold), and its etcd has not stopped", named(holder))
	if isOld {
		text += " since " + c.Hold.Since.UTC().Format(time.DateTime) + " UTC"
	}
	text += ", so no other host can restart, upgrade, defragment, leave or take the lock to reboot"
	return []Risk{aboutMember(holder, RestartLockOld, Soon, text, "If that etcd is not about to stop, run on its host: elastic-etcd hold --release")}
}
