package etcdauth

import (
	"context"
	"fmt"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// etcd 3.5 writes the hash of a password to the raft log in a field that 3.4 does not know, and leaves the old
// password field empty. A 3.4 member then accepts that user with an empty password (etcd#11943). Both versions
// understand the entry that 3.4 writes. So as long as a cluster may have a 3.4 member, passwords must be set through
// a member that runs 3.4.

func isBefore35(v joiner.Version) bool { return v.Known() && v.Major == 3 && v.Minor < 5 }

// membersThatMayRun34 returns the members that run etcd 3.4, or might. etcd raises the cluster version only after all members
// have reported a newer version, so the cluster version also covers members that are down.
func membersThatMayRun34(c joiner.Cluster) (old []joiner.Member) {
	has36 := slices.ContainsFunc(c.Members, func(m joiner.Member) bool { return m.Version.Major > 3 || m.Version.Minor > 5 })
	clusterIsPast34 := c.Version.Known() && !isBefore35(c.Version)
	allUpgraded := has36 || clusterIsPast34
	for _, m := range c.Members {
		mightBeOld := !m.Version.Known() && !allUpgraded
		if isBefore35(m.Version) || mightBeOld {
			old = append(old, m)
		}
	}
	return old
}

// checkPasswordIsSafe returns an error unless all members would understand a password that is set
// through this connection.
func (c *Cluster) checkPasswordIsSafe(ctx context.Context) error {
	old := membersThatMayRun34(c.Status.Cluster)
	if len(old) == 0 {
		return nil
	}
	answer, err := pb.NewMaintenanceClient(c.client.ActiveConnection()).Status(ctx, &pb.StatusRequest{})
	if err != nil || strings.HasPrefix(answer.Version, "3.4.") {
		return err
	}
	return exit.NotNow(fmt.Errorf("no password is set, because member %q may still run etcd 3.4, which would store an empty one, "+
		"and no voter with 3.4 answers: start that member, or finish the upgrade to 3.5, and run the command again", old[0].Name))
}
