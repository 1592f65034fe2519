package restart

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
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
