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

// etcd 3.5 writes the hash of a password to the log, in a field that 3.4 does not know, and leaves the
// password's own field empty. A member with 3.4 then admits the user with an empty password
// (etcd#11943). The entry that 3.4 writes is understood by both. So while a cluster may have a member
// with 3.4, a password must go through such a member.

func before35(v joiner.Version) bool { return v.Known() && v.Major == 3 && v.Minor < 5 }

// mayRun34 returns the members that run etcd 3.4, or may do so. etcd raises the version of the cluster
// only after it has heard from all members, so that version speaks for those that are down.
func mayRun34(c joiner.Cluster) (old []joiner.Member) {
	has36 := slices.ContainsFunc(c.Members, func(m joiner.Member) bool { return m.Version.Major > 3 || m.Version.Minor > 5 })
	allUpgraded := has36 || (c.Version.Known() && !before35(c.Version))
	for _, m := range c.Members {
		if before35(m.Version) || (!m.Version.Known() && !allUpgraded) {
			old = append(old, m)
		}
	}
	return old
}

// checkPasswordIsSafe returns an error unless all members would understand a password that is set
// through this connection.
func (c *Cluster) checkPasswordIsSafe(ctx context.Context) error {
	old := mayRun34(c.Status.Cluster)
	if len(old) == 0 {
		return nil
	}
	answer, err := pb.NewMaintenanceClient(c.client.ActiveConnection()).Status(ctx, &pb.StatusRequest{})
	if err != nil || strings.HasPrefix(answer.Version, "3.4.") {
		return err
	}
	return exit.NotNow(fmt.Errorf("no password is set, because member %q may still run etcd 3.4, which would store an empty one, and no voter with 3.4 answers: start that member, or finish the upgrade to 3.5, and run the command again", old[0].Name))
}
