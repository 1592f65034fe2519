package datadir

import (
	"context"
	"errors"
	"fmt"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

func onV3Versions(t *testing.T, test func(s *scenario.Scenario, hosts []*cluster.Host)) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), v3Versions...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			test(s, s.Lab.Hosts(3, version))
		})
	}
}

// TestOldDisk deploys two hosts again with etcd alone, while the third is off. Its disk has to stay out. Once an
// operator has forced it in, every report has to name it, and neither a snapshot nor a new member may get its data.
func TestOldDisk(t *testing.T) {
	onV3Versions(t, func(s *scenario.Scenario, hosts []*cluster.Host) {
		old, others := hosts[2], hosts[:2]
		s.ListFlags = []string{scenario.EndpointsFlag(hosts), "-cluster-size=3"}
		deployAgain(s, hosts)
		s.WantTexts(s.Command("plan", old, "-o=json").Wait(), 78, "data-foreign")

		if _, err := others[0].Client().Compact(s.Context(), others[0].Revision(), clientv3.WithCompactPhysical()); err != nil {
			s.Fatal(err)
		}
		s.WantTexts(s.Elastic(old), 78, "data-foreign", `its key "key" differs`)
		for _, command := range []string{"status", "maintain"} {
			s.WantTexts(s.Command(command, old).Wait(), 78, "another history")
		}

		for _, h := range others {
			h.Kill()
		}
		s.Want(s.Elastic(old), 78, "data-foreign")
		for _, h := range others {
			s.Boot(scenario.ResumeReasons, h)
		}
		s.Lab.WaitLeader(others...)

		s.Boot(scenario.ResumeReasons, old, "-data-check=warn")
		s.Lab.WaitHealthy(3, hosts...)
		if got := old.Get("key"); got != "trial" {
			s.Fatalf("the old disk serves %q, want etcd to have accepted its history", got)
		}
		wantDivergenceReported(s, hosts, old)
		wantNoSnapshotOf(s, old)
		wantLeadershipTakenFrom(s, old, hosts)

		lost := others[1]
		lost.Kill()
		lost.Wipe()
		makeLeader(s, old, others[0], old)
		wantNoSnapshotOf(s, old)
		s.Want(s.Elastic(lost, "-timeout=6s"), 75, "members-differ")
		makeLeader(s, others[0], others[0], old)
		join(s, lost, hosts)

		old.Stop()
		s.Lab.WaitLeader(others...)
		s.WantExit(s.Repair(old, "--yes"), 0, "repair-done")
		join(s, old, hosts)
		s.Lab.WaitSame(hosts...)
		s.WaitStatus(old, 0, 3, 1)
	})
}

// deployAgain leaves the last host with a log that raft takes for the beginning of the others' log. For that, both
// clusters write their first keys in the same term.
func deployAgain(s *scenario.Scenario, hosts []*cluster.Host) {
	const term = 8 // more than the first election needs
	bootstrap := func(value string, running ...*cluster.Host) {
		for _, h := range running {
			h.Start(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(hosts...))...)
		}

		s.Lab.WaitLeader(running...)
		running[0].Put("key", value)
		s.Lab.WaitFor("the term", func(ctx context.Context) error {
			status, err := running[0].Client().Status(ctx, running[0].ClientURL())
			if err != nil || status.RaftTerm >= term {
				return err
			}
			s.TransferLeadership(running)
			return fmt.Errorf("it is %d", status.RaftTerm)
		})
	}
	fill := func(keys int) {
		for n := range keys {
			hosts[0].Put("other", fmt.Sprint(n))
		}
	}

	bootstrap("trial", hosts[0], hosts[2])
	fill(10)
	hosts[2].Get("other") // applies the log
	hosts[0].Kill()
	hosts[2].Stop()
	hosts[0].Wipe()

	bootstrap("production", hosts[:2]...)
	fill(40)
}

func wantDivergenceReported(s *scenario.Scenario, hosts []*cluster.Host, odd *cluster.Host) {
	s.Helper()
	for _, h := range hosts {
		s.WaitStatus(h, 3, 3, 1)
		s.WantTexts(s.RunStatus(h, "text"), 3, "The data of "+odd.Name+" differs (hashes-differ)", "elastic-etcd repair --yes")
		s.WantInOrder(h.Elastic("metrics"), 0, "elastic_etcd_hash_differs{", fmt.Sprintf("name=%q} 1\n", odd.Name))
		s.WantInOrder(h.Elastic("maintain", "--hashes=no"), 78, fmt.Sprintf("(%q) differs", odd.Name), "repair --yes")
	}
	s.WantRisks(hosts[0], fmt.Sprintf("hashes-differ now [%s]", odd.Name))
}

