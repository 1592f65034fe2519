package etcdbin

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// Failed is an upgrade of this host whose new etcd does not start.
type Failed struct {
	From    joiner.Version
	Opened  bool            // see Host.Opened
	Self    joiner.ID       // this host's member
	Cluster *joiner.Cluster // as a quorum has confirmed it just now, nil without one
}

// WayBack returns nil if the host may start its old etcd again, and otherwise why not.
//
// Data that the new etcd has not opened is as the old one left it. Otherwise the cluster must still
// have the old version, and must keep it: etcd raises it as soon as all members run the new minor,
// and an older etcd ends on that entry of the log.
func WayBack(f Failed) error {
	holdsVersion := func(m joiner.Member) bool {
		return m.ID != f.Self && !m.Learner && m.Health.Reached != "" && m.Version == f.From
	}
	const opened = "the new etcd has opened the data"
	switch {
	case !f.Opened:
		return nil
	case f.Cluster == nil:
		return fmt.Errorf("%s, and no quorum confirms that the cluster still has version %s", opened, f.From)
	case f.Cluster.Version != f.From:
		return fmt.Errorf("%s, and the cluster has version %s, not %s", opened, f.Cluster.Version, f.From)
	case !slices.ContainsFunc(f.Cluster.Members, holdsVersion):
		return fmt.Errorf("%s, and no other voter runs etcd %s, so the cluster may leave that version at any time", opened, f.From)
	}
	return nil
}
