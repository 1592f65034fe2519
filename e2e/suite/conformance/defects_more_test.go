//go:build defects

package conformance

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.etcd.io/bbolt"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestMoreDefects checks rows of the table of defects against affected and fixed
// releases. "make test-all" does not build all of them.
func TestMoreDefects(t *testing.T) {
	slots.Parallel(t)
	for _, row := range []struct {
		name       string
		shows      func(*scenario.Scenario, string) bool
		have, lack []string
	}{
		{"promotion-replayed", diesOfReplay, []string{"3.6.3"}, []string{"3.6.18"}},
		{"update-forgets-learner", forgetsLearners, []string{"3.6.3"}, []string{"3.6.18"}},
		{"adds-refused", refusesAdds, []string{"3.6.3"}, []string{"3.6.18"}},
		{"removed-members-return", bringsMembersBack, []string{scenario.DebianEtcd}, []string{scenario.FixedEtcd}},
		{"forced-learners", forcesLearners, []string{"3.4.34", scenario.DebianEtcd, "3.6.3"}, []string{scenario.FixedEtcd, "3.6.18", "3.7.5"}},
		{"removal-panics", panicsWhenRemoved, []string{"3.4.34", "3.5.37", "3.6.18", "3.7.5"}, nil},
		{"stop-fails-requests", failsRequestsAtStop, []string{"3.4.34", scenario.DebianEtcd}, []string{scenario.FixedEtcd, "3.6.18", "3.7.5"}},
	} {
		for _, version := range slices.Concat(row.have, row.lack) {
			checkDefect(t, row.name, version, row.shows, slices.Contains(row.have, version))
		}
	}
}

// diesOfReplay promotes three learners, one of which is removed meanwhile, and restarts
// all etcds.
func diesOfReplay(s *scenario.Scenario, version string) bool {
	hosts := grownByLearners(s, version)
	m, _ := hosts[0].Membership().Of(hosts[1])
	hosts[0].Remove(m.ID)
	hosts[1].WaitExit()
	hosts = []*cluster.Host{hosts[0], hosts[2]}
	hosts = append(hosts, learner(s, hosts, version))
	promoted(s, hosts[0], hosts[2])
	s.Lab.WaitHealthy(3, hosts...)
	return diesOfLearners(s, hosts)
}

// bringsMembersBack creates a member whose database lists a removed member, restarts
// it, and upgrades it to 3.6. etcdctl 3.4 leaves such a database when it restores a
// snapshot.
func bringsMembersBack(s *scenario.Scenario, version string) bool {
	host := s.Lab.Host(version)
	s.Lab.Found(host)
	host.Stop()
	listRemoved(s, host, 0x1234, s.Lab.Host(version).PeerURL())
	host.Resume()
	s.Lab.WaitHealthy(1, host)
	host.Stop()
	host.Version = "3.6.18"
	host.Resume()
	return listed(s, host) > 1
}

// listRemoved adds a member to the database of a stopped etcd.
func listRemoved(s *scenario.Scenario, h *cluster.Host, id uint64, peerURL string) {
	s.Helper()
	db, err := bbolt.Open(filepath.Join(h.DataDir, "member", "snap", "db"), 0o600, nil)
	if err != nil {
		s.Fatal(err)
	}
	defer db.Close()

	err = db.Update(func(tx *bbolt.Tx) error {
		member := fmt.Sprintf(`{"id":%d,"peerURLs":[%q],"name":"removed"}`, id, peerURL)
		return tx.Bucket([]byte("members")).Put(fmt.Appendf(nil, "%x", id), []byte(member))
	})
	if err != nil {
		s.Fatal(err)
	}
}

// listed returns the number of members that the host's etcd lists, with or without a
// leader.
func listed(s *scenario.Scenario, h *cluster.Host) int {
	s.Helper()
	var list *clientv3.MemberListResponse
	s.Lab.WaitFor("etcd to list its members", func(ctx context.Context) (err error) {
		list, err = h.Client().MemberList(ctx, clientv3.WithSerializable())
		return err
	})
	return len(list.Members)
}

// forcesLearners restarts a member with --force-new-cluster, with a learner in its
// snapshot.
func forcesLearners(s *scenario.Scenario, version string) bool {
	host := s.Lab.Host(version)
	s.Lab.Found(host)
	host.Stop()
	host.Start(append(host.IdentityFlags(), "--snapshot-count=2")...)
	s.Lab.WaitHealthy(1, host)
	s.Lab.WaitFor("etcd to add a learner", func(ctx context.Context) error {
		_, err := host.TryAddLearner(ctx, s.Lab.Host(version).PeerURL())
		return err
	})

	for range 8 {
		host.Put("key", "value")
	}

	host.Stop()
	host.Start(append(host.IdentityFlags(), "--force-new-cluster")...)
	return listed(s, host) > 1
}

// panicsWhenRemoved removes up to twelve members during status requests, until one
// panics.
func panicsWhenRemoved(s *scenario.Scenario, version string) bool {
	hosts := s.Lab.Hosts(3, version)
	s.Lab.Found(hosts...)
	for range 12 {
		leader := s.Lab.WaitLeader(hosts...)
		at := slices.IndexFunc(hosts, func(h *cluster.Host) bool { return h != leader })
		if panicsOnce(s, leader, hosts[at]) {
			return true
		}
		hosts = append(slices.Delete(hosts, at, at+1), s.Lab.Host(version))
		added(s, hosts[0], hosts...)
	}
	return false
}

// panicsOnce removes a member during many requests, and reports whether it panicked.
func panicsOnce(s *scenario.Scenario, leader, removed *cluster.Host) bool {
	s.Helper()
	ctx, cancel := context.WithCancel(s.Context())
	var askers sync.WaitGroup
	defer askers.Wait()
	defer cancel()
	client := removed.Client()
	for range 8 {
		askers.Go(func() { askUntilCanceled(ctx, client, removed.ClientURL()) })
	}

	m, _ := leader.Membership().Of(removed)
	leader.Remove(m.ID)
	removed.WaitExit()
	return strings.Contains(removed.Log(), "panic: ")
}

func askUntilCanceled(ctx context.Context, client *clientv3.Client, url string) {
	for ctx.Err() == nil {
		client.Status(ctx, url)
	}
}

// added adds the last host with etcd's own API, and starts it.
func added(s *scenario.Scenario, by *cluster.Host, hosts ...*cluster.Host) {
	s.Helper()
	fresh := hosts[len(hosts)-1]
	s.Lab.WaitFor("etcd to add a member", func(ctx context.Context) error {
		_, err := by.TryAdd(ctx, fresh.PeerURL())
		return err
	})
	fresh.Start(append(fresh.IdentityFlags(), "--initial-cluster-state=existing", "--initial-cluster="+cluster.InitialCluster(hosts...))...)
	s.Lab.WaitHealthy(len(hosts), hosts...)
}
