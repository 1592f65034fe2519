package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// TestSurplusHosts boots more hosts than places at once. Exactly size of them become
// members, and the others report a full cluster.
func TestSurplusHosts(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(6, "3.6")
	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, s.start(h))
	}
	members := s.members(hosts, runs)
	if len(members) != 3 {
		t.Fatalf("%d hosts founded the cluster, want 3", len(members))
	}
	s.lab.WaitHealthy(3, members...)
	if n := len(members[0].Members()); n != 3 {
		t.Fatalf("%d members, want 3", n)
	}
}

// TestFoundWithPlainEtcd founds a cluster of plain etcd and elastic-etcd with one
// discovery URL, in both orders.
func TestFoundWithPlainEtcd(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), "2.3", "3.4", "3.5", "3.6") {
		for _, plainFirst := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/plain first %t", version, plainFirst), func(t *testing.T) {
				s := newSite(t, 3)
				hosts := s.lab.Hosts(3, version)
				startPlain := func() { hosts[0].Start(append(hosts[0].IdentityFlags(), "--discovery="+s.token)...) }
				if plainFirst {
					startPlain()
					s.waitRegistered(1)
				}
				runs := []*cluster.Running{s.start(hosts[1]), s.start(hosts[2])}
				if !plainFirst {
					s.waitRegistered(2)
					startPlain()
				}
				for i, run := range runs {
					r := run.Wait()
					s.want(r, 0, founding)
					hosts[i+1].StartWith(r.Stdout)
				}
				s.lab.WaitHealthy(3, hosts...)
			})
		}
	}
}

func (s *site) waitRegistered(n int) {
	s.Helper()
	s.lab.WaitFor(fmt.Sprintf("%d registrations", n), func(ctx context.Context) error {
		body, err := get(ctx, s.token)
		if err == nil && strings.Count(body, `"value"`) < n {
			err = fmt.Errorf("registered so far: %s", body)
		}
		return err
	})
}

// TestFoundersOneByOne starts the etcd of the first founder before those of the others,
// so that it has no quorum.
func TestFoundersOneByOne(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, "3.6")
	var outputs []string
	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, s.start(h))
	}
	for _, run := range runs {
		r := run.Wait()
		s.want(r, 0, founding)
		outputs = append(outputs, r.Stdout)
	}
	hosts[0].StartWith(outputs[0])
	s.lab.WaitFor("the first founder to answer", func(ctx context.Context) error {
		_, err := get(ctx, hosts[0].PeerURL()+"/members")
		return err
	})
	s.boot(founding, hosts[1]) // a second run, as after a crash
	s.lab.WaitLeader(hosts[0], hosts[1])
	s.boot("join-listed", hosts[2]) // now there is a quorum
	s.lab.WaitHealthy(3, hosts...)
}

// TestWipedFounder stops all members and deletes the data of one. It must not found a
// second cluster, because acknowledged writes would be lost.
func TestWipedFounder(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Since("3.5") {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			s.found(hosts...)
			hosts[0].Put("key", "acknowledged")
			for _, h := range hosts {
				h.Kill()
			}
			hosts[0].Wipe()
			s.wantWait(s.start(hosts[0]), "founder-lost-disk")
			s.boot("resume-unconfirmed", hosts[1])
			s.wantWait(s.start(hosts[0]), "founder-lost-disk")
			s.boot("resume-unconfirmed", hosts[2])
			s.lab.WaitLeader(hosts[1], hosts[2])
			s.boot("join-listed", hosts[0])
			s.lab.WaitHealthy(3, hosts...)
			s.wantKey(hosts[0], "acknowledged")
		})
	}
}

// TestPartlyWiped deletes parts of the data dirs, but not the founder records beside
// them. The logs are lost, so no host may found a cluster.
func TestPartlyWiped(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			s.found(hosts...)
			hosts[0].Put("key", "acknowledged")
			for _, h := range hosts {
				h.Kill()
			}
			removeAll(t, hosts[0].DataDir+"/member")
			removeAll(t, hosts[1].DataDir+"/member/wal")
			removeAll(t, hosts[1].DataDir+"/member/snap")
			removeAll(t, hosts[2].DataDir+"/member/wal")
			for _, h := range hosts[:2] {
				s.wantWait(s.start(h), "founder-lost-disk")
			}
			run := s.start(hosts[2])
			if s.waits(run, "founder-lost-disk") {
				s.wantWait(run, "founder-lost-disk")
			} else { // etcd left a snapshot
				s.want(run.Wait(), 78, "data-damaged")
			}
		})
	}
}

// TestFailedFirstStart fails to start the etcd of a founder. It leaves files but no
// WAL, so the founder counts as never started.
func TestFailedFirstStart(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Since("3.5") {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			runs := []*cluster.Running{}
			for _, h := range hosts {
				runs = append(runs, s.start(h))
			}
			for i, run := range runs {
				r := run.Wait()
				s.want(r, 0, founding)
				if i > 0 {
					hosts[i].StartWith(r.Stdout)
					continue
				}
				hosts[0].StartWith(r.Stdout, "--initial-cluster-state=existing") // a mistake: no member answers
				if code := hosts[0].WaitExit(); code == 0 {
					t.Fatal("etcd started without a cluster to join")
				}
			}
			s.lab.WaitLeader(hosts[1], hosts[2])
			s.boot("join-listed", hosts[0])
			s.lab.WaitHealthy(3, hosts...)
		})
	}
}
