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

// TestRecoverTwice has two operators, of whom each has one disk, and says that the others are
// lost. Both apply their plans at once. Never do both hosts take writes: either none does, and
// a human decides, or only the first one.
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
	s := siteOfRound(t, 3)
	one = killMajority(s, false, s.Lab.Hosts(3, version))
	second := *one
	second.Survivors = scenario.Without(one.Hosts, one.Survivor)[:1]
	second.Survivor = second.Survivors[0]
	one.MakePlan()
	second.MakePlan()
	return one, &second
}

// atOnce starts both etcds before one of the operators can look at the other host.
func atOnce(one, other *scenario.QuorumLoss) {
	one.Helper()
	both := []*scenario.QuorumLoss{one, other}
	var runs []*cluster.Running
	var told []string
	for _, l := range both {
		runs = append(runs, begins(l))
		told = append(told, decided(l))
	}
	one.Survivor.StartWith(told[0])
	one.Lab.WaitHealthy(1, one.Survivor)
	startsBeside(other, one, told[1])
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

// oneIsLate starts an etcd after the other host has taken its first write. Its elastic-etcd
// has looked before.
func oneIsLate(one, other *scenario.QuorumLoss) {
	one.Helper()
	run, told := begins(other), decided(other)
	one.WantApplied(one.Recover())
	takesWrites(one)
	startsBeside(other, one, told)
	thaw(other, run.Process)
	other.WantExit(run.Wait(), 78, "served-twice")
}

// begins applies the plan until etcd has to start. The run is frozen then.
func begins(l *scenario.QuorumLoss, more ...string) *cluster.Running {
	l.Helper()
	run := l.Apply(l.Survivor, append(more, l.ConfirmFlag())...)
	l.WaitRecorded(run)
	l.Lab.WaitFor("the end of its lock, which the next elastic-etcd needs", func(context.Context) error {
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

// decided returns what elastic-etcd tells etcd.
func decided(l *scenario.QuorumLoss) string {
	l.Helper()
	r := l.Elastic(l.Survivor)
	l.Want(r, 0, scenario.ResumeReasons)
	return r.Stdout
}

// startsBeside starts etcd while the other one does not answer. Otherwise it learns there that
// it was removed, and ends.
func startsBeside(l *scenario.QuorumLoss, other *scenario.QuorumLoss, told string) {
	l.Helper()
	other.Survivor.Freeze()
	l.Survivor.StartWith(told)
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
		l.Fatalf("%s takes writes", l.Survivor.Name)
	}
}

// givesUp restarts the host that has lost. It does not start with its data, and joins after a
// repair.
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

// TestRecoverUnmarked kills recover apply before it has done more than to record its plan.
// etcd starts alone, and the others come back, a quorum of their old list. They stay down
// all the same: the recovered data has the mark from its first moment.
func TestRecoverUnmarked(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := siteOfRound(t, 3)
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
