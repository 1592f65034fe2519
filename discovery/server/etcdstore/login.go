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

// ErrLogin means that the etcd does not know the user, or refuses the password.
var ErrLogin = errors.New("refused")

// loginPause is the pause between two logins.
const loginPause = time.Second

// login is a client that is logged in. client/v3 logs in when a client is created,
// which fails while the etcd is down. So this happens in the background, and requests
// wait for it.
type login struct {
	mu     sync.Mutex // guards the fields below
	client *clientv3.Client
	err    error         // why there is no client
	told   chan struct{} // closed at the next change
}

// open retries the login until it succeeds or the context ends.
func (l *login) open(ctx context.Context, conf clientv3.Config) {
	conf.Context = ctx
	for {
		client, err := clientv3.New(conf)
		l.tell(client, refusal(conf.Username, err))
		if err == nil || !sleep.For(ctx, loginPause) {
			return
		}
	}
}

// refusal returns the error of a refused login, nil if the etcd does not answer.
func refusal(user string, err error) error {
	switch {
	case err == nil || passes(err):
		return nil
	case errors.Is(err, rpctypes.ErrAuthFailed):
		err = fmt.Errorf("%w: %w", ErrLogin, err)
	}
	return fmt.Errorf("log in to etcd as %q: %w", user, err)
}

func (l *login) tell(client *clientv3.Client, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.client, l.err = client, err
	close(l.told)
	l.told = make(chan struct{})
}

func (l *login) state() (*clientv3.Client, <-chan struct{}, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.client, l.told, l.err
}

// get waits for the client, unless the etcd has refused the login.
func (l *login) get(ctx context.Context) (*clientv3.Client, error) {
	for {
		client, told, err := l.state()
		if client != nil || err != nil {
			return client, err
		}
		select {
		case <-told:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
