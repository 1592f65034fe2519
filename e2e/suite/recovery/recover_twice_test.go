package recovery

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestRecoverTwice has two operators, each of whom has one disk and declares the others lost. Both apply their plans at
// the same time. The two hosts must never both accept writes: either neither does, and an operator has to decide, or
// only the first one does.
func TestRecoverTwice(t *testing.T) {
	slots.Parallel(t)
	for name, play := range map[string]func(one, other *scenario.QuorumLoss){"at once": atOnce, "one is late": oneIsLate} {
		t.Run(name, func(t *testing.T) {
			slots.Parallel(t)
			one, other := twoOperators(t, etcds.Some(t.Name(), etcds.Since("3.4")...)[0])
			play(one, other)
			takesWrites(one)
			takesNone(other)
			givesUp(other, one)
		})
	}
}

// twoOperators returns the same lost cluster with two plans.
func twoOperators(t *testing.T, version string) (one, other *scenario.QuorumLoss) {
	t.Helper()
	s := newRoundScenario(t, 3)
	one = killMajority(s, false, s.Lab.Hosts(3, version))
	second := *one
	second.Survivors = scenario.Without(one.Hosts, one.Survivor)[:1]
	second.Survivor = second.Survivors[0]
	one.MakePlan()
	second.MakePlan()
	return one, &second
}

// atOnce starts both etcds before either run of recover apply can check the other host.
func atOnce(one, other *scenario.QuorumLoss) {
	one.Helper()
	both := []*scenario.QuorumLoss{one, other}
	var runs []*cluster.Running
	var output []string
	for _, l := range both {
		runs = append(runs, applyAndFreeze(l))
		output = append(output, decided(l))
	}

	one.Survivor.StartWith(output[0])
	one.Lab.WaitHealthy(1, one.Survivor)
	startWhileOtherFrozen(other, one, output[1])
	for i, l := range both {
		takesNone(l)
		thaw(l, runs[i].Process)
	}

	for i, l := range both {
		l.WantExit(runs[i].Wait(), 78, "served-twice")
		takesNone(l)
	}

	other.Survivor.Stop()
	one.WantApplied(one.Apply(one.Survivor).Wait())
}

// oneIsLate starts an etcd after the other host has accepted its first write. The elastic-etcd of the late host made
// its decision before that.
func oneIsLate(one, other *scenario.QuorumLoss) {
	one.Helper()
	run, output := applyAndFreeze(other), decided(other)
	one.WantApplied(one.Recover())
	takesWrites(one)
	startWhileOtherFrozen(other, one, output)
	thaw(other, run.Process)
	other.WantExit(run.Wait(), 78, "served-twice")
}

// applyAndFreeze runs recover apply up to the point at which etcd has to start, and freezes it there.
func applyAndFreeze(l *scenario.QuorumLoss, more ...string) *cluster.Running {
	l.Helper()
	run := l.Apply(l.Survivor, append(more, l.ConfirmFlag())...)
	l.WaitRecorded(run)
	l.Lab.WaitFor("the release of its lock, which the next elastic-etcd needs", func(context.Context) error {
		dir, err := os.Open(filepath.Join(l.Survivor.DataDir, "member"))
		if err != nil {
			return err
		}
		defer dir.Close()
		return syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	})

	if err := run.TryFreeze(); err != nil {
		l.Fatal(err)
	}

	return run
}

func thaw(l *scenario.QuorumLoss, p *cluster.Process) {
	l.Helper()
	if err := p.TryThaw(); err != nil {
		l.Fatal(err)
	}
}

// decided runs elastic-etcd on the survivor, and returns the flags that it prints for etcd.
func decided(l *scenario.QuorumLoss) string {
	l.Helper()
	r := l.Elastic(l.Survivor)
	l.Want(r, 0, scenario.ResumeReasons)
	return r.Stdout
}

// startWhileOtherFrozen starts etcd while the other survivor is frozen. Otherwise etcd would learn from that survivor
// that it was removed, and exit.
func startWhileOtherFrozen(l *scenario.QuorumLoss, other *scenario.QuorumLoss, output string) {
	l.Helper()
	other.Survivor.Freeze()
	l.Survivor.StartWith(output)
	l.Lab.WaitHealthy(1, l.Survivor)
	other.Survivor.Thaw()
	l.Lab.WaitHealthy(1, other.Survivor)
}

func takesWrites(l *scenario.QuorumLoss) {
	l.Helper()
	l.Survivor.Put("after", "the recovery")
}

func takesNone(l *scenario.QuorumLoss) {
	l.Helper()
	ctx, cancel := context.WithTimeout(l.Context(), 3*time.Second)
	defer cancel()
	if err := l.Survivor.TryPut(ctx, "after", "another recovery"); err == nil {
		l.Fatalf("%s accepts writes", l.Survivor.Name)
	}
}

// givesUp restarts the host whose recovery did not win. It must not start with its data, and joins after a repair.
func givesUp(l *scenario.QuorumLoss, to *scenario.QuorumLoss) {
	l.Helper()
	h := l.Survivor
	h.Stop()
	l.Want(l.Elastic(h), 78, "recovered-twice or recovered-without-us")
	l.WantExit(l.Repair(h, "--yes"), 0, "repair-done")
	l.Boot("join-listed", h)
	l.WantPromoted(l.Promote(h))
	l.Lab.WaitHealthy(2, to.Survivor, h)
	if got := h.Get("after"); got != "the recovery" {
		l.Fatalf("got %q", got)
	}
}

// TestRecoverUnmarked kills recover apply when it has only recorded its plan. etcd starts alone, and the other hosts
// come back, which form a quorum of their old member list. They must stay down anyway, because the recovered data
// contains the recovery marker from the start.
func TestRecoverUnmarked(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := newRoundScenario(t, 3)
			l := killMajority(s, false, s.Lab.Hosts(3, version))
			l.MakePlan()
			run := l.Apply(l.Survivor, l.ConfirmFlag())
			l.WaitRecorded(run)
			if err := run.TryKill(); err != nil {
				t.Fatal(err)
			}

			l.Boot(scenario.ResumeReasons, l.Survivor)
			l.Lab.WaitHealthy(1, l.Survivor)
			left := scenario.Without(l.Hosts, l.Survivor)
			runs := []*cluster.Running{l.Start(left[0]), l.Start(left[1])}
			for _, run := range runs {
				l.Want(run.Wait(), 78, "recovered-without-us")
			}

			takesNone(l)
			l.Want(l.Elastic(l.Lab.Host(version), "-timeout=4s"), 75, "recovery-unfinished")
			l.WantExit(verify(l), 78, "recovery-unfinished")
			l.WantApplied(l.Apply(l.Survivor).Wait())
			takesWrites(l)
			if missing := missingWrites(l, l.Survivor); len(missing) > 0 {
				t.Fatalf("%d of %d acknowledged writes are lost: %q", len(missing), len(l.InWAL), missing)
			}
		})
	}
}
