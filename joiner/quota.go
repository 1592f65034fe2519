package joiner

import (
	"fmt"
	"slices"
)

// Quota is the --quota-backend-bytes of the etcd that is about to start. A member whose database is
// above its own quota raises the NOSPACE alarm, which stops the writes of all members.
type Quota struct {
	// Bytes is zero if there is no quota, or if it is unknown.
	Bytes int64 `json:"bytes,omitempty"`
	// Assumed reports that the quota is only assumed, because the program that starts etcd may set a different quota.
	Assumed bool `json:"assumed,omitempty"`
}

// ReachedBy reports whether a database of this size leaves no room for a write.
func (q Quota) ReachedBy(size int64) bool { return q.Bytes > 0 && size >= q.Bytes }

func (q Quota) String() string {
	text := fmt.Sprintf("this host's etcd has a quota of %d bytes", q.Bytes)
	if q.Assumed {
		text += " (unless its command line sets another)"
	}
	return text
}

// Warning returns a warning if etcd is about to start on a database that has reached the quota, and "" otherwise.
func (q Quota) Warning(database string, size int64) string {
	if !q.ReachedBy(size) {
		return ""
	}
	return fmt.Sprintf("%s has %d bytes, and %s: the cluster will accept no writes; raise etcd's quota-backend-bytes on all hosts, or free space with elastic-etcd maintain --nospace", database, size, q)
}

// snapshotSender returns the member whose database a new member would receive: the leader, which sends its whole file.
// If the size of the leader's database is unknown, it returns the voter with the smallest one.
func (c Cluster) snapshotSender() (m Member) {
	for _, other := range c.Members {
		switch size := other.Details.DBSize; {
		case size == 0 || other.Learner:
		case other.ID == c.Leader:
			return other
		case m.Details.DBSize == 0 || size < m.Details.DBSize:
			m = other
		}
	}
	return m
}

// checkQuota refuses a host whose quota would stop the writes of the cluster. If the cluster has already reached
// its own quota, this host makes nothing worse, and is allowed to replace a member.
func (j joining) checkQuota() *Plan {
	own, m := j.o.Preflight.Quota, j.c.snapshotSender()
	theirs := m.Details.DBQuota
	reachedTheirs := theirs > 0 && theirs <= own.Bytes
	alarmSaysSo := theirs == 0 && j.c.spaceWarning() != ""
	fullAlready := reachedTheirs || alarmSaysSo
	if own.Assumed || !own.ReachedBy(m.Details.DBSize) || fullAlready {
		return nil
	}
	hint := "set etcd's quota-backend-bytes on this host to the same value as on the members"
	if theirs != 0 {
		hint += fmt.Sprintf(", for example with ETCD_QUOTA_BACKEND_BYTES=%d", theirs)
	}
	return refuse(DataNoSpace, fmt.Sprintf("the database of member %s has %d bytes, and %s: as a member, it would stop the writes of cluster %s", describe(m), m.Details.DBSize, own, j.c.ID), hint)
}

// quotaWarning warns if this host would be the first to stop the writes of the cluster.
func (o Observation) quotaWarning(Policy) (text string, warn bool) {
	own := o.Preflight.Quota
	c, _ := o.clusterToJoin()
	if c == nil || own.Bytes == 0 {
		return "", false
	}
	others := slices.DeleteFunc(slices.Clone(c.Members), func(m Member) bool { return m.ID == o.Disk.MemberID || m.Details.DBQuota == 0 })
	if len(others) == 0 {
		text = own.Warning("the database of cluster "+c.ID.String(), c.snapshotSender().Details.DBSize)
		return text, text != "" && o.Disk.State == DiskFresh
	}
	if slices.ContainsFunc(others, func(m Member) bool { return m.Details.DBQuota > 0 && m.Details.DBQuota <= own.Bytes }) {
		return "", false
	}
	return fmt.Sprintf("%s, less than the other members, and cluster %s accepts no writes above the smallest quota: set etcd's quota-backend-bytes to %d, as on member %s",
		own, c.ID, others[0].Details.DBQuota, describe(others[0])), true
}
