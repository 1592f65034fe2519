package etcdstore

import (
	"context"
	"errors"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

// errConflict means that another writer has changed the token since it was read.
var errConflict = errors.New("the token has changed in the meantime")

// Create implements server.Store.
func (s *Store) Create(ctx context.Context, token string, n server.NewToken) error {
	b := tokenRecord{n.Size, time.Now(), newNonce()}
	attempted := false
	err := s.retryLocked(ctx, token, func(ctx context.Context) error {
		if !attempted {
			attempted = true
			return s.create(ctx, token, b, n)
		}
		st, err := s.load(ctx, token)
		switch {
		case errors.Is(err, server.ErrUnknownToken):
			return s.create(ctx, token, b, n)
		case err == nil && st.record.nonce != b.nonce:
			return server.ErrExists
		}
		return err // nil if an earlier attempt succeeded, but its response was lost
	})

	return wrap("create discovery token", err)
}

// create writes a token, unless it exists.
func (s *Store) create(ctx context.Context, token string, b tokenRecord, n server.NewToken) error {
	if err := s.space.check(ctx); err != nil {
		return err
	}

	o := owner{by: n.By, charge: server.Directory{Size: n.Size}.Charge(), secret: n.Secret, used: server.UseDay(b.created)}
	c, err := s.charge(ctx, n.By, server.Usage{Tokens: 1, Bytes: o.charge})
	if err != nil {
		return err
	}

	index, err := s.commit(ctx, token, 0, c.withOps(clientv3.OpPut(tokenKey(token), b.String()), o.put(token)))
	if err == nil {
		s.cacheState(token, state{Index: index, Size: n.Size, record: b, owner: o, ownerMod: int64(index)})
	}

	return err
}

// Register implements server.Store.
func (s *Store) Register(ctx context.Context, token, id, value string, limit int) (e server.Entry, index uint64, err error) {
	nonce := newNonce()
	err = s.retryLocked(ctx, token, func(ctx context.Context) error {
		return s.withState(ctx, token, func(st state) error {
			e, index, err = s.register(ctx, token, st, server.Entry{ID: id, Value: value}, nonce, limit)
			return err
		})
	})
	if err != nil && !errors.Is(err, server.ErrExists) {
		e = server.Entry{}
	}
	return e, index, wrap("register member", err)
}

// register adds an entry to a token whose state is st.
func (s *Store) register(ctx context.Context, token string, st state, e server.Entry, nonce string, limit int) (server.Entry, uint64, error) {
	if old, exists := st.Find(e.ID); exists {
		if st.nonces[e.ID] == nonce {
			return old, old.Index, nil // an earlier attempt succeeded, but its response was lost
		}
		return old, st.Index, server.ErrExists
	}

	extraBytes, err := s.admit(ctx, st, e, limit)
	if err != nil {
		return e, st.Index, err
	}

	c, err := s.updateOwner(ctx, token, st, extraBytes)
	if err != nil {
		return e, st.Index, err
	}

	e.Index, err = s.commit(ctx, token, st.Index, c.withOps(clientv3.OpPut(memberKey(token, e.ID), withNonce(nonce, e.Value)),
		clientv3.OpPut(tokenKey(token), st.record.String())))
	if err == nil && len(c.ops) == 0 { // the owner is unchanged
		st.Index, st.Entries = e.Index, append(slices.Clip(st.Entries), e)
		s.cacheState(token, st)
	}

	return e, e.Index, err
}

// admit returns an error if the entry must be rejected. Otherwise it returns the number of bytes
// that the entry adds to the token's charge against the quota (server.Directory.Charge). The size
// limit does not apply to initial members.
func (s *Store) admit(ctx context.Context, st state, e server.Entry, limit int) (extraBytes int64, err error) {
	if err := st.Admit(e.Value, limit); err != nil || !st.Complete() {
		return 0, err
	}
	return st.Grows(e), s.space.check(ctx)
}

// updateOwner returns a change that adds extraBytes to the token's charge, and records that the
// token was used today.
func (s *Store) updateOwner(ctx context.Context, token string, st state, extraBytes int64) (change, error) {
	c, err := s.charge(ctx, st.owner.by, server.Usage{Bytes: extraBytes})
	today := server.UseDay(time.Now())
	upToDate := extraBytes == 0 && st.owner.used.Equal(today)
	if err != nil || upToDate {
		return c, err
	}
	o := st.owner
	o.charge += extraBytes
	o.used = today
	c.cmps = append(c.cmps, st.ownerUnchanged(token))
	return c.withOps(o.put(token)), nil
}

// Remove implements server.Store.
func (s *Store) Remove(ctx context.Context, token, id string) (e server.Entry, index uint64, err error) {
	var tried server.Entry // may have been removed by an attempt whose response was lost
	err = s.retryLocked(ctx, token, func(ctx context.Context) error {
		st, err := s.load(ctx, token)
		if err != nil {
			return err
		}

		index = st.Index
		e, err = st.Removable(id)
		if errors.Is(err, server.ErrUnknownMember) && tried.ID != "" {
			e = tried
			return nil
		}

		if err != nil {
			return err
		}

		c, err := s.updateOwner(ctx, token, st, st.Shrinks(e))
		if err != nil {
			return err
		}

		index, err = s.commit(ctx, token, st.Index, c.withOps(clientv3.OpDelete(memberKey(token, id)), clientv3.OpPut(tokenKey(token), st.record.String())))
		if !errors.Is(err, errConflict) {
			tried = e
		}

		return err
	})

	return e, index, wrap("remove member", err)
}

// commit applies a change if the token still has the given index, where 0 means that it does not
// exist. It returns the new index.
func (s *Store) commit(ctx context.Context, token string, index uint64, c change) (uint64, error) {
	c.cmps = append(c.cmps, clientv3.Compare(clientv3.ModRevision(tokenKey(token)), "=", int64(index)))
	s.states.drop(token)
	revision, err := s.write(ctx, c)
	if err != nil {
		return index, err
	}
	return uint64(revision), nil
}

// retryLocked locks the token, and retries a change until it succeeds, despite conflicts with other
// writers and leader elections. An attempt whose response was lost may still have been applied. In
// that case the token's index has changed, and the next attempt recognizes its own nonce. So either
// the change is applied exactly once, or retryLocked returns an error.
func (s *Store) retryLocked(ctx context.Context, token string, change func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	unlock, err := s.lock(ctx, token)
	if err != nil {
		return err
	}
	defer unlock()
	return s.retry(ctx, change)
}
