package rolloutexec

import (
	"context"
	"errors"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/joiner"
)

// Two commands that both granted permits would stop two members at the same time.
func TestCommandThatHasLostItsKeyGrantsNoPermit(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		b, other := w.host("b"), rollout.Order{Cluster: w.cluster, Session: "other", By: "c", Title: "secret rotate"}.Sign(oneKey)
		w.change(func() {
			b.during = func() { w.change(func() { w.put(etcdapi.Key{Name: rollout.CurrentKey, Value: other}) }) }
		})
		w.restartAll("a", 75, `another rolling operation is in progress: "secret rotate"`)
		w.wantStopped("b")
	})
}

func TestDryRunNamesAnotherCommand(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		first, err := w.host("a").begin(w.ctx, Options{})
		w.wantError(err, 0)
		defer first.End(w.ctx, nil)
		_, err = w.host("b").begin(w.ctx, Options{DryRun: true})
		w.wantError(err, 75, "another rolling operation is in progress")
	})
}

func TestOnlyAMemberCoordinates(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		_, err := (&fakeHost{w: w, keys: oneKey}).begin(w.ctx, Options{})
		w.wantError(err, 78, "not a member")
	})
}

// unfinishedFails is a cluster in which one kind of request fails for rollout.UnfinishedKey.
type unfinishedFails struct {
	etcdapi.Store
	request string
}

var errInjected = errors.New("injected failure")

func (s unfinishedFails) Get(ctx context.Context, name string) (etcdapi.Key, error) {
	if name == rollout.UnfinishedKey && s.request == "get" {
		return etcdapi.Key{}, errInjected
	}
	return s.Store.Get(ctx, name)
}

func (s unfinishedFails) Put(ctx context.Context, k etcdapi.Key) error {
	if k.Name == rollout.UnfinishedKey && s.request == "put" {
		return errInjected
	}
	return s.Store.Put(ctx, k)
}

func (s unfinishedFails) Delete(ctx context.Context, name string) error {
	if name == rollout.UnfinishedKey && s.request == "delete" {
		return errInjected
	}
	return s.Store.Delete(ctx, name)
}

func TestNoFailureOfTheCommandIsDropped(t *testing.T) {
	failing := func(request string) func(*Session) {
		return func(s *Session) { s.store = unfinishedFails{s.store, request} }
	}

	for name, c := range map[string]struct {
		change        func(*Session)
		says, stopped string
	}{
		"the unfinished operation cannot be read":    {failing("get"), "injected", ""},
		"the unfinished operation cannot be written": {failing("put"), "injected", ""},
		"the unfinished operation cannot be deleted": {failing("delete"), "could not be recorded", "bca"},
		"the cluster cannot be observed": {func(s *Session) {
			s.timeout = period
			s.observe = func(context.Context) (joiner.Status, error) { return s.status, errInjected }
		}, "no quorum", ""},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, "abc", func(w *world) {
				s, err := w.host("a").begin(w.ctx, Options{})
				w.wantError(err, 0)
				c.change(s)
				err = s.Run(w.ctx, restartTask)
				s.End(w.ctx, err)
				w.wantError(err, 75, c.says)
				w.wantStopped(c.stopped)
			})
		})
	}
}

// The cluster was healthy when the hosts reported ready, so the command sees the fault only if it observes again.
func TestCommandObservesAgainBeforeEachPermit(t *testing.T) {
	inWorld(t, "abcde", func(w *world) {
		e := w.host("e")
		w.onStep = func(_, step string) { w.change(func() { e.down = e.down || step == stepBack }) }
		w.restartAll("a", 75, `the etcd of host "e" is down`)
		w.wantStopped("b")
	})
}
