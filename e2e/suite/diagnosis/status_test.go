package diagnosis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// waitMember waits until one of three members has the expected status and the others
// are healthy.
func waitMember(s *scenario.Scenario, h, of *cluster.Host, wanted func(scenario.MemberStatus) bool) {
	s.Helper()
	s.Lab.WaitFor("the expected status of "+of.Name, func(context.Context) error {
		seen, r := s.Status(h)
		m := seen.Of(of)
		if r.Code != 3 || seen.Healthy != 2 || seen.Tolerance != 0 || m.Following == nil || *m.Following || !wanted(m) {
			return errors.New(r.String())
		}
		return nil
	})
}

// TestStatus shows a healthy cluster, one with a frozen member, one with a dead member,
// and one without a quorum.
func TestStatus(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			wantHealthyStatus(s, hosts[0], s.WaitStatus(hosts[0], 0, 3, 1))
			s.WantSameMembers(hosts[0], func() { s.WantStatusSummary(hosts[0], 0, "3 of 3 voters healthy: one may fail") })
			victim := scenario.Without(hosts, s.Lab.WaitLeader(hosts...))[0]
			rest := scenario.Without(hosts, victim)
			frozenStatus(s, rest[0], victim)
			victim.Thaw()
			s.WaitStatus(hosts[0], 0, 3, 1)
			mayStop(s, 0, hosts...)
			killedStatus(s, rest[0], victim)
			mayStop(s, 3, rest...)
			mayStop(s, 0, victim)
			rest[0].Kill()
			mayStop(s, 75, rest[1])
			statusWithoutQuorum(s, rest[1], version)
		})
	}
}

// TestStatusWithoutSource runs status with nothing but the data dir, in a cluster that was bootstrapped without
// elastic-etcd. This release of etcd does not store the members' client URLs in its database.
func TestStatusWithoutSource(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, scenario.DebianEtcd)
	s.Lab.Found(hosts...)
	s.Lab.WaitHealthy(3, hosts...)
	s.Lab.WaitFor("a host to be allowed to stop", func(context.Context) error {
		r := s.Lab.ElasticStart(cluster.Command{Args: append([]string{"status", "--can-stop"}, hosts[0].IdentityFlags()...)}).Wait()
		if r.Code != 0 {
			return errors.New(r.String())
		}
		return nil
	})
}

func wantHealthyStatus(s *scenario.Scenario, self *cluster.Host, seen scenario.Status) {
	s.Helper()
	leaders := 0
	for _, m := range seen.Members {
		if m.Role == "leader" && m.ID == seen.Leader {
			leaders++
		}
		if !m.Healthy || !m.Started || m.Reached == "" || m.Lag == nil || *m.Lag != 0 || m.Version != self.Version || m.Self != (m.Name == self.Name) {
			s.Fatalf("a healthy member is shown as %+v", m)
		}
		if v2 := strings.HasPrefix(self.Version, "2."); v2 != (m.DBSize == 0) || v2 != (m.DBInUse == 0) || v2 != (m.Unapplied == nil) || v2 != (m.Alarms == nil) {
			s.Fatalf("the values from the member's server are shown as %+v", m)
		}
	}

	if leaders != 1 || len(seen.Members) != 3 || !seen.Quorum || seen.Data != "member" || seen.Self != seen.Of(self).ID {
		s.Fatalf("want a quorum, three members, one leader, and this host as a member: %+v", seen)
	}
}

// mayStop checks --can-stop on each of these hosts.
func mayStop(s *scenario.Scenario, code int, hosts ...*cluster.Host) {
	s.Helper()
	for _, h := range hosts {
		r := s.RunStatus(h, "text", "--can-stop")
		if r.Code != code || (code == 3) != strings.Contains(r.Stderr, "may not stop now: 1 of 3 voters") {
			s.Fatalf("want code %d: %s", code, r)
		}
	}
}

const noneLeft = "2 of 3 voters healthy: if another one fails, the quorum is lost"

