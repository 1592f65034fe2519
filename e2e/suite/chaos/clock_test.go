package chaos

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestClocks runs hosts whose clocks are wrong and differ from each other. They bootstrap a cluster, restart, replace a
// dead member, and are refused just as with correct clocks. A client writes all the time.
func TestClocks(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"3.6", "2.3"} {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := wrongHosts(s, version, time.Hour, -time.Hour, 20*365*24*time.Hour)
			s.Bootstrap(hosts...)
			wantWrongClocks(s, hosts[2], hosts[1])
			load := s.StartLoad(hosts)
			hosts[0].Kill()
			s.Boot(scenario.ResumeReasons, hosts[0])
			s.Lab.WaitHealthy(3, hosts...)
			for _, clock := range []time.Duration{-24 * time.Hour, 90 * time.Second} {
				leader, others := s.PickVictim(hosts, true)
				leader.Kill()
				fresh := wrongHosts(s, version, clock)[0]
				s.Boot("join-listed", fresh, scenario.EndpointsFlag(others))
				hosts = append(others, fresh)
				load.Use(hosts)
				s.Lab.WaitHealthy(3, hosts...)
			}

			oneMore(s, version, hosts)
			load.Verify(hosts...)
		})
	}
}

// wrongHosts creates one host per clock.
func wrongHosts(s *scenario.Scenario, version string, clocks ...time.Duration) []*cluster.Host {
	s.Helper()
	hosts := s.Lab.Hosts(len(clocks), version)
	for i, h := range hosts {
		h.Clock = clocks[i]
	}
	return hosts
}

// oneMore lets several hosts with wrong clocks compete for one free slot. One joins, and the others exit with status
// 75. With etcd 2.3, more than one may report success: there the membership lock depends on the clocks of the servers,
// so another host may consider the unstarted member entry abandoned and take it over.
func oneMore(s *scenario.Scenario, version string, hosts []*cluster.Host) {
	s.Helper()
	racers := wrongHosts(s, version, 0, -time.Hour, time.Hour, 48*time.Hour)
	var runs []*cluster.Running
	for _, h := range racers {
		runs = append(runs, s.Start(h, scenario.EndpointsFlag(hosts), "-cluster-size=4", "-dead-after=3s", "-timeout=20s"))
	}

	joined := 0
	for _, run := range runs {
		switch r := run.Wait(); r.Code {
		case 0:
			joined++
		case 75:
		default:
			s.Fatalf("want exit code 0 or 75, got %s", r)
		}
	}

	reliableLock := !strings.HasPrefix(version, "2.")
	if n := len(hosts[0].Members()); joined < 1 || reliableLock && joined > 1 || n != 4 {
		s.Fatalf("%d of %d hosts joined, and the cluster has %d members, want 4", joined, len(racers), n)
	}
}

// wantWrongClocks checks the times that etcd and elastic-etcd log, on a host that is
// years ahead and on one that is an hour behind.
func wantWrongClocks(s *scenario.Scenario, ahead, behind *cluster.Host) {
	s.Helper()
	if year := time.Now().Add(ahead.Clock).Format("2006-"); !strings.Contains(ahead.Log(), year) {
		s.Fatalf("the log of the etcd on %s has no date %s: %s", ahead.Name, year, ahead.Log())
	}
	r := s.Elastic(behind) // its etcd is running
	said, err := time.Parse(time.TimeOnly, r.Stderr[:min(len(r.Stderr), len(time.TimeOnly))])
	is, _ := time.Parse(time.TimeOnly, time.Now().Add(behind.Clock).Format(time.TimeOnly))
	if late := (is.Sub(said) + 24*time.Hour) % (24 * time.Hour); err != nil || late > time.Minute {
		s.Fatalf("want a log with the time %s on %s, got %s", is.Format(time.TimeOnly), behind.Name, r)
	}
}
