package restart

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
)

func TestOnlyAPassedTrialIsReused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var last host.PassedTrial
		for i, step := range []struct {
			after   time.Duration
			inputs  string
			result  error
			isTried bool
		}{
			{0, "a", errors.New("etcd has exited"), true},
			{0, "a", nil, true},
			{time.Minute, "a", nil, false},
			{0, "b", nil, true},
			{trialLifetime, "b", nil, true},
		} {
			time.Sleep(step.after)
			isTried := false
			_ = unlessPassed(&last, step.inputs, func() error {
				isTried = true
				return step.result
			})

			if isTried != step.isTried {
				t.Errorf("check %d makes a trial: %t, want %t", i+1, isTried, step.isTried)
			}
		}
	})
}

func TestCheckIsRepeatedOnlyForAChangedUnit(t *testing.T) {
	for name, c := range map[string]struct {
		generated string
		want      outcome
	}{
		"the reload changes nothing": {"", outcome{events: "reload lock restart unlock"}},
		"it changes a drop-in":       {"[Service]", outcome{"reload", 78, "does not exist"}},
	} {
		simulated(t, name, 3, func(t *testing.T, w *hosttest.World) {
			dropIn := filepath.Join(t.TempDir(), "generated.conf")
			w.Loaded.DropIns = append(w.Loaded.DropIns, dropIn)
			w.On[hosttest.Reload] = func() error { return os.WriteFile(dropIn, []byte(c.generated), 0o644) }
			lacksProgram(w)

			_, err := runLocal(t.Context(), w, Options{Checked: true})
			c.want.check(t, w, err)
		})
	}
}
