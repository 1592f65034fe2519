package restart

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
)

func TestHoldAnswersLikeRestart(t *testing.T) {
	const pause = "pause --wait pg1"
	old := hosttest.Patroni{Version: "3.0.2"}
	paused := hosttest.Patroni{Version: "3.0.2", Paused: true}
	protect := HoldOptions{ProtectPatroni: true}
	for name, c := range map[string]struct {
		patroni hosttest.Patroni
		options HoldOptions
		want    outcome
		says    string
	}{
		"old":                {old, HoldOptions{}, outcome{events: "lock"}, pause},
		"old and protected":  {old, protect, outcome{"", 78, pause}, pause},
		"paused":             {paused, protect, outcome{events: "lock"}, "resume --wait pg1"},
		"with the fix":       {hosttest.Patroni{Version: "4.1.1"}, protect, outcome{events: "lock"}, ""},
		"auth is off":        {hosttest.Patroni{Version: "3.0.2", AuthOff: true}, protect, outcome{events: "lock"}, ""},
		"a release":          {old, HoldOptions{Release: true, ProtectPatroni: true}, outcome{}, ""},
		"keys are not known": {hosttest.Patroni{Unreadable: errInjected}, HoldOptions{}, outcome{events: "lock"}, "pause it"},
	} {
		simulated(t, name, 3, func(t *testing.T, w *hosttest.World) {
			*w.AddPatroni(t, "") = c.patroni
			_, err := Hold(t.Context(), w.Host, w.Unit, c.options)
			c.want.check(t, w, err)
			said := fmt.Sprint(err, &w.Log)
			if !strings.Contains(said, c.says) || strings.Contains(said, "Patroni") != (c.says != "") {
				t.Errorf("hold says %s, want %q", said, c.says)
			}
		})
	}
}

func TestHoldReleasesTheLockIfPatroniWasResumed(t *testing.T) {
	simulated(t, "during the wait", 3, func(t *testing.T, w *hosttest.World) {
		p := w.AddPatroni(t, "3.0.2")
		p.Paused = true
		w.On["lock"] = func() error { p.Paused = false; return nil }
		_, err := Hold(t.Context(), w.Host, w.Unit, HoldOptions{ProtectPatroni: true})
		outcome{"lock unlock", 78, "may demote"}.check(t, w, err)
	})
}
