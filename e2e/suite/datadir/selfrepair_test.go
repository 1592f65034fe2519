package datadir

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
)

// TestSelfRepair boots a host with damaged data. It archives the data and joins as a new member, as plan has predicted.
func TestSelfRepair(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, etcds.Usual())
	h := bootstrapAndCorrupt(s, hosts...)
	s.Lab.WaitLeader(hosts[:2]...)
	former, _ := hosts[0].Membership().Of(h)

	wantNothingMoved(s, hosts[0], h, func() {
		steps, code := s.Plan(h)
		if code != 0 || !slices.Contains(steps, "archive self-repair") || !slices.Contains(steps, "emit join-listed") {
			t.Errorf("plan exits with %d and has the steps %q, want a self-repair and a join", code, steps)
		}
	})

	rejoined(s, hosts, h, former, "-dead-after=1h", "-timeout=2h") // the host need not wait for its own former member
	archives := s.Archives(h)
	if len(archives) != 1 {
		t.Fatalf("the archives are %q, want one", archives)
	}
	if _, err := os.Stat(archives[0] + "/snap/db"); err != nil {
		t.Errorf("the archive lacks the damaged database: %v", err)
	}
	wantSelfRepairReplayed(s, h)
}

func wantSelfRepairReplayed(s *scenario.Scenario, h *cluster.Host) {
	s.Helper()
	var list struct{ Decisions []scenario.Explanation }
	out := s.Explain(h, "-o=json")
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		s.Fatal(err)
	}

	isReplayed := func(d scenario.Explanation) bool {
		return d.Plans[0]["reason"] == "self-repair" && d.Replay == "same"
	}
	if !slices.ContainsFunc(list.Decisions, isReplayed) {
		s.Errorf("explain replays no self-repair: %s", out)
	}
}

// wantNothingMoved checks that f changes neither the files of h, nor the member list of witness.
func wantNothingMoved(s *scenario.Scenario, witness, h *cluster.Host, f func()) {
	s.Helper()
	s.WantSameMembers(witness, func() { s.WantFilesKept(h, f) })
}

// wantNoSelfRepair runs the start of a stopped host, with any result but an archive or another member list.
func wantNoSelfRepair(s *scenario.Scenario, witness, h *cluster.Host, flags ...string) (r cluster.Result) {
	s.Helper()
	s.WantSameMembers(witness, func() {
		before := s.Archives(h)
		r = s.Elastic(h, flags...)
		s.Logf("the start of %s: %s", h.Name, r)
		if after := s.Archives(h); !slices.Equal(after, before) {
			s.Fatalf("%s has archived its data in %q", h.Name, after)
		}
	})
	return r
}

// TestNoSelfRepairTwiceADay damages the data of a host that has just repaired itself.
func TestNoSelfRepairTwiceADay(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, etcds.Usual())
	h := bootstrapAndCorrupt(s, hosts...)
	s.Lab.WaitLeader(hosts[:2]...)
	former, _ := hosts[0].Membership().Of(h)
	rejoined(s, hosts, h, former)

	h.Stop()
	corruptData(s, h)
	s.Lab.WaitLeader(hosts[:2]...)
	wantNothingMoved(s, hosts[0], h, func() {
		s.WantTexts(s.Elastic(h), 78, "reason=data-damaged ", "less than a day ago", "elastic-etcd repair")
	})
}

// TestNoSelfRepairOfOtherFiles starts hosts on files that look damaged, while their member's own data is sound.
func TestNoSelfRepairOfOtherFiles(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, etcds.Usual())
	s.Bootstrap(hosts...)
	hosts[0].Put("key", "to be damaged")
	s.WantQuorum(hosts...)
	h, clone := hosts[2], s.Lab.Host(etcds.Usual())
	d := &scenario.DataDamager{T: t, Lab: s.Lab, Host: h}
	oldCopy := h.DataDir + ".old"
	wantRefused := func(h *cluster.Host, because string, flags ...string) {
		t.Helper()
		wantNothingMoved(s, hosts[0], h, func() { s.WantTexts(s.Elastic(h, flags...), 78, because) })
	}
	const ofClone = "does not list its member at this host's address"

	h.Stop()
	s.Lab.WaitLeader(hosts[:2]...)
	copyData(d, h.DataDir, oldCopy)
	copyData(d, h.DataDir, clone.DataDir)
	corruptData(s, clone)
	wantRefused(clone, ofClone)

	s.Boot(scenario.ResumeReasons, h)
	s.Lab.WaitHealthy(3, hosts...)
	s.WantQuorum(hosts...)
	wantRefused(clone, ofClone)

	h.Stop()
	s.Lab.WaitLeader(hosts[:2]...)
	// This log has the member's IDs and fails the check, so only its path stands against a repair.
	oldLog := &scenario.DataDamager{T: t, Lab: s.Lab, Host: &cluster.Host{DataDir: oldCopy}}
	oldLog.Overwrite(oldLog.Files(scenario.WALSegments), find(oldLog, "to be damaged"), []byte("XXXX"))
	for walDir, because := range map[string]string{
		t.TempDir():             "does not say whose it is",
		oldCopy + "/member/wal": "may not be that of the last start",
	} {
		wantRefused(h, because, "--wal-dir="+walDir)
		wantRefused(h, because, "--wal-dir="+walDir, "--history-dir="+t.TempDir()) // without a record of a start
	}

	s.Boot(scenario.ResumeReasons, h)
	s.Lab.WaitHealthy(3, hosts...)
}

