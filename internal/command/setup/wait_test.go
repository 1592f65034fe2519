package setup

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/generator"
)

// TestCountdown: a terminal shows one line that counts down, and a log is not flooded.
func TestCountdown(t *testing.T) {
	const line = "Making sure that the cluster does not exist yet: bootstrapping it in "
	state := generator.State{Sub: "condition", Since: time.Now(), Status: "waiting (founder-watch): watching, 4m59s left; what to do: wait"}
	for terminal, want := range map[bool]string{
		true:  line + "1m0s\r\x1b[K" + line + "59s\n",
		false: line + "1m0s\n",
	} {
		var out strings.Builder
		w := Watch{DeadAfter: time.Minute, Out: &out, Terminal: terminal}
		for _, after := range []time.Duration{0, poll, time.Second} {
			w.printProgress(w.describe(state, state.Since.Add(after)))
		}
		if w.printProgress("", ""); out.String() != want {
			t.Errorf("terminal %v: got %q, want %q", terminal, out.String(), want)
		}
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
		if _, line := w.describe(generator.State{Sub: "condition", Status: c.status}, time.Now()); !strings.HasSuffix(line, c.end) {
			t.Errorf("%+v: got %q", c, line)
		}
	}
}
