package joiner

import "cmp"

// AlarmNoSpace is raised by a member whose database has reached its quota.
const AlarmNoSpace = "NOSPACE"

// QuotaPercent returns how much of its quota the database takes, rounded down. etcd counts the
// size of the file, not the part in use.
func (d Details) QuotaPercent() (percent int, known bool) {
	return int(100 * float64(d.DBSize) / float64(max(d.DBQuota, 1))), min(d.DBSize, d.DBQuota) > 0
}

// CopySize returns the additional disk space that a defragmentation needs for its copy of the database, in bytes.
func (d Details) CopySize() int64 {
	data := cmp.Or(d.DBInUse, d.DBSize)
	return data + data/5
}

// SurvivesFailedDefrag reports whether the etcd of a member is known to keep running if its disk has no room for
// that copy. Older releases panic at their next write (etcd#18810).
func (m Member) SurvivesFailedDefrag() bool {
	r := m.release()
	return r.Known() && r.atLeast(Version{3, 4}) && !fullDiskPanics().affects(r)
}
