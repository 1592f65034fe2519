package rolloutexec

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestRowOfHost(t *testing.T) {
	for want, c := range map[string]struct {
		host  HostOutcome
		phase phase
	}{
		"checking":                {HostOutcome{State: rollout.NoReport}, running},
		"had not answered yet":    {HostOutcome{State: rollout.NoReport}, ended},
		"its etcd is down":        {HostOutcome{State: rollout.Ready, isDown: true}, running},
		"waiting (leader)":        {HostOutcome{State: rollout.Ready, isLeader: true}, running},
		"restarting":              {HostOutcome{State: rollout.Acting, hasPermit: true, isDown: true}, running},
		"waiting: no lock":        {HostOutcome{State: rollout.Acting, hasPermit: true, Text: "no lock"}, running},
		"done in 2.6 s":           {HostOutcome{State: rollout.Done, Took: new(joiner.Duration(2600 * time.Millisecond))}, running},
		"done earlier":            {HostOutcome{State: rollout.Done}, running},
		"failed":                  {HostOutcome{State: rollout.Failed, isDown: true}, ended},
		"cannot restart":          {HostOutcome{State: rollout.Unable, Text: "no unit"}, ended},
		"cannot restart: no unit": {HostOutcome{State: rollout.Unable, Text: "no unit"}, canceled},
	} {
		t.Run(want, func(t *testing.T) {
			if got, _ := c.host.describe(restartTask, c.phase); got != want {
				t.Errorf("the row says %q", got)
			}
		})
	}
}

func TestScreenAfterInterruption(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		ctx, interrupt := context.WithCancel(w.ctx)
		defer interrupt()
		first := w.host("b")
		w.change(func() { first.during = interrupt })

		result, err := w.host("a").command(ctx, Options{}, restartTask)

		const want = `Asked each host to restart:
  b  begun, result unknown  62
  c  not begun              63
  a  not begun              61
`
		if got := textOf(result); got != want {
			w.Errorf("the report is\n%swant\n%s", got, want)
		}

		if failed, _ := errors.AsType[*exit.Error](err); failed.Shown().Verdict != "Interrupted" {
			w.Errorf("the verdict is %q, want Interrupted", failed.Shown().Verdict)
		}

		if wrapped := exit.Errorf("nothing was changed: %w", err); !exit.IsResumable(wrapped) {
			w.Errorf("the command is not offered again after: %v", wrapped)
		}
	})
}

func TestScreenCountsTheResumedRun(t *testing.T) {
	hosts := []HostOutcome{{Name: "a", State: rollout.Unchanged, Text: "it was already done"}, {Name: "b", State: rollout.Done}, {Name: "c", State: rollout.Unchanged}}
	result := Result{Complete: true, Orders: []Outcome{{Task: restartTask, Hosts: hosts}}}
	if got := (screen.Terminal{Width: 80}).Render(RestartResult{result}); got != "Restarted 2 of 3 members.\n" {
		t.Errorf("the screen is %q", got)
	}
}

func TestWaitForTheRestartLockIsNamed(t *testing.T) {
	if got := lockWait(rollout.Step{RestartLock: &rollout.Stop{}}); got == "" {
		t.Error(`lockWait() = "" while a host has the lock, want the name of the wait`)
	}
	if got := lockWait(rollout.Step{}); got != "" {
		t.Errorf(`lockWait() = %q without a lock, want ""`, got)
	}
}
