package snapshots

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

func TestAttempts(t *testing.T) {
	restarting := exit.NotNow(errors.New("the stream broke"))
	for name, c := range map[string]struct {
		isScheduled bool
		results     []error // the last one repeats
		want        int
	}{
		"a restart":         {true, []error{restarting, nil}, 2},
		"a lasting failure": {true, []error{restarting}, scheduledAttempts},
		"a refusal":         {true, []error{exit.Refused(errors.New("no permission"))}, 1},
		"a command":         {false, []error{restarting}, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			job := Job{IsScheduled: c.isScheduled, Log: &logrus.Logger{}}
			attempts := 0
			job.attempt(t.Context(), func() (backup.Saved, error) {
				attempts++
				return backup.Saved{}, c.results[min(attempts, len(c.results))-1]
			})

			if attempts != c.want {
				t.Errorf("%s: attempts = %d, want %d", name, attempts, c.want)
			}
		})
	}
}
