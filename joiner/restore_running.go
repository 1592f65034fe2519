package joiner

import "time"

// A start refuses data that a restore has left behind, but only if it reaches the restored cluster. If the old hosts boot
// while their link to it is down, they form their old cluster again. So a running member makes up for that check.

// Uptime says since when the members of this host's cluster have been running.
type Uptime struct {
	// Started has the start of each etcd that reports it, by the clock of its host.
	Started map[ID]time.Time
	// IsUnconfirmed reports that no quorum answered when this host's etcd was last started.
	IsUnconfirmed bool
}

// RestoreBeside returns the marker of a restore that has left this host's running member behind. Only TLS shows that it
// comes from a host of this cluster, and a forged one must not stop a member.
func (o Observation) RestoreBeside(p Policy) (Recovery, bool) {
	return find(o.Recoveries, func(r Recovery) bool {
		isRestore := r.Restored != 0 && r.Unread == "" && !p.isUnrelated(r.Restored)
		return o.Disk.Running && isRestore && r.From.Verified && !r.Time.IsZero()
	})
}

// MustStopBeside reports whether this host's etcd would not have started if it had seen the marker. A cluster that has
// served all along has clients that rely on it, so then only an operator can choose between the two.
func (o Observation) MustStopBeside(mark Recovery, up Uptime) bool {
	hasRunSince := func(m Member) bool {
		started, isKnown := up.Started[m.ID]
		return isKnown && !started.After(mark.Time)
	}
	hasStartedBlind := up.IsUnconfirmed && up.Started[o.Disk.MemberID].After(mark.Time)
	return hasStartedBlind && !QuorumOf(o.Disk.Members, hasRunSince)
}
