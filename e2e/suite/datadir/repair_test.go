package datadir

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// bootstrapAndCorrupt bootstraps a cluster and damages the data of one host, so that etcd cannot start on it. The WAL
// still identifies the member.
func bootstrapAndCorrupt(s *scenario.Scenario, hosts ...*cluster.Host) *cluster.Host {
	s.Helper()
	s.Bootstrap(hosts...)
	hosts[0].Put("key", "value")
	h := hosts[len(hosts)-1]
	h.Kill()
	corruptData(s, h)
	return h
}

// corruptData damages the data of a host whose etcd is not running.
func corruptData(s *scenario.Scenario, h *cluster.Host) {
	s.Helper()
	d := &scenario.DataDamager{T: s.T, Lab: s.Lab, Host: h}
	if strings.HasPrefix(h.Version, "2.") {
		d.Overwrite(d.Files(scenario.WALSegments), end(d)-20, []byte("XXXXXXXX"))
		return
	}
	truncate(d, d.Files(scenario.DatabaseFile), 4096)
}

// TestRepair repairs a host with damaged data. Its settings leave that to an operator. "repair" shows the
// steps, and "repair --yes" archives the data. The next boot joins as a new member.
func TestRepair(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), "2.3", "3.4", "3.6", etcds.Newest()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			h := bootstrapAndCorrupt(s, hosts...)
			former, _ := hosts[0].Membership().Of(h)
			s.WantFilesKept(h, func() {
				if r := s.Elastic(h, "-stale-data=refuse"); r.Code != 78 || !strings.Contains(r.Stderr, "reason=data-damaged ") || !strings.Contains(r.Stderr, "run: elastic-etcd repair") {
					t.Errorf("before: %s", r)
				}
				wantStepsOnly(s, h)
			})

			s.WantSameMembers(hosts[0], func() { s.WantExit(s.Repair(h, "--yes"), 0, "repair-done") })
			archives := s.Archives(h)
			if len(archives) != 1 || !slices.ContainsFunc(s.DataPaths(h), func(path string) bool { return strings.HasPrefix(path, archives[0]) && strings.HasSuffix(path, ".wal") }) {
				t.Fatalf("archives %q in %q", archives, s.DataPaths(h))
			}

			s.WantExit(s.Repair(h), 0, "repair-done") // nothing is left to do
			rejoined(s, hosts, h, former)
			if after := s.Archives(h); !slices.Equal(after, archives) {
				t.Errorf("the archives changed from %q to %q", archives, after)
			}
		})
	}
}

// wantStepsOnly checks that a repair without --yes only shows its steps.
func wantStepsOnly(s *scenario.Scenario, h *cluster.Host) {
	s.Helper()
	r := s.Repair(h)
	s.WantExit(r, 78, "repair-unasked")
	var steps []string
	_, table, _ := strings.Cut(r.Stdout, "DESCRIPTION")
	for _, row := range regexp.MustCompile(`(?m)^  (\S+) +(\S+)`).FindAllStringSubmatch(table, -1) {
		steps = append(steps, row[1]+" "+row[2])
	}

	want := []string{"archive repair", "claim intent-claim", "remove former-self", "add room", "forget join-over", "emit join-listed"}
	if !slices.Equal(steps, want) || !strings.Contains(r.Stderr, "run: elastic-etcd repair --yes") {
		s.Fatalf("the steps are %q, want %q: %s", steps, want, r)
	}
}

// rejoined boots a host after its repair. It must be a new member.
func rejoined(s *scenario.Scenario, hosts []*cluster.Host, h *cluster.Host, former cluster.Member, more ...string) {
	s.Helper()
	s.Boot("join-listed", h, more...)
	s.Lab.WaitHealthy(len(hosts), hosts...)
	if now, listed := h.Membership().Of(h); !listed || now.ID == former.ID {
		s.Fatalf("%s is member %x, was %x", h.Name, now.ID, former.ID)
	}
	s.WantKey(h, "value")
}

