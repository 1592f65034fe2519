package bootstrap

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestForeignCluster has a registration whose address now belongs to a member of
// another cluster. While the token's own cluster is down, a host must neither join that
// other cluster nor remove its members, unless the administrator names it.
func TestForeignCluster(t *testing.T) {
	s := scenario.New(t, 1)
	own, fresh := s.Lab.Host("3.6"), s.Lab.Host("3.6")
	s.Bootstrap(own)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Lab.Found(hosts...)
	late := joiner.Registration("late", []string{hosts[0].PeerURL()}, s.Token)
	if err := scenario.NewDiscoveryClient(t, s.Token).Register(t.Context(), late); err != nil {
		t.Fatal(err)
	}

	own.Kill()
	hosts[2].Kill()
	s.Lab.WaitLeader(hosts[:2]...)
	s.WantSameMembers(hosts[0], func() {
		s.WantWait(s.Start(fresh, "-cluster-size=3"), "cluster-foreign")
	})

	s.Boot("join-listed", fresh, scenario.EndpointsFlag(hosts[:2]), "-cluster-size=3")
	s.Lab.WaitHealthy(3, hosts[0], hosts[1], fresh)
}

// TestTwoEtcdsOnAHost bootstraps a second cluster on non-default ports. The default ports of the same hosts belong to a
// cluster with a dead member. A host must not mistake that cluster for its own just because it answers on the default
// client port.
func TestTwoEtcdsOnAHost(t *testing.T) {
	s := scenario.New(t, 1)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Lab.Found(hosts...)
	hosts[2].Kill()
	s.Lab.WaitLeader(hosts[:2]...)
	var list []string
	for _, h := range hosts {
		list = append(list, fmt.Sprintf("%s=http://%s:12380", h.Name, h.Addr))
	}

	second := []string{"-discovery=", "-data-dir=" + t.TempDir(), "-initial-advertise-peer-urls=http://" + hosts[0].Addr + ":12380", "-cluster-size=3"}
	s.WantSameMembers(hosts[0], func() {
		byList := append(second, "-initial-cluster="+strings.Join(list, ","))
		s.WantWait(s.Start(hosts[0], append(byList, "-initial-cluster-state=existing")...), "unreachable")

		var runs []*cluster.Running
		for _, h := range hosts {
			own := []string{"-data-dir=" + t.TempDir(), "-initial-advertise-peer-urls=http://" + h.Addr + ":12380"}
			runs = append(runs, s.Start(h, slices.Concat(byList, own, []string{"-initial-cluster-state=new"})...))
		}
		for _, run := range runs {
			s.Want(run.Wait(), 0, "found")
		}
	})
}

// TestReusedAddress starts another cluster at the address of a dead member. Without a
// quorum, a host must not join that cluster or consider its own data wrong. With a
// quorum, the dead member is replaced.
func TestReusedAddress(t *testing.T) {
	s := scenario.New(t, 1)
	hosts, fresh := s.Lab.Hosts(3, "3.6"), s.Lab.Host("3.6")
	s.Lab.Found(hosts...)
	stranger := hosts[2]
	stranger.Kill()
	stranger.Wipe()
	stranger.Start(append(stranger.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(stranger), "--initial-cluster-token=another")...)
	s.Lab.WaitHealthy(1, stranger)
	bare := func(more ...string) []string { return append([]string{"-discovery="}, more...) }
	s.WantSameMembers(stranger, func() {
		hosts[1].Freeze()
		s.WantWait(s.Start(fresh, bare(scenario.EndpointsFlag(hosts[:2]))...), "no-quorum")
		s.WantWait(s.Start(fresh, bare(scenario.EndpointsFlag(hosts))...), "no-quorum")
		hosts[1].Kill()
		hosts[0].Kill()
		for _, h := range hosts[:2] {
			s.Boot("resume-unconfirmed", h, bare(scenario.EndpointsFlag(hosts))...)
		}
		s.Lab.WaitLeader(hosts[:2]...)
		s.Boot("join-listed", fresh, bare(scenario.EndpointsFlag(hosts[:2]))...)
		s.Lab.WaitHealthy(3, hosts[0], hosts[1], fresh)
	})
}
