package chaos

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestBrokenDisk breaks the disk of a running member. The host gets no configuration
// with which etcd would start on it. Another host replaces it.
func TestBrokenDisk(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), allVersions...) {
		t.Run(version, func(t *testing.T) {
			s, n := scenario.NewWithNetwork(t, 3)
			scenario.NeedDisks(t)
			hosts := s.Lab.Hosts(3, version)
			victim := hosts[2]
			n.Disk(victim)
			s.Lab.Found(hosts...)
			load := s.StartLoad(hosts)
			n.BreakDisk(victim)
			victim.WaitExit()
			s.WantSameMembers(hosts[0], func() {
				s.Want(s.Elastic(victim, scenario.EndpointsFlag(hosts), "-timeout=5s"), 78, "step-failed or data-damaged")
			})

			fresh := s.Lab.Host(version)
			s.Boot("join-listed", fresh, scenario.EndpointsFlag(hosts))
			members := append(slices.Clone(hosts[:2]), fresh)
			s.Lab.WaitHealthy(3, members...)
			load.Verify(members...)
			n.EndDisk(victim)
		})
	}
}

// TestReadOnlyDisk joins with a host that cannot write its data dir. It must not be
// added, because its etcd would not start.
func TestReadOnlyDisk(t *testing.T) {
	s, n := scenario.NewWithNetwork(t, 3)
	scenario.NeedDisks(t)
	hosts := s.Lab.Hosts(2, "3.6")
	s.Lab.Found(hosts...)
	fresh := s.Lab.Host("3.6")
	n.Disk(fresh)
	n.RemountDisk(fresh, "ro")
	r := s.Elastic(fresh, scenario.EndpointsFlag(hosts), "-timeout=5s")
	added := len(hosts[0].Members()) == 3
	s.WantQuorum(hosts...)
	n.RemountDisk(fresh, "rw")
	s.Boot("join-listed", fresh, scenario.EndpointsFlag(hosts))
	s.Lab.WaitHealthy(3, append(hosts, fresh)...)
	fresh.Kill()
	n.EndDisk(fresh)
	if added {
		t.Fatalf("a host that cannot write its data dir was added as a voter: %s", r)
	}

	if r.Code != 78 {
		t.Fatalf("want exit code 78, got %s", r)
	}
}

// TestFullDisk rejoins with a removed member whose disk has no space for a new member, first beside its data, and then without.
func TestFullDisk(t *testing.T) {
	s, n := scenario.NewWithNetwork(t, 3)
	scenario.NeedDisks(t)
	hosts := s.Lab.Hosts(3, "3.6")
	victim := hosts[2]
	n.Disk(victim)
	s.Lab.Found(hosts...)
	list := hosts[0].Membership()
	m, _ := list.Of(victim)
	hosts[0].Remove(m.ID)
	victim.WaitExit()
	n.FillDisk(victim, 100) // more than the old data takes, and less than a running etcd needs
	s.WantSameMembers(hosts[0], func() {
		wantRefusal := func(r cluster.Result) {
			s.Want(r, 78, "data-unarchivable")
			if !strings.Contains(r.Stderr, "a new member needs") {
				s.Errorf("the log does not name the cause: %s", r)
			}
		}
		wantRefusal(s.Elastic(victim, scenario.EndpointsFlag(hosts)))
		repair := slices.Concat([]string{"repair", "--yes"}, victim.IdentityFlags(), s.Flags(victim, scenario.EndpointsFlag(hosts)))
		wantRefusal(victim.ElasticBare(repair...).Wait())

		n.FreeDisk(victim)
		n.OnHost(victim, `rm -r "$1"/member`, victim.DataDir)
		n.FillDisk(victim, 100)
		s.Want(s.Elastic(victim, scenario.EndpointsFlag(hosts), "-cluster-size=3", "-timeout=5s"), 75, "data-no-space")
	})

	n.FreeDisk(victim)
	s.Boot("join-listed", victim, scenario.EndpointsFlag(hosts), "-cluster-size=3")
	s.Lab.WaitHealthy(3, hosts...)
	victim.Kill()
	n.EndDisk(victim)
}