// TestRepairRefused checks that no data is moved while etcd is running, without a
// quorum of the others, or for data of another cluster.
func TestRepairRefused(t *testing.T) {
	slots.Parallel(t)
	s := scenario.NewIn(t, cluster.New(t), 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	s.WantFilesKept(hosts[2], func() { s.WantExit(s.Repair(hosts[2], "--yes"), 78, "repair-running") })
	hosts[2].Kill()
	corruptData(s, hosts[2])
	stranger := scenario.NewIn(t, s.Lab, 1)
	stranger.Bootstrap(s.Lab.Host("3.6"))
	s.WantFilesKept(hosts[2], func() { s.WantExit(stranger.Repair(hosts[2], "--yes"), 78, "data-foreign") })
	hosts[1].Freeze()
	hosts[0].WaitNoLeader()
	s.WantFilesKept(hosts[2], func() {
		r := s.WantWait(s.Command("repair", hosts[2], "--yes"), "no-quorum")
		if !strings.Contains(r.Stderr, "a repair needs a quorum of the other members") {
			t.Errorf("the log does not mention the quorum: %s", r)
		}
	})

	hosts[1].Thaw()
	s.Lab.WaitLeader(hosts[:2]...)
	s.WantExit(s.Repair(hosts[2], "--yes"), 0, "repair-done")
}

// TestRepairOfTwo repairs one of two members. The other is not a quorum, so the data
// stays. The command in the hint works.
func TestRepairOfTwo(t *testing.T) {
	s := scenario.New(t, 2)
	hosts := s.Lab.Hosts(2, "3.6")
	h := bootstrapAndCorrupt(s, hosts...)
	s.WantFilesKept(h, func() {
		r := s.WantWait(s.Command("repair", h, "--yes"), "no-quorum")
		if !strings.Contains(r.Stderr, "stop etcd there, and run: elastic-etcd recover collect") {
			t.Errorf("got %s", r)
		}
	})

	hosts[0].Stop()
	l := &scenario.QuorumLoss{Scenario: s, Hosts: hosts, Survivor: hosts[0], Survivors: hosts[:1]}
	l.MakePlan()
	l.WantApplied(l.Recover())
	s.WantExit(s.Repair(h, "--yes"), 0, "repair-done")
	s.WantKey(hosts[0], "value")
	s.Boot("join-listed", h)
	s.WaitCaughtUp(hosts[0], h)
}

// TestRepairLearner repairs a learner, which joins as a learner again.
func TestRepairLearner(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	hosts[0].Put("key", "value")
	h, flags := s.Lab.Host("3.6"), []string{"-cluster-size=4", "-learner=always"}
	s.Boot("join-listed", h, flags...)
	s.WaitCaughtUp(hosts[0], h)
	former, _ := hosts[0].Membership().Of(h)
	h.Kill()
	corruptData(s, h)
	s.WantExit(s.Repair(h, append(flags, "--yes")...), 0, "repair-done")
	s.Boot("join-listed", h, flags...)
	s.WaitCaughtUp(hosts[0], h)
	if now, listed := hosts[0].Membership().Of(h); !listed || now.ID == former.ID {
		t.Errorf("the learner is member %x, was %x", now.ID, former.ID)
	}
}

// TestRepairRemoved boots a host whose member was removed, with -stale-data=refuse. It
// keeps its data until "repair --yes", and then joins as a new member.
func TestRepairRemoved(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	hosts[0].Put("key", "value")
	former, _ := hosts[0].Membership().Of(hosts[2])
	hosts[2].Kill()
	s.Lab.WaitLeader(hosts[:2]...)
	hosts[0].Remove(former.ID)
	s.WantFilesKept(hosts[2], func() { s.Want(s.Elastic(hosts[2], "-stale-data=refuse"), 78, "data-stale") })
	s.WantExit(s.Repair(hosts[2], "-stale-data=refuse", "--yes"), 0, "repair-done")
	rejoined(s, hosts, hosts[2], former, "-stale-data=refuse")
}

// TestRepairKilled kills a repair. Before it has collected its evidence, it has moved
// nothing. If it dies right after the archive, the next boot continues, even if the
// others are down at first.
func TestRepairKilled(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	h := bootstrapAndCorrupt(s, hosts...)
	former, _ := hosts[0].Membership().Of(h)
	s.WantFilesKept(h, func() {
		run := s.Command("repair", h, "--yes", "-dead-after=60s")
		s.AwaitReason(run, "watch-members")
		if err := run.TryKill(); err != nil {
			t.Fatal(err)
		}
	})

	run := s.Command("repair", h, "--yes")
	s.Lab.WaitFor("the archive", func(context.Context) error {
		if len(s.Archives(h)) == 0 && run.Running() {
			return os.ErrNotExist
		}
		return nil
	})

	_ = run.TryKill() // it may have exited
	if len(s.Archives(h)) != 1 {
		t.Fatalf("archives %q", s.Archives(h))
	}

	hosts[0].Kill()
	hosts[1].Kill()
	s.WantWait(s.Start(h), "founder-lost-disk")
	s.Boot(scenario.ResumeReasons, hosts[0])
	s.Boot(scenario.ResumeReasons, hosts[1])
	rejoined(s, hosts, h, former)
}