func wantNoSnapshotOf(s *scenario.Scenario, odd *cluster.Host) {
	s.Helper()
	dir := s.TempDir()
	s.WantTexts(odd.Elastic("snapshot", "save", "--frequent", "--dir="+dir), 0, "no snapshot was saved", "differs")
	s.WantTexts(odd.Elastic("snapshot", "save", "--dir="+dir), 0)
	s.WantTexts(odd.Elastic("snapshot", "get", "key", dir), 0, "production")
}

func wantLeadershipTakenFrom(s *scenario.Scenario, odd *cluster.Host, hosts []*cluster.Host) {
	s.Helper()
	makeLeader(s, odd, hosts...)
	s.WantTexts(hosts[0].Elastic("maintain", "--hashes=no"), 78, "differs")
	if s.Lab.WaitLeader(hosts...) == odd {
		s.Errorf("%s is still the leader, want maintain to have moved the leadership", odd.Name)
	}
}

func makeLeader(s *scenario.Scenario, next *cluster.Host, running ...*cluster.Host) {
	s.Helper()
	s.Lab.WaitFor("the leadership of "+next.Name, func(ctx context.Context) error {
		status, err := next.Client().Status(ctx, next.ClientURL())
		if err == nil {
			_, err = s.Lab.WaitLeader(running...).Client().MoveLeader(ctx, status.Header.MemberId)
		}
		return err
	})
}

func join(s *scenario.Scenario, h *cluster.Host, all []*cluster.Host, flags ...string) {
	s.Helper()
	r := s.Elastic(h, flags...)
	s.WantTexts(r, 0)
	h.StartWith(r.Stdout)
	s.WantPromoted(s.Promote(h))
	s.Lab.WaitHealthy(len(all), all...)
}

// TestVerdictsAfterDisasters restarts each member after a recovery, and again after a restore. Both raise the revision
// with a row that no client has written. No member may be refused, or be reported to differ.
func TestVerdictsAfterDisasters(t *testing.T) {
	onV3Versions(t, func(s *scenario.Scenario, hosts []*cluster.Host) {
		first := hosts[0]
		s.ListFlags = []string{scenario.EndpointsFlag(hosts), "-cluster-size=3"}
		s.Lab.Found(hosts...)
		first.Put("key", "value")

		loseAllBut(first, hosts)
		loss := scenario.QuorumLoss{Scenario: s, Hosts: hosts, Survivor: first, Survivors: hosts[:1]}
		loss.MakePlan()
		loss.WantApplied(loss.Recover())
		growAndRestart(s, hosts)

		dir := s.TempDir()
		s.WantTexts(s.Lab.Elastic(s.SnapshotArgs(first, dir)...), 0)
		loseAllBut(first, hosts)
		s.WantExit(s.Command("restore", first, "--yes", dir).Wait(), 0, "restore-done")
		s.Boot(scenario.ResumeReasons, first)
		s.Lab.WaitHealthy(1, first)
		growAndRestart(s, hosts)
	})
}

func loseAllBut(survivor *cluster.Host, hosts []*cluster.Host) {
	for _, h := range hosts {
		h.Kill()
		if h != survivor {
			h.Wipe()
		}
	}
}

// growAndRestart restarts the first member in an idle cluster, and the others under churn.
func growAndRestart(s *scenario.Scenario, hosts []*cluster.Host) {
	s.Helper()
	join(s, hosts[1], hosts[:2])
	join(s, hosts[2], hosts)
	restartBesideQuorum(s, hosts[0], hosts)

	stop := scenario.StartChurn(s.T, hosts)
	defer stop()
	for n := range max(2, scenario.IntFromEnvOr(s.T, roundsEnv, 0)/10) {
		restartBesideQuorum(s, hosts[(n+1)%len(hosts)], hosts)
	}
}

func restartBesideQuorum(s *scenario.Scenario, h *cluster.Host, hosts []*cluster.Host) {
	s.Helper()
	h.Kill()
	s.Lab.WaitLeader(scenario.Without(hosts, h)...)
	s.Boot(scenario.ResumeReasons, h)

	s.Lab.WaitFor("a comparison of all members", func(context.Context) error {
		if r := s.RunStatus(h, "json"); scenario.WantNoDivergence(s.T, r) < len(hosts) {
			return errors.New(r.String())
		}
		return nil
	})
}