// TestNoSelfRepairOfTheOnlyGoodDisk lets two hosts lose writes that only the third still has. They have the same IDs as
// before, are a quorum, and agree with each other.
func TestNoSelfRepairOfTheOnlyGoodDisk(t *testing.T) {
	slots.Parallel(t)
	for name, loseWrites := range map[string]func(*scenario.Scenario, []*cluster.Host){
		"wiped": wipeTwo, "wiped-same-term": deployAgain,
		"reverted": revertTwo, "reverted-same-term": revertTwoIntoSameTerm,
	} {
		t.Run(name, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, "3.6")
			s.ListFlags = []string{scenario.EndpointsFlag(hosts), "-cluster-size=3"}
			good := hosts[2]
			loseWrites(s, hosts)
			writeTimeline(s, hosts[:2])
			s.WantTexts(wantNoSelfRepair(s, hosts[0], good), 78, "reason=data-foreign ")

			// A start that reaches no quorum lets etcd run. The leader then learns how long the good log is.
			good.Resume()
			awaitLeaderKnows(s, good, hosts[:2])
			s.WaitVersion(hosts[0], "3.6") // until then, the cluster looks like one in an upgrade
			t.Logf("maintain: %s", maintain(s, good))
			good.Kill()
			s.WantTexts(wantNoSelfRepair(s, hosts[0], good), 78, "reason=data-foreign ")
		})
	}
}

// writeTimeline runs maintain on the leader's host, because only that one starts a timeline.
func writeTimeline(s *scenario.Scenario, hosts []*cluster.Host) {
	s.Helper()
	s.Lab.WaitFor("the timeline key", func(ctx context.Context) error {
		r := maintain(s, s.Lab.WaitLeader(hosts...))
		if _, found, _ := hosts[0].TryGet(ctx, snapcatalog.TimelineKey); !found {
			return errors.New(r.String())
		}
		return nil
	})
}

// maintain does what the timer would, which includes recording whether the host's member is outvoted.
func maintain(s *scenario.Scenario, h *cluster.Host) cluster.Result {
	s.Helper()
	return h.Elastic(slices.Concat([]string{"maintain", "--hashes=no"}, s.Flags(h, "-timeout=10s"))...)
}

// awaitLeaderKnows waits until the leader has had an answer of h to its entries.
func awaitLeaderKnows(s *scenario.Scenario, h *cluster.Host, others []*cluster.Host) {
	s.Helper()
	scenario.WaitLogged(s.Lab, h, "elected leader")
	s.Lab.WaitFor("the leader to hear from "+h.Name, func(ctx context.Context) error {
		before, err := others[0].Client().Status(ctx, others[0].ClientURL())
		if err != nil {
			return err
		}
		status, r := s.Status(others[0])
		if lag := status.Of(h).Lag; lag == nil || *lag >= before.RaftIndex {
			return fmt.Errorf("the leader knows of no entry in its log: %s", r)
		}
		return nil
	})
}

func wipeTwo(s *scenario.Scenario, hosts []*cluster.Host) {
	s.Lab.Found(hosts...)
	writeTimeline(s, hosts)
	makeLeader(s, hosts[0], hosts...) // the third host's stop would otherwise begin another term
	lastTerm := termOf(s, hosts[0])
	writeAndCutPower(s, hosts)

	for _, h := range hosts[:2] {
		h.Wipe()
		h.Start(append(h.IdentityFlags(), scenario.StaticListFlags(hosts)...)...)
	}
	raiseTerm(s, hosts[:2], lastTerm+1) // or the third member may win an election, and panic
	outgrowThirdLog(s, hosts)
}

