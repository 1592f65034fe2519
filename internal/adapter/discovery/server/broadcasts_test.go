package server

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"weak"
)

// counting counts the reads of a store.
type counting struct {
	Store
	loads, waits atomic.Int64
}

func (c *counting) Load(ctx context.Context, token string) (Directory, error) {
	c.loads.Add(1)
	return c.Store.Load(ctx, token)
}

func (c *counting) Wait(ctx context.Context, token string, after uint64) error {
	c.waits.Add(1)
	return c.Store.Wait(ctx, token, after)
}

// counts makes a service count the reads of its store.
func (s *service) counts() *counting {
	c := &counting{Store: s.store}
	s.srv.store, s.srv.broadcasts.store = c, c
	return c
}

// TestManyPollsShareOneRead: a change causes one read of the store, however many clients
// wait.
func TestManyPollsShareOneRead(t *testing.T) {
	const polls, changes = 50, 20
	s := startService(t, Options{})
	token := s.newToken("1")
	c := s.counts()
	var far []poll
	for range polls {
		far = append(far, s.poll(fmt.Sprintf("%s?wait=true&recursive=true&waitIndex=%d", token, changes+1)))
	}

	if n := c.loads.Load(); n != polls {
		t.Errorf("%d polls began with %d reads", polls, n)
	}

	for i := range changes {
		s.put(fmt.Sprintf("%s/%x", token, i+1), numbered(i))
	}

	for _, p := range far {
		if got := p.value(); got != numbered(changes-1) {
			t.Errorf("it saw %q", got)
		}
	}

	if n := c.loads.Load() - polls; n > changes {
		t.Errorf("%d changes cost %d reads", changes, n)
	}

	if n := c.waits.Load(); n > changes+1 {
		t.Errorf("%d changes cost %d waits", changes, n)
	}
}

// TestEarlierListenerGetsChange: if a change falls between the reads of two listeners, the
// first one receives it.
func TestEarlierListenerGetsChange(t *testing.T) {
	ts := broadcasts{store: &counting{Store: &silent{}}}
	early, late := ts.listen("t"), ts.listen("t")
	defer early.leave()
	defer late.leave()
	late.startFrom(Directory{Index: 6})
	early.startFrom(Directory{Index: 5})
	if dir, ok := early.next(t.Context()); !ok || dir.Index != 6 {
		t.Errorf("received %+v, %v", dir, ok)
	}
	if len(late.updates) != 0 {
		t.Error("the listener that had already read the change was notified too")
	}
}

// silent is a store that never reports a change.
type silent struct{ Store }

func (silent) Wait(ctx context.Context, _ string, _ uint64) error {
	<-ctx.Done()
	return ctx.Err()
}

// broken is a store that can be made to fail.
type broken struct {
	Store
	fail chan struct{}
}

func (b broken) Wait(context.Context, string, uint64) error {
	<-b.fail
	return errors.New("broken")
}

// TestFailingStoreEndsPolls: a failing store ends all long polls. Later ones start
// again.
func TestFailingStoreEndsPolls(t *testing.T) {
	b := broken{fail: make(chan struct{})}
	ts := broadcasts{store: b}
	var all []*listener
	for range 3 {
		l := ts.listen("t")
		l.startFrom(Directory{Index: 1})
		all = append(all, l)
	}

	close(b.fail)
	for _, l := range all {
		if dir, ok := l.next(t.Context()); ok {
			t.Errorf("received %+v", dir)
		}
	}

	if l := ts.listen("t"); l.broadcast == all[0].broadcast {
		t.Error("the broadcast that ended is still there")
	}

	for _, l := range all {
		l.leave()
	}

	if len(ts.byToken) != 1 {
		t.Errorf("%d broadcasts", len(ts.byToken))
	}
}

// TestListenersComeAndGo: listeners subscribe and unsubscribe while members register with the token. No listener
// misses the last change.
func TestListenersComeAndGo(t *testing.T) {
	const changes = 100
	s := startService(t, Options{})
	token := s.newToken("1")[1:]
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for seen := uint64(0); seen < changes; {
				l := s.srv.broadcasts.listen(token)
				dir, err := s.store.Load(t.Context(), token)
				if err != nil {
					t.Error(err)
				}
				l.startFrom(dir)
				if seen = dir.Index; seen < changes {
					dir, _ = l.next(t.Context())
				}
				if dir.Index < seen {
					t.Errorf("%d after %d", dir.Index, seen)
				}
				l.leave()
			}
		})
	}

	for i := range changes {
		if _, _, err := s.store.Register(t.Context(), token, fmt.Sprintf("%x", i+1), numbered(i), changes); err != nil {
			t.Error(err)
		}
	}

	all.Wait()
	if n := len(s.srv.broadcasts.byToken); n != 0 {
		t.Errorf("%d broadcasts are left", n)
	}
}

// seen keeps a weak pointer to the entries that were last read from a store.
type seen struct {
	Store
	first atomic.Pointer[weak.Pointer[Entry]]
}

func (s *seen) Load(ctx context.Context, token string) (Directory, error) {
	dir, err := s.Store.Load(ctx, token)
	if err == nil && len(dir.Entries) > 0 {
		w := weak.Make(&dir.Entries[0])
		s.first.Store(&w)
	}
	return dir, err
}

// TestPollsKeepNoCopyOfToken: waiting clients keep no copies of a long token in memory.
func TestPollsKeepNoCopyOfToken(t *testing.T) {
	s := startService(t, Options{})
	token := s.newToken("2")
	s.put(token+"/1", "a=http://a:1")
	eye := &seen{Store: s.store}
	s.srv.store, s.srv.broadcasts.store = eye, eye
	p := s.poll(token + "?wait=true&recursive=true")
	eventually(t, "what was read to be let go", func() bool {
		runtime.GC()
		return eye.first.Load().Value() == nil
	})

	s.put(token+"/2", "b=http://b:1")
	if got := p.value(); got != "b=http://b:1" {
		t.Errorf("it saw %q", got)
	}
}