// frozenStatus checks the status of a frozen member. From 3.5 on, etcd itself considers
// it healthy.
func frozenStatus(s *scenario.Scenario, h, victim *cluster.Host) {
	s.Helper()
	victim.Freeze()
	waitMember(s, h, victim, func(m scenario.MemberStatus) bool {
		return !m.Healthy && m.Reached == "" && !m.Refused && m.Lag != nil && *m.Lag > 0 && m.Stalled != "0s" && m.Version == ""
	})
	if r := s.WantStatusSummary(h, 3, noneLeft); !strings.Contains(r.Stdout, "not answering, log stalled, ") {
		s.Fatalf("a frozen member: %s", r)
	}
}

func killedStatus(s *scenario.Scenario, h, victim *cluster.Host) {
	s.Helper()
	victim.Kill()
	waitMember(s, h, victim, func(m scenario.MemberStatus) bool { return !m.Healthy && m.Reached == "" && m.Refused })
	if r := s.WantStatusSummary(h, 3, noneLeft); !strings.Contains(r.Stdout, "refuses connections, log stalled, ") {
		s.Fatalf("a dead member: %s", r)
	}
}

func statusWithoutQuorum(s *scenario.Scenario, last *cluster.Host, version string) {
	s.Helper()
	if version != "2.3.8" { // the leader of 2.3.8 does not step down
		last.WaitNoLeader()
	}

	seen, r := s.Status(last)
	if r.Code != 75 || seen.Quorum || seen.Healthy != 1 || seen.Tolerance != -1 || len(seen.Members) != 3 || !strings.Contains(r.Stderr, "no quorum") {
		s.Fatalf("without a quorum: %s", r)
	}

	if m := seen.Of(last); m.Reached == "" || m.Version != last.Version || !m.Healthy {
		s.Fatalf("the last member that answers is shown as %+v", m)
	}

	s.WantStatusSummary(last, 75, "NO QUORUM: 1 of 3 voters answer this host, and 2 must agree")
	last.Kill()
	if r := s.RunStatus(last, "text"); r.Code != 75 || !showsOnly(r, "no-quorum") || !strings.Contains(r.Stderr, "no member answers") {
		s.Fatalf("without an answer: %s", r)
	}
}

// showsOnly reports whether status names a trouble, and lists no members.
func showsOnly(r cluster.Result, code string) bool {
	return strings.Contains(r.Stdout, "("+code+")") && !strings.Contains(r.Stdout, "ROLE")
}

// TestStatusNewcomers shows a single voter, a running learner, and an entry that never
// started.
func TestStatusNewcomers(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			hosts := s.Lab.Hosts(1, version)
			s.Bootstrap(hosts...)
			s.WaitStatus(hosts[0], 3, 1, 0)
			s.WantStatusSummary(hosts[0], 3, "1 of 1 voter healthy: it takes three to survive a failure")
			if strings.HasPrefix(version, "2.") {
				return // 2.3 has no learners, and adding a second member would cost the quorum
			}

			learner := s.Lab.Host(version)
			s.Boot("join-listed", learner, "-cluster-size=3", "-learner=always")
			learnerStatus(s, hosts[0], learner)
			s.WantPromoted(s.Promote(learner))
			unstartedStatus(s, learner, s.Lab.Host(version))
		})
	}
}

func learnerStatus(s *scenario.Scenario, voter, learner *cluster.Host) {
	s.Helper()
	s.Lab.WaitFor("the learner to be shown", func(context.Context) error {
		seen, r := s.Status(voter)
		m := seen.Of(learner)
		if r.Code != 3 || seen.Voters != 1 || seen.Healthy != 1 || m.Role != "learner" || !m.Started || !m.Healthy || m.Version != learner.Version || m.DBSize == 0 {
			return fmt.Errorf("%s", r)
		}
		return nil
	})
	if r := s.RunStatus(voter, "text"); !strings.Contains(r.Stdout, "note: "+learner.Name+" is changing the membership (join), for ") {
		s.Fatalf("the learner's membership lock is not shown: %s", r)
	}
}

