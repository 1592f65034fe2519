package setup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestCountdown: a line that counts down does not flood a log.
func TestCountdown(t *testing.T) {
	const line = "Making sure that the cluster is new: bootstrapping it in "
	state := generator.State{Sub: "condition", Since: time.Now(), Status: "waiting (founder-watch): watching, 4m59s left; what to do: wait"}

	var out strings.Builder
	w := Watch{DeadAfter: time.Minute, progress: progress{out: &out}}
	for _, after := range []time.Duration{0, poll, time.Second} {
		w.progress.show(w.describe(state, state.Since.Add(after)))
	}

	if want := line + "1m0s or sooner\n"; out.String() != want {
		t.Errorf("the log has %q, want %q", out.String(), want)
	}
}

// TestAdvice: the progress line points out a missing --new. It gives no advice while a replacement is proceeding
// normally.
func TestAdvice(t *testing.T) {
	for _, c := range []struct {
		status   string
		lacksNew bool
		end      string
	}{
		{"waiting (unreachable): no member answers; what to do: start them", true, "run setup again with --new"},
		{"waiting (unreachable): no member answers; what to do: start them", false, "what to do: start them"},
		{"waiting (no-quorum): no quorum; what to do: start them", true, "what to do: start them"},
		{"waiting (watch-members): watching n3, 4m left; what to do: try again", true, "watching n3"},
	} {
		w := Watch{LacksNew: c.lacksNew}
		if line := w.describe(generator.State{Sub: "condition", Status: c.status}, time.Now()).String(); !strings.HasSuffix(line, c.end) {
			t.Errorf("%+v: got %q", c, line)
		}
	}
}

// promoteUnit stands in for systemd. Starting the unit puts it into the state next.
type promoteUnit struct {
	state, next generator.State
	refusal     error
	starts      int
}

func (u *promoteUnit) State(context.Context, string) (generator.State, error) { return u.state, nil }

func (u *promoteUnit) StartPromotion(context.Context, string) error {
	u.starts++
	u.state = u.next
	return u.refusal
}

func TestOnlyAVoterSucceeds(t *testing.T) {
	const never = time.Hour
	full := generator.State{Active: "active", Status: "waiting (promote-full): cluster c1 is full, 3m left"}
	failed := generator.State{Active: "failed", Status: "refused: not a member"}
	for name, c := range map[string]struct {
		unit         promoteUnit
		votesAfter   time.Duration
		code, starts int
		says         string
	}{
		"a voter":            {promoteUnit{}, 0, 0, 0, ""},
		"a large snapshot":   {promoteUnit{state: generator.State{Active: "active"}}, 2 * time.Minute, 0, 0, ""},
		"nothing promotes":   {promoteUnit{}, time.Second, 0, 1, ""},
		"no free slot":       {promoteUnit{state: full}, never, 75, 0, "cluster c1 is full"},
		"systemd refuses":    {promoteUnit{refusal: errors.New("invalid status code")}, never, 75, 1, "invalid status code"},
		"the unit is masked": {promoteUnit{state: generator.State{Load: "masked"}}, never, 75, 0, "is masked"},
		"promote is refused": {promoteUnit{state: failed, next: failed}, never, 78, 1, "not a member"},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			w := Watch{Unit: etcdUnit, progress: progress{out: io.Discard}, IsVoter: func(context.Context) bool { return time.Since(began) >= c.votesAfter }}
			err := w.awaitVoter(t.Context(), &c.unit, began.Add(6*time.Minute))
			if exit.Code(err) != c.code || c.unit.starts != c.starts || !strings.Contains(fmt.Sprint(err), c.says) {
				t.Errorf("%s: exit code %d after %d starts: %v", name, exit.Code(err), c.unit.starts, err)
			}
		})
	}
}

func TestACrashIsNoSuccess(t *testing.T) {
	up := generator.State{Active: "active", Invocation: "1"}
	for _, now := range []generator.State{up, {Active: "failed", Invocation: "1"}, {Active: "active", Invocation: "2"}} {
		if got := isStillActive(t.Context(), &promoteUnit{state: now}, etcdUnit, up); got != (now == up) {
			t.Errorf("%+v: got %v", now, got)
		}
	}
}

func TestOnlyAVoterWaitsForAMajority(t *testing.T) {
	for _, m := range []joiner.Member{{ID: 1}, {ID: 1, Learner: true}, {ID: 2}} {
		text := waitingText(joiner.Disk{MemberID: 1, Members: []joiner.Member{m}}, "At n3, nothing answers.")
		if isVoter := m.ID == 1 && !m.Learner; strings.Contains(text, "majority") != isVoter {
			t.Errorf("%+v: got %q", m, text)
		}
	}
}

func TestWaitNamesAnotherSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const reason = "10.0.0.1 has another secret than this host"
		w := Watch{AwaitedHosts: func(context.Context) cause { return otherSecrets([]string{"https://10.0.0.1:2380"}) }}
		state := generator.State{Sub: "condition", Status: "waiting (founders-unproven): missing; what to do: wait"}
		for w.obstacles.text == "" {
			w.refreshObstacles(t.Context(), state)
			time.Sleep(poll) // of the fake clock
		}

		if got := w.describe(state, time.Now()); got.form.Verdict != reason || !got.isUrgent {
			t.Errorf("the phase is %+v, want %q at once", got, reason)
		}

		w.refreshObstacles(t.Context(), generator.State{Sub: "start"})
		if w.obstacles.text != "" {
			t.Errorf("the next state has the obstacles %q, want none", w.obstacles.text)
		}
	})
}
