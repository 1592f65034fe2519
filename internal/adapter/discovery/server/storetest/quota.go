package storetest

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

// Quota returns the quota with which the stores for Run must be configured. It allows three tokens
// of size 1. The remaining bytes are too few for any of them to grow, so each can hold only the
// later entries that its initial charge covers.
func Quota() server.Quota {
	one := server.Directory{Size: 1}.Charge()
	late := one - server.Directory{}.Charge()
	return server.Quota{Tokens: 3, Bytes: 3*one + late}
}

var addresses atomic.Uint64

func (s *suite) unusedAddress() string {
	return fmt.Sprintf("2001:db8:%x:%x::/64", uint16(time.Now().UnixNano()), addresses.Add(1))
}

// createTokenAs creates a token on behalf of an address, on the given instance.
func (s *suite) createTokenAs(at server.Store, by string, size int) (string, error) {
	token := s.unusedToken()
	return token, at.Create(s.ctx, token, server.NewToken{Size: size, By: by})
}

// quotaOfTokens checks that the number of tokens per address is limited, and that expired tokens no
// longer count.
func quotaOfTokens(s *suite) {
	by := s.unusedAddress()
	for i := range Quota().Tokens + 1 {
		token, err := s.createTokenAs(s.all[i%len(s.all)], by, 1)
		if full := i == Quota().Tokens; errors.Is(err, server.ErrQuota) != full || (err != nil) != full {
			s.Errorf("token %d: %v", i+1, err)
		}
		if err == nil && s.load(token).By != by {
			s.Errorf("it is of %q, want %q", s.load(token).By, by)
		}
	}

	if _, err := s.createTokenAs(s, s.unusedAddress(), 1); err != nil {
		s.Errorf("another address: %v", err)
	}

	if _, err := s.Expire(s.ctx, time.Now().Add(time.Hour), time.Time{}); err != nil {
		s.Fatal(err)
	}

	if _, err := s.createTokenAs(s, by, 1); err != nil {
		s.Errorf("when the others have expired: %v", err)
	}
}

// quotaRaces checks that an address cannot exceed its quota by sending concurrent requests to
// several instances.
func quotaRaces(s *suite) {
	by := s.unusedAddress()
	var all sync.WaitGroup
	var made atomic.Int64
	for i := range 12 {
		all.Go(func() {
			_, err := s.createTokenAs(s.all[i%len(s.all)], by, 1)
			if err == nil {
				made.Add(1)
			} else if !errors.Is(err, server.ErrQuota) {
				s.Error(err)
			}
		})
	}

	all.Wait()
	if n := made.Load(); n != int64(Quota().Tokens) {
		s.Errorf("%d were made", n)
	}
}

// quotaOfBytes checks that initial members are charged when the token is created, and are never
// rejected. Later entries are charged from their registration until their removal.
func quotaOfBytes(s *suite) {
	by := s.unusedAddress()
	if _, err := s.createTokenAs(s, by, 99); !errors.Is(err, server.ErrQuota) {
		s.Errorf("a token of 99: %v", err)
	}

	var list []string
	for range 3 {
		token, err := s.createTokenAs(s, by, 1)
		if err != nil {
			s.Fatal(err)
		}
		list = append(list, token)
	}

	s.put(list[0], "1")
	last := s.fill(list[0])
	for _, token := range list[1:] {
		s.put(token, "1")
	}

	other, err := s.createTokenAs(s, s.unusedAddress(), 1)
	if err != nil {
		s.Fatal(err)
	}

	s.put(other, "1")
	if err := s.registerLater(other, 2); err != nil {
		s.Errorf("a token of another address: %v", err)
	}

	for id := range last {
		if _, _, err := s.Remove(s.ctx, list[0], fmt.Sprintf("%x", id+2)); err != nil {
			s.Fatal(err)
		}
	}

	if again := s.fill(list[1]); again != last {
		s.Errorf("%d fit behind the founders, %d before", again, last)
	}
}

// fill registers later entries until the quota is reached, and returns their number.
func (s *suite) fill(token string) (n int) {
	s.Helper()
	before := s.load(token).Index
	for ; n < 1000; n++ {
		err := s.registerLater(token, n+2)
		if errors.Is(err, server.ErrQuota) {
			break
		}
		if err != nil {
			s.Fatal(err)
		}
	}

	dir := s.load(token)
	wrongIndex := dir.Index != before+uint64(n) && len(s.all) == 1
	if n == 0 || n == 1000 || len(dir.Entries) != n+1 || wrongIndex {
		s.Errorf("%d late ones fit: %+v", n, dir)
	}

	return n
}

func (s *suite) registerLater(token string, id int) error {
	value := fmt.Sprintf("late%d=http://h%d.%s:1", id, id, strings.Repeat("x", 1000))
	_, _, err := s.Register(s.ctx, token, fmt.Sprintf("%x", id), value, limit)
	return err
}

// totals checks that each token is counted once, with the number of initial members that it still
// needs.
func totals(s *suite) {
	count := func() server.Totals {
		s.Helper()
		t, err := s.Totals(s.ctx)
		if err != nil || t.Bytes <= 0 {
			s.Fatalf("%+v, %v", t, err)
		}
		return t
	}

	before := count()
	full, open := s.createToken(1), s.createToken(5)
	for _, id := range []string{"1", "2", "3"} { // the initial member, and two later hosts
		s.put(full, id)
	}

	s.put(open, "1")
	s.put(open, "2")
	var rest []string
	for range 150 { // more than fit into one etcd transaction
		rest = append(rest, s.createToken(2))
	}

	after := count()
	if after.Complete != before.Complete+1 || after.Incomplete != before.Incomplete+151 || after.Awaited != before.Awaited+3+300 {
		s.Errorf("%+v, then %+v", before, after)
	}

	for _, token := range append(rest, open) {
		if err := s.Delete(s.ctx, token); err != nil {
			s.Fatal(err)
		}
	}

	if after := count(); after.Complete != before.Complete+1 || after.Incomplete != before.Incomplete || after.Awaited != before.Awaited {
		s.Errorf("after the deletion: %+v, then %+v", before, after)
	}
}
