package host

import "github.com/sttts/elastic-etcd/joiner"

// CanUseKeys reports whether this host can keep the keys of elastic-etcd in a cluster, judging by the membership lock.
// If it cannot, for example because its etcd user lacks the permission, c.NoLock says why.
func CanUseKeys(c joiner.Cluster) bool { return c.NoLock == "" }

// IsWritable reports whether the cluster would accept a write to one of those keys now.
func IsWritable(s joiner.Status) bool {
	return s.Quorum && CanUseKeys(s.Cluster) && len(s.Alarms()) == 0
}
