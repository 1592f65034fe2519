package storetest

import (
	"bytes"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

// deletes checks that a deleted token has no entries left, and no longer counts against the quota.
// It also checks that the secret is stored unchanged.
func deletes(s *suite) {
	by := s.unusedAddress()
	secret := bytes.Repeat([]byte{0, 'x', 0xff, '\n'}, 8)
	var list []string
	for range Quota().Tokens {
		token := s.unusedToken()
		if err := s.Create(s.ctx, token, server.NewToken{Size: 1, By: by, Secret: secret}); err != nil {
			s.Fatal(err)
		}
		s.put(token, "1")
		s.put(token, "2")
		list = append(list, token)
	}

	if dir := s.load(list[0]); !bytes.Equal(dir.Secret, secret) || dir.By != by {
		s.Errorf("kept: %q, by %q", dir.Secret, dir.By)
	}

	if dir := s.load(s.createToken(1)); len(dir.Secret) != 0 || dir.By != "" {
		s.Errorf("a token without a secret has %q, by %q", dir.Secret, dir.By)
	}

	waiting := make(chan error, 1)
	index := s.load(list[0]).Index
	go func() { waiting <- s.Wait(s.ctx, list[0], index) }()
	if err := s.all[len(s.all)-1].Delete(s.ctx, list[0]); err != nil {
		s.Fatal(err)
	}

	if err := <-waiting; !errors.Is(err, server.ErrUnknownToken) {
		s.Errorf("who waited: %v", err)
	}

	results := map[string]error{
		"load":    s.err(s.Load(s.ctx, list[0])),
		"again":   s.Delete(s.ctx, list[0]),
		"no such": s.Delete(s.ctx, s.unusedToken()),
	}
	for what, err := range results {
		if !errors.Is(err, server.ErrUnknownToken) {
			s.Errorf("%s: %v", what, err)
		}
	}

	if dir := s.load(list[1]); len(dir.Entries) != 2 {
		s.Errorf("another token: %+v", dir)
	}

	if _, err := s.createTokenAs(s, by, 1); err != nil {
		s.Errorf("a token in its place: %v", err)
	}
}

func (s *suite) err(_ server.Directory, err error) error { return err }

// deleteRaces deletes a token while members register. No entries may be left, and the deletion must
// succeed, and release the quota, exactly once.
func deleteRaces(s *suite) {
	by := s.unusedAddress()
	for range 10 {
		token, err := s.createTokenAs(s, by, 1)
		if err != nil {
			s.Fatal(err)
		}
		var all sync.WaitGroup
		var deleted atomic.Int64
		for i, at := range s.all {
			all.Go(func() {
				if err := at.Delete(s.ctx, token); err == nil {
					deleted.Add(1)
				} else if !errors.Is(err, server.ErrUnknownToken) {
					s.Error(err)
				}
			})
			all.Go(func() {
				if err := s.registerLater(token, i+1); err != nil && !errors.Is(err, server.ErrUnknownToken) {
					s.Error(err)
				}
			})
		}
		all.Wait()
		if _, err := s.Load(s.ctx, token); deleted.Load() != 1 || !errors.Is(err, server.ErrUnknownToken) {
			s.Errorf("deleted %d times: %v", deleted.Load(), err)
		}
	}

	for i := range Quota().Tokens + 1 {
		if _, err := s.createTokenAs(s, by, 1); errors.Is(err, server.ErrQuota) != (i == Quota().Tokens) {
			s.Errorf("token %d: %v", i+1, err)
		}
	}
}
