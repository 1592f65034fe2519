package etcdbin

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// FailedUpgrade describes an upgrade of this host in which the new etcd does not start.
type FailedUpgrade struct {
	From          joiner.Version
	HasOpenedData bool            // see Host.Opened
	Self          joiner.ID       // this host's member
	Cluster       *joiner.Cluster // the state that a quorum has just confirmed; nil if there is no quorum
}

// CheckRollback returns nil if the host can safely roll back to its old etcd, and otherwise the reason why it cannot.
//
// If the new etcd has not opened the data, the data is still as the old etcd left it. Otherwise the cluster must
// still have the old version, and must be certain to keep it. etcd raises the cluster version as soon as all
// members run the new minor version, and an older etcd crashes on the log entry that records this change.
func CheckRollback(f FailedUpgrade) error {
	keepsOldVersion := func(m joiner.Member) bool {
		return m.ID != f.Self && !m.Learner && m.Health.Reached != "" && m.Version == f.From
	}
	const opened = "the new etcd has opened the data"
	switch {
	case !f.HasOpenedData:
		return nil
	case f.Cluster == nil:
		return fmt.Errorf("%s, and no quorum confirms that the cluster still has version %s", opened, f.From)
	case f.Cluster.Version != f.From:
		return fmt.Errorf("%s, and the cluster has version %s, not %s", opened, f.Cluster.Version, f.From)
	case !slices.ContainsFunc(f.Cluster.Members, keepsOldVersion):
		return fmt.Errorf("%s, and no other voter runs etcd %s, so the cluster version may be raised at any time", opened, f.From)
	}
	return nil
}
