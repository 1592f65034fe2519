package membership

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestJoinTogether joins many hosts at once to a cluster with a frozen member, which
// etcd from 3.5 on considers healthy. The quorum must survive: some hosts join, the
// others wait or are refused.
func TestJoinTogether(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("2.3")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 4)
			hosts := s.Lab.Hosts(4, version)
			s.Bootstrap(hosts...)
			hosts[0].Put("key", "value")
			frozen := hosts[3]
			if s.Lab.WaitLeader(hosts...) == frozen {
				frozen = hosts[2]
			}

			frozen.Freeze()
			joinTogether(s, hosts, version)
			healthy := scenario.Without(hosts, frozen)
			s.Lab.WaitLeader(healthy...)
			healthy[0].Put("key", "the quorum is alive")
			s.WantKey(healthy[1], "the quorum is alive")
		})
	}
}

// joinTogether runs elastic-etcd on four hosts at once and starts no etcd. This is the
// worst case for the quorum rule.
func joinTogether(s *scenario.Scenario, hosts []*cluster.Host, version string) {
	s.Helper()
	var runs []*cluster.Running
	for range 4 {
		fresh := s.Lab.Host(version)
		runs = append(runs, s.Start(fresh, "-cluster-size=8", "-join-strategy=add", "-timeout=10s"))
	}

	joined := 0
	for _, run := range runs {
		switch r := run.Wait(); {
		case r.Code == 0:
			joined++
		case r.Code != 75 || strings.Contains(r.Stderr, "panic"):
			s.Fatalf("want exit code 0 or 75, got %s", r)
		}
	}

	if joined > 1 {
		s.Fatalf("%d hosts joined, but the quorum of four voters allows only one", joined)
	}
}

// TestTwins registers two hosts with the same name at the same time. One is refused, and the token stays usable: under
// its own name, that host then bootstraps the cluster together with the others.
func TestTwins(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"2.3", etcds.Newest()} {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			var runs []*cluster.Running
			for _, h := range hosts[:2] {
				runs = append(runs, s.Start(h, "-name=twin"))
			}

			refused := s.FirstToExit(runs)
			accepted := 1 - refused
			s.Want(runs[refused].Wait(), 78, "name-in-use")
			rest := []*cluster.Running{s.Start(hosts[refused]), s.Start(hosts[2])}
			for i, run := range append(rest, runs[accepted]) {
				r := run.Wait()
				s.Want(r, 0, scenario.BootstrapReasons)
				[]*cluster.Host{hosts[refused], hosts[2], hosts[accepted]}[i].StartWith(r.Stdout)
			}

			s.Lab.WaitHealthy(3, hosts...)
		})
	}
}
