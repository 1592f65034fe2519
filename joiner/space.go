package joiner

// AlarmNoSpace is raised by a member whose database has reached its quota.
const AlarmNoSpace = "NOSPACE"

// QuotaPercent returns how much of its quota the database takes, rounded down. etcd counts the
// size of the file, not the part in use.
func (d Details) QuotaPercent() (percent int, known bool) {
	return int(100 * float64(d.DBSize) / float64(max(d.DBQuota, 1))), min(d.DBSize, d.DBQuota) > 0
}
