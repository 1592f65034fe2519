package recovery

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestRecoverKilled kills each process that takes part in a recovery with SIGKILL, as soon as it has done its next
// step: recover apply, the elastic-etcd that runs before etcd starts, and etcd. The next run completes the recovery. No
// acknowledged write is lost, and a member that has joined since is never removed.
func TestRecoverKilled(t *testing.T) {
	slots.Parallel(t)
	s := newRoundScenario(t, 3)
	l := killMajority(s, false, s.Lab.Hosts(3, "3.6"))
	l.MakePlan()
	h := l.Survivor
	wantConfirmationRequired(l)
	for _, name := range []string{"member.before-recovery-*.partial", "member.before-recovery-*Z", scenario.RecoveryRecord} {
		killedAt(l, l.Apply(h, l.ConfirmFlag()), name, func() bool { return has(l, h, name) })
	}

	end := endOfWAL(l)
	killedAt(l, l.Start(h), "the end of the log", func() bool { return endOfWAL(l) != end })
	l.Boot(scenario.ResumeReasons, h)
	l.Lab.WaitHealthy(1, h)
	h.Kill()
	l.Boot(scenario.ResumeReasons, h)
	killedAt(l, l.Apply(h), "the first write", func() bool { return h.TryPut(l.Context(), "after", "the recovery") == nil })
	for range 2 { // the second run has nothing to do
		l.WantApplied(l.Apply(h).Wait())
	}

	if missing := missingWrites(l, h); len(missing) > 0 {
		t.Fatalf("%d of %d acknowledged writes are lost: %q", len(missing), len(l.InWAL), missing)
	}

	rejoinsOther(l)
}

// wantConfirmationRequired checks that recover apply changes nothing unless the plan's ID is confirmed.
func wantConfirmationRequired(l *scenario.QuorumLoss) {
	l.Helper()
	l.WantFilesKept(l.Survivor, func() {
		r := l.Apply(l.Survivor).Wait()
		if r.Code != 78 || !strings.Contains(r.Stderr, "--confirm "+l.RecoveryPlan.ID) || !strings.Contains(r.Stdout, "etcd starts as the only member") {
			l.Fatalf("without the ID: %s", r)
		}
	})
}

// killedAt kills a run as soon as done reports true.
func killedAt(l *scenario.QuorumLoss, run *cluster.Running, what string, done func() bool) {
	l.Helper()
	for !done() {
		if !run.Running() && !done() {
			l.Fatalf("it exited before %s: %s", what, run.Wait())
		}
	}
	if err := run.TryKill(); err != nil {
		l.Fatal(err)
	}
	l.Logf("killed at %s, with exit code %d", what, run.Wait().Code)
}

func has(l *scenario.QuorumLoss, h *cluster.Host, pattern string) bool {
	l.Helper()
	files, err := filepath.Glob(filepath.Join(h.DataDir, pattern))
	if err != nil {
		l.Fatal(err)
	}
	return len(files) > 0
}

// endOfWAL returns a value that changes whenever something is appended to the WAL.
func endOfWAL(l *scenario.QuorumLoss) string {
	l.Helper()
	files, err := filepath.Glob(filepath.Join(l.Survivor.DataDir, "member/wal/*.wal"))
	if err != nil || len(files) == 0 {
		l.Fatalf("WAL %q, %v", files, err)
	}
	info, err := os.Stat(files[len(files)-1])
	if err != nil {
		l.Fatal(err)
	}
	return fmt.Sprint(info.Size(), info.ModTime())
}

// rejoinsOther lets a host join whose disk was declared lost but has come back. Then the first member restarts, and the
// new one must stay a member.
func rejoinsOther(l *scenario.QuorumLoss) {
	l.Helper()
	h := scenario.Without(l.Hosts, l.Survivor)[0]
	l.Want(l.Elastic(h), 78, "recovered-without-us")
	l.WantSuccess(l.Apply(h, l.ConfirmFlag()).Wait())
	if len(l.Archives(h)) != 1 {
		l.Fatalf("archives %q", l.Archives(h))
	}

	l.Boot("join-listed", h)
	l.WantPromoted(l.Promote(h))
	l.Lab.WaitHealthy(2, l.Survivor, h)
	l.Survivor.Kill()
	l.Boot(scenario.ResumeReasons, l.Survivor)
	l.Lab.WaitHealthy(2, l.Survivor, h)
	l.Lab.WaitFor("the writes on the other host", func(ctx context.Context) error {
		_, found, err := h.TryGet(ctx, l.InWAL[len(l.InWAL)-1])
		if err == nil && !found {
			err = os.ErrNotExist
		}
		return err
	})
}