func unstartedStatus(s *scenario.Scenario, h, never *cluster.Host) {
	s.Helper()
	h.Add(never.PeerURL())
	seen := s.WaitStatus(h, 3, 2, 0)
	i := slices.IndexFunc(seen.Members, func(m scenario.MemberStatus) bool { return !m.Started })
	if seen.Voters != 3 || i < 0 || seen.Members[i].Healthy || seen.Members[i].Role != "voter" {
		s.Fatalf("an entry that never started: %+v", seen)
	}
	if r := s.WantStatusSummary(h, 3, noneLeft); !strings.Contains(r.Stdout, "never started") {
		s.Fatalf("an entry that never started: %s", r)
	}
}

// TestStatusAlarm fills a database. This raises an alarm but does not affect the
// quorum.
func TestStatusAlarm(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), scenario.VersionsWithLearners...) { // etcd 2.3 has no alarms
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			h := s.Lab.Host(version)
			r := s.Elastic(h)
			s.Want(r, 0, "found")
			h.StartWith(r.Stdout, "--quota-backend-bytes=65536")
			s.Lab.WaitHealthy(1, h)
			s.ExceedQuota(h)
			seen := s.WaitStatus(h, 4, 1, 0)
			if m := seen.Of(h); !slices.Equal(m.Alarms, []string{"NOSPACE"}) || m.DBSize == 0 || m.DBInUse > m.DBSize {
				s.Fatalf("a full member is shown as %+v", m)
			}
			s.WantStatusSummary(h, 4, "The database is full: the cluster accepts only reads and deletions (alarm)")
		})
	}
}

// TestStatusElsewhere runs status on a host that is not a member, with -endpoints, TLS
// and a user. Data of another cluster is reported.
func TestStatusElsewhere(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			lab := cluster.New(t)
			lab.Secure()
			hosts := lab.Hosts(3, version)
			lab.Found(hosts...)
			other := lab.Host(version)
			lab.Found(other)
			hosts[0].EnableAuth()
			certs := lab.Certs("no-user", "127.0.0.1")
			look := func(more ...string) cluster.Result {
				return lab.Elastic(append([]string{"status", "-endpoints=" + hosts[1].ClientURL(), "-cacert=" + certs.CA, "-cert=" + certs.Cert, "-key=" + certs.Key}, more...)...)
			}

			want := func(r cluster.Result, code int, stdout string) {
				t.Helper()
				if r.Code != code || !strings.Contains(r.Stdout, stdout) {
					t.Fatalf("want code %d, %q: %s", code, stdout, r)
				}
			}

			lab.WaitFor("a status that reads the membership lock, too", func(context.Context) error { // a login at etcd 2.3 is slow
				if r := look(scenario.LoginFlags(t, cluster.Root)...); r.Code != 0 || !strings.Contains(r.Stdout, "3 of 3 voters healthy: one may fail\n") ||
					strings.Contains(r.Stdout, "cannot coordinate") {
					return errors.New(r.String())
				}
				return nil
			})

			want(look(scenario.LoginFlags(t, cluster.Root)...), 0, "  less than 1 day left  ") // of each certificate
			if !strings.HasPrefix(version, "2.") {                                             // the reader of 2.3 cannot read any key
				want(look(scenario.LoginFlags(t, cluster.Reader)...), 0, "3 of 3 voters healthy: one may fail\n")
			}

			want(look(append(scenario.LoginFlags(t, cluster.Root), "-data-dir="+other.DataDir)...), 78, "belongs to ANOTHER cluster")
		})
	}
}

// TestStatusBarred checks that a cluster that denies access is not reported as one
// without a quorum, and that no members are shown.
func TestStatusBarred(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Since("3.5") { // older versions show their status without a user
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			h := s.Lab.Host(version)
			s.Bootstrap(h)
			h.EnableAuth()
			if r := s.RunStatus(h, "text"); r.Code != 78 || !showsOnly(r, "no-access") || !strings.Contains(r.Stderr, "no user is given") {
				t.Fatalf("without a user: %s", r)
			}
			s.WantStatusSummary(h, 3, "1 of 1 voter healthy: it takes three to survive a failure", scenario.LoginFlags(t, cluster.Root)...)
		})
	}
}
