package e2e

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// TestJoinTogether joins many hosts at once to a cluster with a frozen member, which
// etcd from 3.5 on considers healthy. The quorum must survive: some hosts join, the
// others wait or are refused.
func TestJoinTogether(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("2.3")...) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 4)
			hosts := s.lab.Hosts(4, version)
			s.found(hosts...)
			hosts[0].Put("key", "value")
			frozen := hosts[3]
			if s.lab.WaitLeader(hosts...) == frozen {
				frozen = hosts[2]
			}
			frozen.Freeze()
			s.joinTogether(hosts, version)
			healthy := without(hosts, frozen)
			s.lab.WaitLeader(healthy...)
			healthy[0].Put("key", "the quorum is alive")
			s.wantKey(healthy[1], "the quorum is alive")
		})
	}
}

// joinTogether runs elastic-etcd on four hosts at once and starts no etcd. This is the
// worst case for the quorum rule.
func (s *site) joinTogether(hosts []*cluster.Host, version string) {
	s.Helper()
	var runs []*cluster.Running
	for range 4 {
		fresh := s.lab.Host(version)
		runs = append(runs, s.start(fresh, "-cluster-size=8", "-join-strategy=add", "-timeout=10s"))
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

// TestTwins registers two hosts with the same name at the same time. One is refused,
// and the token stays usable: with its own name that host founds the cluster with the
// others.
func TestTwins(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"2.3", etcds.Newest()} {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			var runs []*cluster.Running
			for _, h := range hosts[:2] {
				runs = append(runs, s.start(h, "-name=twin"))
			}
			refused := s.firstToEnd(runs)
			founder := 1 - refused
			s.want(runs[refused].Wait(), 78, "name-in-use")
			rest := []*cluster.Running{s.start(hosts[refused]), s.start(hosts[2])}
			for i, run := range append(rest, runs[founder]) {
				r := run.Wait()
				s.want(r, 0, founding)
				[]*cluster.Host{hosts[refused], hosts[2], hosts[founder]}[i].StartWith(r.Stdout)
			}
			s.lab.WaitHealthy(3, hosts...)
		})
	}
}
