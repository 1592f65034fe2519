package server

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/registry"
)

// TestSpan formats and parses a Span, the service's uptime.
func TestSpan(t *testing.T) {
	now := time.Unix(1e9, 0).UTC()
	for _, text := range []string{"", (Span{now, now.Add(time.Hour)}).String()} {
		if s, err := ParseSpan(text); err != nil || text != "" && s.String() != text {
			t.Errorf("%q: %v, %v", text, s, err)
		}
	}
	for _, text := range []string{"x", "2001-09-09T01:46:40Z", "2001-09-09T01:46:40Z x", " "} {
		if s, err := ParseSpan(text); err == nil || s != (Span{}) {
			t.Errorf("%q: %v", text, s)
		}
	}
}

// TestExpireOnce: no complete token expires before the service has been running for the idle time,
// whatever the clock says. The same holds if the uptime is unknown.
func TestExpireOnce(t *testing.T) {
	f, err := Open(filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	const age = 60 * useDay
	now := time.Now()
	ages := Ages{Idle: age}
	token := registry.NewToken()
	if err := f.Create(t.Context(), token, NewToken{Size: 1}); err != nil {
		t.Fatal(err)
	}

	if _, _, err := f.Register(t.Context(), token, "1", "a=http://a:1", 10); err != nil {
		t.Fatal(err)
	}

	round := func(at time.Duration, want int) {
		t.Helper()
		if n, err := expireOnce(t.Context(), f, ages, now.Add(at)); n != want || err != nil {
			t.Fatalf("after %v: %d have expired, %v", at, n, err)
		}
	}

	round(0, 0)
	round(10*365*useDay, 0) // after a long downtime, or with a wrong clock
	round(useDay, 0)
	for at := 2 * useDay; at < age; at += 5 * useDay {
		round(at, 0)
	}

	ages.Idle = 0
	round(age+2*useDay, 0)
	ages.Idle = age
	round(age+2*useDay, 1)
}

// usedStore is a store in which the test sets the day of a token's last use, and observes the calls of Touch.
type usedStore struct {
	Store
	day     time.Time
	err     error
	touched chan time.Time
}

func (u *usedStore) Load(ctx context.Context, token string) (Directory, error) {
	dir, err := u.Store.Load(ctx, token)
	dir.Used = u.day
	return dir, err
}

func (u *usedStore) Touch(_ context.Context, _ string, at time.Time) error {
	u.touched <- at
	return u.err
}

// TestTheFirstReadOfADayIsRecorded: only the first read of a day is recorded, in the
// background. The reader gets an answer even if that fails.
func TestTheFirstReadOfADayIsRecorded(t *testing.T) {
	reports := make(chan error, 10)
	s := startService(t, Options{Report: func(err error) { reports <- err }, PollTimeout: time.Millisecond})
	store := &usedStore{Store: s.store, touched: make(chan time.Time)}
	s.srv.store = store
	s.srv.broadcasts.store = store
	token := s.newToken("1")
	read := func(query string, day time.Time, recorded bool) {
		t.Helper()
		store.day = day
		if re := s.do("GET", token+query, nil); re.status != 200 {
			t.Errorf("%s: %d %s", query, re.status, re.body)
		}

		s.srv.uses.mu.Lock()
		underway := s.srv.uses.inProgress[token[1:]]
		s.srv.uses.mu.Unlock()
		if underway != recorded {
			t.Errorf("used on %v: recorded %v, want %v", day, underway, recorded)
		}

		if !underway {
			return
		}

		<-store.touched
		for end := time.Now().Add(patience); ; time.Sleep(time.Millisecond) {
			if s.srv.uses.begin(token[1:]) {
				s.srv.uses.end(token[1:])
				return
			}
			if time.Now().After(end) {
				t.Fatal("it is still under way")
			}
		}
	}

	now := time.Now()
	read("", now.Add(-50*useDay), false) // the token is incomplete
	s.put(token+"/1", "a=http://a:1")
	read("", UseDay(now).Add(useDay), false) // midnight may pass
	for _, query := range []string{"", "/1", "/_config/size", "?wait=true&recursive=true&waitIndex=9"} {
		read(query, now.Add(-2*useDay), true)
	}

	read("", time.Time{}, true)
	read("", now.Add(100*useDay), true) // from a wrong clock
	store.err = errors.New("broken")
	read("", time.Time{}, true)
	read("", time.Time{}, true)
	if err := <-reports; !errors.Is(err, store.err) || len(reports) != 0 {
		t.Errorf("reported %v, and %d more", err, len(reports))
	}
}
