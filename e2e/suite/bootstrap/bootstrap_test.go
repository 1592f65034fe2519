package bootstrap

import (
	"context"
	"fmt"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestSurplusHosts boots more hosts at once than the cluster size allows. Exactly that many of them become members, and
// the others report a full cluster.
func TestSurplusHosts(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(6, "3.6")
	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, s.Start(h))
	}

	members := s.StartAdmitted(hosts, runs)
	if len(members) != 3 {
		t.Fatalf("%d hosts bootstrapped the cluster, want 3", len(members))
	}

	s.Lab.WaitHealthy(3, members...)
	if n := len(members[0].Members()); n != 3 {
		t.Fatalf("%d members, want 3", n)
	}
}

// TestBootstrapWithPlainEtcd bootstraps a cluster from plain etcd and elastic-etcd hosts that share one discovery URL.
// The plain etcd registers first in one case, and last in the other.
func TestBootstrapWithPlainEtcd(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), "2.3", "3.4", "3.5", "3.6") {
		for _, plainFirst := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/plain first %t", version, plainFirst), func(t *testing.T) {
				s := scenario.New(t, 3)
				hosts := s.Lab.Hosts(3, version)
				startPlain := func() { hosts[0].Start(append(hosts[0].IdentityFlags(), "--discovery="+s.Token)...) }
				if plainFirst {
					startPlain()
					s.WaitRegistered(1)
				}

				runs := []*cluster.Running{s.Start(hosts[1]), s.Start(hosts[2])}
				if !plainFirst {
					s.WaitRegistered(2)
					startPlain()
				}

				for i, run := range runs {
					r := run.Wait()
					s.Want(r, 0, scenario.BootstrapReasons)
					hosts[i+1].StartWith(r.Stdout)
				}

				s.Lab.WaitHealthy(3, hosts...)
			})
		}
	}
}

// TestInitialMembersOneByOne starts the etcd of the first initial member before those of the others, so that it has no
// quorum.
func TestInitialMembersOneByOne(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	var outputs []string
	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, s.Start(h))
	}

	for _, run := range runs {
		r := run.Wait()
		s.Want(r, 0, scenario.BootstrapReasons)
		outputs = append(outputs, r.Stdout)
	}

	hosts[0].StartWith(outputs[0])
	s.Lab.WaitFor("the first initial member to answer", func(ctx context.Context) error {
		_, err := scenario.HTTPGet(ctx, hosts[0].PeerURL()+"/members")
		return err
	})

	s.Boot(scenario.BootstrapReasons, hosts[1]) // a second run, as after a crash
	s.Lab.WaitLeader(hosts[0], hosts[1])
	s.Boot("join-listed", hosts[2]) // now there is a quorum
	s.Lab.WaitHealthy(3, hosts...)
}

// TestWipedInitialMember stops all members and deletes the data of one. That host must not bootstrap a second cluster,
// because acknowledged writes would be lost.
func TestWipedInitialMember(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Since("3.5") {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			hosts[0].Put("key", "acknowledged")
			for _, h := range hosts {
				h.Kill()
			}

			hosts[0].Wipe()
			s.WantWait(s.Start(hosts[0]), "founder-lost-disk")
			s.Boot("resume-unconfirmed", hosts[1])
			s.WantWait(s.Start(hosts[0]), "founder-lost-disk")
			s.Boot("resume-unconfirmed", hosts[2])
			s.Lab.WaitLeader(hosts[1], hosts[2])
			s.Boot("join-listed", hosts[0])
			s.Lab.WaitHealthy(3, hosts...)
			s.WantKey(hosts[0], "acknowledged")
		})
	}
}

// TestPartlyWiped deletes parts of the data directories, but keeps the bootstrap records. The logs are lost, so no host
// may bootstrap a cluster.
func TestPartlyWiped(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			hosts[0].Put("key", "acknowledged")
			for _, h := range hosts {
				h.Kill()
			}

			scenario.RemoveAll(t, hosts[0].DataDir+"/member")
			scenario.RemoveAll(t, hosts[1].DataDir+"/member/wal")
			scenario.RemoveAll(t, hosts[1].DataDir+"/member/snap")
			scenario.RemoveAll(t, hosts[2].DataDir+"/member/wal")
			for _, h := range hosts[:2] {
				s.WantWait(s.Start(h), "founder-lost-disk")
			}

			run := s.Start(hosts[2])
			if s.AwaitReason(run, "founder-lost-disk") {
				s.WantWait(run, "founder-lost-disk")
			} else { // etcd left a snapshot
				s.Want(run.Wait(), 78, "data-damaged")
			}
		})
	}
}

// TestFailedFirstStart makes the first start of an initial member's etcd fail. That etcd leaves files behind but no
// WAL, so the member is treated as never started.
func TestFailedFirstStart(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Since("3.5") {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			runs := []*cluster.Running{}
			for _, h := range hosts {
				runs = append(runs, s.Start(h))
			}

			for i, run := range runs {
				r := run.Wait()
				s.Want(r, 0, scenario.BootstrapReasons)
				if i > 0 {
					hosts[i].StartWith(r.Stdout)
					continue
				}
				hosts[0].StartWith(r.Stdout, "--initial-cluster-state=existing") // a mistake: no member answers
				if code := hosts[0].WaitExit(); code == 0 {
					t.Fatal("etcd started without a cluster to join")
				}
			}

			s.Lab.WaitLeader(hosts[1], hosts[2])
			s.Boot("join-listed", hosts[0])
			s.Lab.WaitHealthy(3, hosts...)
		})
	}
}
