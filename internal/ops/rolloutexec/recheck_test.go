package rolloutexec

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

var restartEach = rollout.Task{Verb: rollout.Restart}

// All hosts report ready before the first permit. Each row then changes host c while b restarts.
func TestHostChecksAgainBeforeItActs(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fakeHost)
		says   string
	}{
		"its next start would fail": {func(h *fakeHost) { h.unable = errors.New("no program") }, `host "c" cannot restart: no program`},
		"it has got another secret": {func(h *fakeHost) { h.keys = twoKeys }, "not signed with the secret bbbbbbbb"},
		"it cannot record its step": {func(h *fakeHost) {
			if err := os.MkdirAll(filepath.Join(string(h.disk), "last.json", "in the way"), 0o755); err != nil {
				h.w.Error(err)
			}
		}, `host "c" cannot restart: record the`},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, "abc", func(w *world) {
				b, h := w.host("b"), w.host("c")
				w.change(func() { b.during = func() { w.change(func() { c.change(h) }) } })
				w.restartAll("a", 78, c.says)
				w.wantStopped("b")
			})
		})
	}
}

func TestHostThatNeedsNoRestartAnyMoreIsSkipped(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		b, c := w.host("b"), w.host("c")
		w.change(func() { b.changed, c.changed, b.during = true, true, func() { w.change(func() { c.changed = false }) } })
		_, err := b.command(w.ctx, Options{}, rollout.Task{Verb: rollout.Restart, IfChanged: true})
		w.wantError(err, 0)
		w.wantStopped("b")
	})
}

func TestPatroniIsCheckedBeforeEachPermit(t *testing.T) {
	exposed := patroni.Verdict{Exposed: []patroni.Cluster{{Dir: "/service/pg1", Scope: "pg1"}}}
	for name, c := range map[string]struct {
		dryRun  bool
		stopped string // the hosts after whose restart Patroni gives the verdict or the error
		verdict patroni.Verdict
		err     error
		code    int
	}{
		"it is not paused":  {verdict: exposed, code: 78},
		"in a dry run":      {dryRun: true, verdict: exposed, code: 78},
		"it is resumed":     {stopped: "b", verdict: exposed, code: 78},
		"it cannot be read": {stopped: "bc", err: errors.New("no leader"), code: 75},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, "abc", func(w *world) {
				s, err := w.host("a").begin(w.ctx, Options{DryRun: c.dryRun})
				w.wantError(err, 0)
				s.IgnorePatroni = false
				s.checkPatroni = func(context.Context, joiner.Cluster, joiner.Version) (v patroni.Verdict, err error) {
					w.change(func() {
						if len(w.stopped) >= len(c.stopped) {
							v, err = c.verdict, c.err
						}
					})
					return v, err
				}

				err = s.Run(w.ctx, restartEach)
				s.End(w.ctx, err)
				w.wantError(err, c.code, "--ignore-patroni")
				w.wantStopped(c.stopped)
			})
		})
	}
}

// brokenPart is the handler of the coordinating host in a dry run.
type brokenPart struct{ Handler }

func (brokenPart) Check(context.Context, rollout.Task) (bool, error) {
	return true, errors.New("no program")
}

func TestDryRunFindsWhatThisHostSees(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		a, c := w.host("a"), w.host("c")
		_, err := a.command(w.ctx, Options{DryRun: true, OwnHandler: brokenPart{}}, restartEach)
		w.wantError(err, 78, "no program")
		w.change(func() { c.down = true })
		_, err = a.command(w.ctx, Options{DryRun: true}, restartEach)
		w.wantError(err, 75, `host "c" is down`)
		w.change(func() { c.down, c.learner = false, true })
		_, err = a.command(w.ctx, Options{DryRun: true}, restartEach)
		w.wantError(err, 78, "--yes")
	})
}

func TestNoHostActsDuringCheckAll(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		s, err := w.host("a").begin(w.ctx, Options{})
		w.wantError(err, 0)
		w.wantError(s.CheckAll(w.ctx, rollout.Task{Verb: rollout.Drop, Secret: "no ID"}), 2)
		w.wantError(s.CheckAll(w.ctx, rollout.Task{Verb: rollout.Drop, Secret: "aaaaaaaa"}), 78, "too old")
		w.wantError(s.CheckAll(w.ctx, restartEach), 0)
		s.End(w.ctx, nil)
		w.wantStopped("")
	})
}

func TestMaintainDoesNotActInADryRun(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		c := w.host("c")
		c.stopTimer()
		w.running.Go(func() {
			f := participation{DryRun: true, RecordAction: func(string, ...any) {}, store: fakeStore{c}, keys: c.bothKeys(), log: quiet(), disk: c.disk,
				rule: rollout.Host{Cluster: c.status().Cluster.ID, Member: c.id}}
			for sleep.For(w.ctx, period) {
				if err := f.participate(w.ctx); err != nil {
					w.Error(err)
				}
			}
		})

		w.restartAll("a", 75, `host "c" has not answered`)
		w.wantStopped("")
	})
}
