package storetest

import (
	"errors"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

const day = 24 * time.Hour

// touches checks that the last use is stored with the precision of a day, and does not change the
// index. A registration counts as a use.
func touches(s *suite) {
	token := s.createToken(1)
	today := server.UseDay(time.Now())
	s.put(token, "1")
	before := s.load(token)
	if before.Used.Before(today) || before.Used.After(today.Add(day)) { // midnight may pass
		s.Errorf("a new token was used on %v", before.Used)
	}

	old := today.Add(-100 * day)
	for _, at := range s.all {
		if err := at.Touch(s.ctx, token, old.Add(13*time.Hour)); err != nil {
			s.Error(err)
		}
	}

	if after := s.load(token); !after.Used.Equal(old) || after.Index != before.Index || after.Created != before.Created || len(after.Entries) != 1 {
		s.Errorf("%+v, was %+v", after, before)
	}

	s.put(token, "2")
	if after := s.load(token); after.Used.Before(today) {
		s.Errorf("a registration is no use: %v", after.Used)
	}

	if err := s.Touch(s.ctx, s.unusedToken(), old); !errors.Is(err, server.ErrUnknownToken) {
		s.Errorf("no such token: %v", err)
	}
}

// idle checks that only complete tokens without a recent use expire, and that they then no longer
// count against the quota.
func idle(s *suite) {
	now := time.Now()
	by := s.unusedAddress()
	var list []string
	for range Quota().Tokens {
		token, err := s.createTokenAs(s, by, 1)
		if err != nil {
			s.Fatal(err)
		}
		list = append(list, token)
	}

	unused := list[0]
	used := list[1]
	open := list[2]
	s.put(unused, "1")
	s.put(unused, "2")
	s.put(used, "1")
	for token, ago := range map[string]int{unused: 400, used: 364, open: 400} {
		if err := s.Touch(s.ctx, token, now.Add(-time.Duration(ago)*day)); err != nil {
			s.Fatal(err)
		}
	}

	if n, err := s.Expire(s.ctx, time.Time{}, time.Time{}); n != 0 || err != nil {
		s.Errorf("without an age: %d, %v", n, err)
	}

	if n, err := s.Expire(s.ctx, time.Time{}, now.Add(-365*day)); n != 1 || err != nil {
		s.Errorf("%d have expired, %v", n, err)
	}

	if _, err := s.Load(s.ctx, unused); !errors.Is(err, server.ErrUnknownToken) {
		s.Errorf("the unused one: %v", err)
	}

	s.load(used)
	s.load(open)
	if _, err := s.createTokenAs(s, by, 1); err != nil {
		s.Errorf("a token in its place: %v", err)
	}
}

// alive checks that all instances agree on when the last long downtime ended.
func alive(s *suite) {
	start := time.Now().Add(1000 * day).Truncate(time.Second) // later than in all other tests
	since := start
	for _, c := range []struct {
		at   time.Duration
		anew bool
	}{{0, true}, {day, false}, {6 * day, false}, {12 * day, false}, {30 * day, true}, {31 * day, false}, {5 * day, true}, {6 * day, false}} {
		now := start.Add(c.at)
		if c.anew {
			since = now
		}
		for _, at := range s.all {
			if got, err := at.Alive(s.ctx, now); !got.Equal(since) || err != nil {
				s.Errorf("after %v: since %v, %v; want %v", c.at, got, err, since)
			}
		}
	}
}
