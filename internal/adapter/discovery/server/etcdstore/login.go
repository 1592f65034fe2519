package etcdstore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// ErrLogin means that etcd does not know the user, or rejects the password.
var ErrLogin = errors.New("refused")

// loginPause is the pause between two attempts to log in.
const loginPause = time.Second

// login provides a client that is logged in. client/v3 logs in when a client is created, which
// fails while etcd is down. The client is therefore created in the background, and requests wait
// for it.
type login struct {
	mu      sync.Mutex // guards the fields below
	client  *clientv3.Client
	err     error         // why there is no client
	changed chan struct{} // is closed when client or err is next set
}

// open retries the login until it succeeds or the context ends.
func (l *login) open(ctx context.Context, conf clientv3.Config) {
	conf.Context = ctx
	_ = sleep.Until(ctx, loginPause, func() bool {
		client, err := clientv3.New(conf)
		l.set(client, loginError(conf.Username, err))
		return err == nil
	})
}

// loginError returns the error for a login that etcd has rejected. It returns nil if the login
// succeeded, or if etcd did not respond.
func loginError(user string, err error) error {
	switch {
	case err == nil || isTransient(err):
		return nil
	case errors.Is(err, rpctypes.ErrAuthFailed):
		err = fmt.Errorf("%w: %w", ErrLogin, err)
	}
	return fmt.Errorf("log in to etcd as %q: %w", user, err)
}

func (l *login) set(client *clientv3.Client, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.client = client
	l.err = err
	close(l.changed)
	l.changed = make(chan struct{})
}

func (l *login) state() (*clientv3.Client, <-chan struct{}, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.client, l.changed, l.err
}

// get waits for the client. It returns an error if etcd has rejected the login.
func (l *login) get(ctx context.Context) (*clientv3.Client, error) {
	for {
		client, changed, err := l.state()
		if client != nil || err != nil {
			return client, err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
