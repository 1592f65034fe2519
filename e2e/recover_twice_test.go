package e2e

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// TestRecoverTwice has two operators, of whom each has one disk, and says that the others are
// lost. Both apply their plans at once. Never do both hosts take writes: either none does, and
// a human decides, or only the first one.
func TestRecoverTwice(t *testing.T) {
	t.Parallel()
	for name, play := range map[string]func(one, other *loss){"at once": atOnce, "one is late": oneIsLate} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			one, other := twoOperators(t, etcds.Some(t.Name(), etcds.Since("3.4")...)[0])
			play(one, other)
			one.takesWrites()
			other.takesNone()
			other.givesUp(one)
		})
	}
}

// twoOperators returns the same lost cluster with two plans.
func twoOperators(t *testing.T, version string) (one, other *loss) {
	t.Helper()
	s := siteOfRound(t, 3)
	one = s.loseQuorum(false, s.lab.Hosts(3, version))
	second := *one
	second.survivors = without(one.hosts, one.survivor)[:1]
	second.survivor = second.survivors[0]
	one.planned()
	second.planned()
	return one, &second
}

// atOnce starts both etcds before one of the operators can look at the other host.
func atOnce(one, other *loss) {
	one.Helper()
	both := []*loss{one, other}
	var runs []*cluster.Running
	var told []string
	for _, l := range both {
		runs = append(runs, l.begins())
		told = append(told, l.decided())
	}
	one.survivor.StartWith(told[0])
	one.lab.WaitHealthy(1, one.survivor)
	other.startsBeside(one, told[1])
	for i, l := range both {
		l.takesNone()
		l.thaw(runs[i].Process)
	}
	for i, l := range both {
		l.wantEnd(runs[i].Wait(), 78, "served-twice")
		l.takesNone()
	}
	other.survivor.Stop()
	one.wantApplied(one.apply(one.survivor).Wait())
}

// oneIsLate starts an etcd after the other host has taken its first write. Its elastic-etcd
// has looked before.
func oneIsLate(one, other *loss) {
	one.Helper()
	run, told := other.begins(), other.decided()
	one.wantApplied(one.recovered())
	one.takesWrites()
	other.startsBeside(one, told)
	other.thaw(run.Process)
	other.wantEnd(run.Wait(), 78, "served-twice")
}

// begins applies the plan until etcd has to start. The run is frozen then.
func (l *loss) begins(more ...string) *cluster.Running {
	l.Helper()
	run := l.apply(l.survivor, append(more, l.confirmed())...)
	l.waitRecorded(run)
	l.lab.WaitFor("the end of its lock, which the next elastic-etcd needs", func(context.Context) error {
		dir, err := os.Open(filepath.Join(l.survivor.DataDir, "member"))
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

func (l *loss) thaw(p *cluster.Process) {
	l.Helper()
	if err := p.TryThaw(); err != nil {
		l.Fatal(err)
	}
}

// decided returns what elastic-etcd tells etcd.
func (l *loss) decided() string {
	l.Helper()
	r := l.elastic(l.survivor)
	l.want(r, 0, resume)
	return r.Stdout
}

// startsBeside starts etcd while the other one does not answer. Otherwise it learns there that
// it was removed, and ends.
func (l *loss) startsBeside(other *loss, told string) {
	l.Helper()
	other.survivor.Freeze()
	l.survivor.StartWith(told)
	l.lab.WaitHealthy(1, l.survivor)
	other.survivor.Thaw()
	l.lab.WaitHealthy(1, other.survivor)
}

func (l *loss) takesWrites() {
	l.Helper()
	l.survivor.Put("after", "the recovery")
}

func (l *loss) takesNone() {
	l.Helper()
	ctx, cancel := context.WithTimeout(l.Context(), 3*time.Second)
	defer cancel()
	if err := l.survivor.TryPut(ctx, "after", "another recovery"); err == nil {
		l.Fatalf("%s takes writes", l.survivor.Name)
	}
}

// givesUp restarts the host that has lost. It does not start with its data, and joins after a
// repair.
func (l *loss) givesUp(to *loss) {
	l.Helper()
	h := l.survivor
	h.Stop()
	l.want(l.elastic(h), 78, "recovered-twice or recovered-without-us")
	l.wantEnd(l.repair(h, "--yes"), 0, "repair-done")
	l.boot("join-listed", h)
	l.wantPromoted(l.promote(h))
	l.lab.WaitHealthy(2, to.survivor, h)
	if got := h.Get("after"); got != "the recovery" {
		l.Fatalf("got %q", got)
	}
}

// TestRecoverUnmarked kills recover apply before it has done more than to record its plan.
// etcd starts alone, and the others come back, a quorum of their old list. They stay down
// all the same: the recovered data has the mark from its first moment.
func TestRecoverUnmarked(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := siteOfRound(t, 3)
			l := s.loseQuorum(false, s.lab.Hosts(3, version))
			l.planned()
			run := l.apply(l.survivor, l.confirmed())
			l.waitRecorded(run)
			if err := run.TryKill(); err != nil {
				t.Fatal(err)
			}
			l.boot(resume, l.survivor)
			l.lab.WaitHealthy(1, l.survivor)
			left := without(l.hosts, l.survivor)
			runs := []*cluster.Running{l.start(left[0]), l.start(left[1])}
			for _, run := range runs {
				l.want(run.Wait(), 78, "recovered-without-us")
			}
			l.takesNone()
			l.want(l.elastic(l.lab.Host(version), "-timeout=4s"), 75, "recovery-unfinished")
			l.wantEnd(l.verify(), 78, "recovery-unfinished")
			l.wantApplied(l.apply(l.survivor).Wait())
			l.takesWrites()
			if missing := l.missing(l.survivor); len(missing) > 0 {
				t.Fatalf("%d of %d acknowledged writes are lost: %q", len(missing), len(l.held), missing)
			}
		})
	}
}
