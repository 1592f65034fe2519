package etcdstore

import (
	"context"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// watchPause is the pause after a failed watch.
const watchPause = 500 * time.Millisecond

// Wait implements server.Store. It subscribes before it reads, so that no change is
// missed.
func (s *Store) Wait(ctx context.Context, token string, after uint64) error {
	changed, stop := s.changes.Subscribe(token)
	defer stop()
	for {
		index, err := s.index(ctx, token)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil || index > after {
			return wrap("wait for discovery token", err)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// watch wakes up the calls of Wait whose token has changed, until ctx is done. A single etcd watch
// covers all tokens.
func (s *Store) watch(ctx context.Context) {
	for {
		s.watchOnce(ctx)
		if !sleep.For(ctx, watchPause) {
			return
		}
		// A watch does not renew an expired auth token, but any other request does.
		_, _ = s.index(ctx, "")
	}
}

// watchOnce watches until an error occurs, such as the loss of the leader. The watch does not
// report changes from before it was created, so at its start all waiting requests are woken up to
// read their token again.
func (s *Store) watchOnce(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	client, err := s.login.get(ctx)
	if err != nil {
		return
	}

	prefix := tokenKey("")
	for resp := range client.Watch(clientv3.WithRequireLeader(ctx), prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify()) {
		if resp.Err() != nil {
			return
		}
		if resp.Created {
			s.changes.NotifyAll()
		}
		for _, e := range resp.Events {
			token := strings.TrimPrefix(string(e.Kv.Key), prefix)
			s.invalidate(token, e.Kv.ModRevision)
			s.changes.Notify(token)
		}
	}
}