// revertTwo lets the reverted hosts write in a later term than the third log has, so that raft rejects that log.
func revertTwo(s *scenario.Scenario, hosts []*cluster.Host) {
	lastTerm := revertToImages(s, hosts)
	raiseTerm(s, hosts[:2], lastTerm+1)
	outgrowThirdLog(s, hosts)
}

// revertTwoIntoSameTerm lets them write in the last term of the third log, which raft then takes for a part of theirs.
func revertTwoIntoSameTerm(s *scenario.Scenario, hosts []*cluster.Host) {
	raiseTerm(s, hosts[:2], revertToImages(s, hosts))
	outgrowThirdLog(s, hosts)
}

func termOf(s *scenario.Scenario, h *cluster.Host) uint64 {
	s.Helper()
	status, err := h.Client().Status(s.Context(), h.ClientURL())
	if err != nil {
		s.Fatal(err)
	}
	return status.RaftTerm
}

func raiseTerm(s *scenario.Scenario, pair []*cluster.Host, term uint64) {
	s.Helper()
	for termOf(s, s.Lab.WaitLeader(pair...)) < term {
		s.TransferLeadership(pair)
	}
}

// revertToImages returns the last term before the revert. The images have the timeline key of the third disk.
func revertToImages(s *scenario.Scenario, hosts []*cluster.Host) (lastTerm uint64) {
	d := &scenario.DataDamager{T: s.T, Lab: s.Lab}
	s.Lab.Found(hosts...)
	writeTimeline(s, hosts)
	s.WantQuorum(hosts...)
	for _, h := range hosts[:2] {
		h.Freeze()
		copyData(d, h.DataDir, h.DataDir+".image")
		h.Thaw()
	}
	s.Lab.WaitHealthy(3, hosts...)
	for _, next := range []*cluster.Host{hosts[2], hosts[1], hosts[0]} { // elections that the images lack
		makeLeader(s, next, hosts...)
	}
	lastTerm = termOf(s, hosts[0])
	writeAndCutPower(s, hosts)
	s.WantTexts(s.Elastic(hosts[2]), 0, "reason=resume-unconfirmed ") // the start after which the test lets its etcd run

	for _, h := range hosts[:2] {
		h.Wipe()
		copyData(d, h.DataDir+".image", h.DataDir)
		h.Resume()
	}
	return lastTerm
}

func writeAndCutPower(s *scenario.Scenario, hosts []*cluster.Host) {
	for range 5 {
		hosts[0].Put("key", "acknowledged")
	}
	s.WantKey(hosts[2], "acknowledged")
	hosts[2].Stop() // commits its database
	hosts[0].Kill()
	hosts[1].Kill()
}

// outgrowThirdLog writes so much that the length of the good log proves nothing.
func outgrowThirdLog(s *scenario.Scenario, hosts []*cluster.Host) {
	s.Lab.WaitLeader(hosts[:2]...)
	for n := range 60 {
		hosts[0].Put("key", fmt.Sprint(n))
	}
}

// TestNoSelfRepairUnderCorruptAlarm gives the leader a wrong value. etcd then raises CORRUPT for a sound member.
func TestNoSelfRepairUnderCorruptAlarm(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6") // has the defect txn-diverges
	s.Bootstrap(hosts...)
	writeTimeline(s, hosts)
	leader := s.Lab.WaitLeader(hosts...)
	sound := scenario.Without(hosts, leader)
	diverge(s, leader, sound[0])
	accused, _ := leader.Membership().Of(sound[0])
	s.RaiseCorruptAlarm(leader, accused.ID)

	for _, h := range []*cluster.Host{sound[0], leader} {
		t.Logf("maintain: %s", maintain(s, h))
		h.Stop()
		s.Lab.WaitLeader(scenario.Without(hosts, h)...)
		wantNoSelfRepair(s, sound[1], h)
		h.Resume()
		s.Lab.WaitLeader(hosts...)
	}
}

// diverge sends a transaction that fails on h, and succeeds on the other members.
func diverge(s *scenario.Scenario, h, other *cluster.Host) {
	s.Helper()
	h.Put("key", "first")
	h.Put("key", "second")
	c, now := h.Client(), h.Revision()
	if _, err := c.Compact(s.Context(), now); err != nil {
		s.Fatal(err)
	}

	readCompacted := clientv3.OpGet("key", clientv3.WithRev(now-1))
	_, err := c.Txn(s.Context()).Then(clientv3.OpPut("key", "third"), readCompacted).Commit()
	h.Put("other", "first")
	h.Put("other", "second")
	if h.Get("key") == other.Get("key") {
		s.Fatalf("%s has not diverged: %v", h.Name, err)
	}
}
