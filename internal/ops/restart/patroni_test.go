package restart

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestOldPatroni(t *testing.T) {
	type scene struct {
		*hosttest.World
		patroni *hosttest.Patroni
		options *Options
	}
	const pause = "patronictl -c FILE pause --wait pg1"
	for name, c := range map[string]struct {
		change  func(scene)
		refused bool
		says    string
	}{
		"not paused":          {func(scene) {}, true, pause},
		"a dry run":           {func(s scene) { s.options.DryRun = true }, true, pause},
		"paused":              {func(s scene) { s.patroni.Paused = true }, false, "resume --wait pg1"},
		"with the fix":        {func(s scene) { s.patroni.Version = "4.0.8" }, false, ""},
		"auth is off":         {func(s scene) { s.patroni.AuthOff = true }, false, ""},
		"ignored":             {func(s scene) { s.options.ProtectPatroni = false }, false, pause},
		"keys cannot be read": {func(s scene) { s.patroni.Unreadable = errors.New("permission denied") }, false, "permission denied"},
		"an alarm":            {func(s scene) { s.Member(2).Alarms = []string{"NOSPACE"} }, false, pause},
		"etcd hangs":          {func(s scene) { s.Down(1) }, false, pause},
		"etcd is stopped":     {func(s scene) { s.Down(1); s.Loaded.Up, s.Disk.Running = false, false }, false, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := hosttest.New(t, 3)
			o := Options{ProtectPatroni: true}
			c.change(scene{w, w.AddPatroni(t, "4.0.7"), &o})
			_, err := Run(t.Context(), w.Host, w.Unit, o)
			said, restarted := fmt.Sprint(err, &w.Log), strings.Contains(w.Events(), "restart")
			refused := err != nil && exit.Code(err) == joiner.ExitNeedsHuman
			if refused != c.refused || restarted == c.refused || !strings.Contains(said, c.says) || (c.says == "" && strings.Contains(said, "Patroni")) {
				t.Errorf("%s: after %q: %s", name, w.Events(), said)
			}
		})
	}
}
