package etcdapi

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestAgeOfEvidence(t *testing.T) {
	for name, c := range map[string]struct{ before, suspended, after, age time.Duration }{
		"a slow probe":           {before: 2 * removalWindow},
		"suspended at its start": {suspended: time.Minute, after: time.Second, age: time.Minute + time.Second},
		"suspended at its end":   {before: time.Second, suspended: time.Minute, age: time.Minute + time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			var ahead atomic.Int64
			a := &API{wallClock: func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }}
			seen := a.timeLook(func() {
				<-time.After(c.before)
				ahead.Store(int64(c.suspended))
				<-time.After(c.after)
			})
			if age := a.wallClock().Sub(seen); age != c.age {
				t.Errorf("%s: the evidence is %s old, want %s", name, age, c.age)
			}
		})
	}
}
