package patroni

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/joiner"
)

// renewing is a store in which primaries renew their leader keys every 10 seconds.
type renewing struct {
	*keys
	first      map[string]time.Time // the next renewal of each leader key
	unreadable error
}

// newRenewing returns a store with one cluster for each of these times until a renewal.
func newRenewing(next ...time.Duration) *renewing {
	r := &renewing{keys: &keys{values: map[string]string{}}, first: map[string]time.Time{}}
	for i, d := range next {
		dir := fmt.Sprint("/service/pg", i)
		r.values[dir+"/members/a"], r.values[dir+"/leader"] = node("4.1.5", false), "a"
		r.first[dir+"/leader"] = time.Now().Add(d)
	}
	return r
}

func (r *renewing) TimeToLive(_ context.Context, _ joiner.ID, key string) (time.Duration, error) {
	const loopWait, ttl = 10 * time.Second, 30 * time.Second
	if _, exists := r.values[key]; !exists {
		return 0, nil
	}

	age := (time.Since(r.first[key]) + loopWait) % loopWait
	return (ttl - age).Truncate(time.Second), r.unreadable
}

// statusOfOne returns the status of a healthy cluster whose only member is this host's.
func statusOfOne(release string) joiner.Status {
	m := joiner.Member{ID: 1, Name: "n1", ClientURLs: []string{"https://192.0.2.1:2379"}}
	m.Details.Version, m.Health.Following = release, true
	return joiner.Status{Self: m.ID, Quorum: true, Cluster: joiner.Cluster{ID: 9, Leader: m.ID, Members: []joiner.Member{m}}}
}

func TestAwaitRenewals(t *testing.T) {
	const s = time.Second
	usual := func(*renewing, *joiner.Member) {}
	for name, c := range map[string]struct {
		next   []time.Duration
		change func(*renewing, *joiner.Member)
		want   time.Duration
	}{
		"no Patroni":                {nil, usual, 0},
		"one cluster":               {[]time.Duration{7 * s}, usual, 7 * s},
		"two renewals close by":     {[]time.Duration{3 * s, 5 * s}, usual, 5 * s},
		"the longer gap comes next": {[]time.Duration{2 * s, 9 * s}, usual, 12 * s},
		"no gap is long enough":     {[]time.Duration{2 * s, 5 * s, 9 * s}, usual, 20 * s},

		"etcd has the fix":     {[]time.Duration{7 * s}, func(_ *renewing, m *joiner.Member) { m.Details.Version = "3.5.18" }, 0},
		"the member is broken": {[]time.Duration{7 * s}, func(_ *renewing, m *joiner.Member) { m.Health = joiner.Health{} }, 0},
		"there is no leader":   {[]time.Duration{7 * s}, func(r *renewing, _ *joiner.Member) { delete(r.values, "/service/pg0/leader") }, 0},
		"Patroni is paused": {[]time.Duration{7 * s}, func(r *renewing, _ *joiner.Member) {
			r.values["/service/pg0/config"], r.values["/service/pg0/members/a"] = `{"pause":true}`, node("4.1.5", true)
		}, 0},
		"the keys are unreadable": {[]time.Duration{7 * s}, func(r *renewing, _ *joiner.Member) { r.broken = errors.New("denied") }, 0},
		"the lease is unreadable": {[]time.Duration{7 * s}, func(r *renewing, _ *joiner.Member) { r.unreadable = errors.New("denied") }, 20 * s},
		"loop_wait is forged": {[]time.Duration{7 * s}, func(r *renewing, _ *joiner.Member) {
			r.values["/service/pg0/config"], r.unreadable = `{"ttl":80000,"loop_wait":70000}`, errors.New("denied")
		}, maxRenewalWait},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := newRenewing(c.next...)
				status := statusOfOne("3.5.16")
				c.change(store, &status.Cluster.Members[0])
				log := logrus.New()
				log.SetOutput(io.Discard)

				began := time.Now()
				Checker{API: store, Log: log}.AwaitRenewals(t.Context(), status)
				if got := time.Since(began); got != c.want {
					t.Errorf("it waits for %s, want %s", got, c.want)
				}
			})
		})
	}
}
