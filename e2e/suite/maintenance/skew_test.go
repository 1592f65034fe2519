package maintenance

import (
	"context"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestSkew joins each etcd version to clusters of all other versions. A version that
// would do harm is refused. etcd itself admits a 3.6 to a 3.4 cluster, and the old
// members crash permanently.
func TestSkew(t *testing.T) {
	slots.Parallel(t)
	for _, old := range etcds.Versions() {
		t.Run(etcds.Minor(old)+"/refused", func(t *testing.T) { skewRefused(t, old) })
		for _, joiner := range etcds.Versions() {
			if fits(old, joiner) {
				t.Run(fmt.Sprintf("%s/joined by %s", etcds.Minor(old), etcds.Minor(joiner)), func(t *testing.T) {
					skewJoins(t, old, joiner)
				})
			}
		}
	}
}

// fits reports whether a version can join a cluster, as measured.
func fits(old, joiner string) bool {
	return map[string]bool{
		"2.3 2.3": true,
		"3.4 3.4": true, "3.4 3.5": true,
		"3.5 3.5": true, "3.5 3.6": true,
		"3.6 3.6": true, "3.6 3.7": true,
		"3.7 3.7": true,
	}[etcds.Minor(old)+" "+etcds.Minor(joiner)]
}

// skewRefused lets each unsuitable version try to join a cluster that has a free slot.
func skewRefused(t *testing.T, old string) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(2, old)
	s.Lab.Found(hosts...)
	s.WantSameMembers(hosts[0], func() {
		for _, joiner := range etcds.Versions() {
			if !fits(old, joiner) {
				s.Want(s.Elastic(s.Lab.Host(joiner), scenario.EndpointsFlag(hosts)), 78, "version-skew")
			}
		}
	})
	s.Lab.WaitHealthy(2, hosts...)
	s.WantQuorum(hosts...)
}

// TestSkewListed boots a host whose entry already exists, but whose etcd would crash
// the members. It must still be refused.
func TestSkewListed(t *testing.T) {
	slots.Parallel(t)
	for _, old := range []string{"3.4", "3.5"} {
		t.Run(old, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, old)
			s.Lab.Found(hosts...)
			fresh := s.Lab.Host("3.7")
			hosts[0].Add(fresh.PeerURL())
			s.WantSameMembers(hosts[0], func() {
				for _, strategy := range []string{"prepare", "add", "replace", "prune"} {
					s.Want(s.Elastic(fresh, scenario.EndpointsFlag(hosts), "-join-strategy="+strategy), 78, "version-skew")
				}
			})
			s.WantQuorum(hosts...)
		})
	}
}

// TestSkewResume boots a member whose etcd was upgraded by two minor versions at once. It is refused with and without a
// quorum, because it would crash the others. An upgrade by one minor version is accepted.
func TestSkewResume(t *testing.T) {
	slots.Parallel(t)
	for old, steps := range map[string][2]string{"3.4": {"3.5", "3.6"}, "3.5": {"3.6", "3.7"}} {
		t.Run(old, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, old)
			s.Bootstrap(hosts...)
			s.WaitVersion(hosts[0], old)
			hosts[2].Stop()
			hosts[2].Version = steps[1]
			s.Want(s.Elastic(hosts[2]), 78, "version-skew")
			hosts[1].Stop()
			s.Want(s.Elastic(hosts[2]), 78, "version-skew")
			s.Boot(scenario.ResumeReasons, hosts[1])
			s.Lab.WaitHealthy(3, hosts[:2]...)
			s.WantQuorum(hosts[:2]...)
			hosts[2].Version = steps[0]
			s.Boot("resume-member", hosts[2])
			s.Lab.WaitHealthy(3, hosts...)
			s.WantQuorum(hosts...)
		})
	}
}

// TestDowngrade lets a host join during a downgrade. The host must wait, because its etcd could no longer start once
// the other members run the older version.
func TestDowngrade(t *testing.T) {
	slots.Parallel(t)
	for version, to := range map[string]string{"3.6": "3.5.0", "3.7": "3.6.0"} {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			fresh := s.Lab.Host(version)
			s.Downgrade(hosts[0], clientv3.DowngradeEnable, to)
			s.WantSameMembers(hosts[0], func() {
				s.WantWait(s.Start(fresh, scenario.EndpointsFlag(hosts), "-cluster-size=5"), "version-downgrade")
			})
			s.Downgrade(hosts[0], clientv3.DowngradeCancel, to)
			s.Boot("join-listed", fresh, scenario.EndpointsFlag(hosts), "-cluster-size=5")
			s.Lab.WaitHealthy(4, append(hosts, fresh)...)
		})
	}
}

// TestOlderFormat installs an older etcd before the newer one has converted the data to the older format. The older
// etcd exits with an error, and the warning of elastic-etcd says why.
func TestOlderFormat(t *testing.T) {
	s := scenario.New(t, 1)
	h := s.Lab.Host("3.7")
	s.Bootstrap(h)
	s.Lab.WaitFor("the data to have the format of 3.7", func(ctx context.Context) error {
		r, err := h.Client().Status(ctx, h.ClientURL())
		if err == nil && !strings.HasPrefix(r.StorageVersion, "3.7.") {
			err = fmt.Errorf("it has that of %q", r.StorageVersion)
		}
		return err
	})

	h.Stop()
	h.Version = "3.6"
	r := s.Elastic(h)
	s.Want(r, 0, scenario.ResumeReasons)
	if !strings.Contains(r.Stderr, "its data has the format of etcd 3.7") {
		s.Errorf("no warning: %s", r)
	}

	h.StartWith(r.Stdout)
	if code := h.WaitExit(); code == 0 {
		s.Error("etcd 3.6 exited without an error")
	}

	h.Version = "3.7"
	s.Boot(scenario.ResumeReasons, h)
	s.Lab.WaitHealthy(1, h)
}

// TestUnlistable adds a member with a URL that breaks the format of --initial-cluster.
// etcd accepts such URLs.
func TestUnlistable(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Lab.Found(hosts...)
	id := hosts[0].Add("http://a,b=c:2380")
	s.WantSameMembers(hosts[0], func() {
		s.Want(s.Elastic(s.Lab.Host("3.6"), scenario.EndpointsFlag(hosts), "-cluster-size=7"), 78, "member-unlistable")
	})
	hosts[0].Remove(id)
}

func skewJoins(t *testing.T, old, joiner string) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(2, old)
	s.Lab.Found(hosts...)
	fresh := s.Lab.Host(joiner)
	s.Boot("join-listed", fresh, scenario.EndpointsFlag(hosts))
	hosts = append(hosts, fresh)
	s.Lab.WaitHealthy(3, hosts...)
	s.WantQuorum(hosts...)
	// Restart an old member, because an entry in its log could crash it.
	hosts[0].Kill()
	hosts[0].Resume()
	s.Lab.WaitHealthy(3, hosts...)
}
