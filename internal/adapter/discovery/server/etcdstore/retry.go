package etcdstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

const (
	// attemptTimeout limits one attempt, so that another member can be tried if one hangs.
	attemptTimeout = 3 * time.Second

	// retryPause is the pause between two attempts.
	retryPause = 100 * time.Millisecond

	// explainTimeout is the additional time for finding the cause of a timeout.
	explainTimeout = 200 * time.Millisecond
)

// retry calls f, with attemptTimeout for each attempt, until it succeeds, fails permanently, or ctx
// is done. It returns the result of the last attempt.
func retry(ctx context.Context, f func(context.Context) error) error {
	for {
		err := attempt(ctx, f)
		switch {
		case errors.Is(err, errConflict) && ctx.Err() == nil:
			continue
		case !isTransient(err):
			return err
		}
		if !sleep.For(ctx, retryPause) {
			return err
		}
	}
}

// retry is like the function retry, but adds the cause to a timeout error.
func (s *Store) retry(ctx context.Context, f func(context.Context) error) error {
	err := retry(ctx, f)
	if errors.Is(err, context.DeadlineExceeded) {
		err = s.explainTimeoutCause(ctx, err)
	}
	return err
}

// explainTimeoutCause adds the cause to a timeout error. To find it, it sends a request that does not wait for
// a connection, and whose error therefore says what is wrong with the connections.
func (s *Store) explainTimeoutCause(ctx context.Context, err error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), explainTimeout)
	defer cancel()
	client, _, _ := s.login.state()
	if client == nil {
		client = s.anonymous
	}
	kv := etcdserverpb.NewKVClient(client.ActiveConnection())
	_, cause := kv.Range(ctx, &etcdserverpb.RangeRequest{Key: []byte(root)}, grpc.WaitForReady(false))
	if status.Code(cause) != codes.Unavailable {
		return err
	}
	return fmt.Errorf("%w: %s", err, status.Convert(cause).Message())
}

func attempt(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	return f(ctx)
}

// isTransient reports whether an error may go away by itself, as during a leader election, or while
// a member is down or hangs. client/v3 reports such errors in three different forms.
func isTransient(err error) bool {
	if etcd, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		return etcd.Code() == codes.Unavailable
	}
	code := status.Code(err)
	return errors.Is(err, context.DeadlineExceeded) || code == codes.Unavailable || code == codes.DeadlineExceeded
}
