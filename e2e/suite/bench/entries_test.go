package bench

import (
	"fmt"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestJoinEntries counts the entries that a join writes to the cluster's raft log. With etcd 3.5 and later, the count
// does not depend on the number of members. etcd 3.4 lists the members without consulting a quorum, so each member has
// to write an entry each time that elastic-etcd observes the cluster.
func TestJoinEntries(t *testing.T) {
	slots.Parallel(t)
	for _, c := range []struct {
		version string
		members int
		want    uint64
	}{{"3.4", 3, 12}, {"3.5", 3, 7}, {"3.6", 3, 7}, {"3.6", 7, 7}, {"3.7", 3, 7}} {
		t.Run(fmt.Sprintf("%d members of %s", c.members, c.version), func(t *testing.T) {
			members := c.members
			s := scenario.New(t, members)
			hosts := s.Lab.Hosts(members, c.version)
			s.Bootstrap(hosts...)
			fresh := s.Lab.Host(c.version)
			leader := s.Lab.WaitLeader(hosts...)
			leader.Remove(leader.Add(s.Lab.Host(c.version).PeerURL())) // etcd admits no member while its connections are new
			s.Lab.WaitSame(hosts...)
			index := func() uint64 {
				status, err := leader.Client().Status(t.Context(), leader.ClientURL()) // a follower may lag
				if err != nil {
					t.Fatal(err)
				}
				return status.RaftIndex
			}

			before := index()
			s.Want(s.Elastic(fresh, fmt.Sprint("-cluster-size=", members+1)), 0, "join-listed")
			// The entries are for two observations, the user's role, a lease, the membership lock, the new member, and
			// the removal of the join record.
			if wrote := index() - before; wrote != c.want {
				t.Errorf("a join wrote %d entries, want %d", wrote, c.want)
			}

			if c.version == scenario.BenchmarkVersion {
				t.Logf("| join a cluster of %d | %d entries in its log | | `TestJoinEntries` |", c.members, c.want)
			}
		})
	}
}
