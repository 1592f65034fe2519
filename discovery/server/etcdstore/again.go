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
	// tryTime bounds one try: another member may answer if one hangs.
	tryTime = 3 * time.Second

	// tryPause is the pause between two tries.
	tryPause = 100 * time.Millisecond

	// explainTime is the extra time to find the reason of a timeout.
	explainTime = 200 * time.Millisecond
)

// again calls f, with tryTime for each try, until it succeeds, fails for good, or ctx
// ends. Then it returns the last error.
func again(ctx context.Context, f func(context.Context) error) error {
	for {
		err := try(ctx, f)
		switch {
		case errors.Is(err, errMoved) && ctx.Err() == nil:
			continue
		case !passes(err):
			return err
		}
		if !sleep.For(ctx, tryPause) {
			return err
		}
	}
}

// again does the same, and adds the reason of a timeout.
func (s *Store) again(ctx context.Context, f func(context.Context) error) error {
	err := again(ctx, f)
	if errors.Is(err, context.DeadlineExceeded) {
		err = s.explain(ctx, err)
	}
	return err
}

// explain sends a request that does not wait for a connection. Its error says what is
// wrong with the connections.
func (s *Store) explain(ctx context.Context, err error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), explainTime)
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

func try(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, tryTime)
	defer cancel()
	return f(ctx)
}

// passes reports whether an error can pass, such as an election, or a member that is
// down or hangs. client/v3 has three kinds of errors for that.
func passes(err error) bool {
	var etcd rpctypes.EtcdError
	if errors.As(err, &etcd) {
		return etcd.Code() == codes.Unavailable
	}
	code := status.Code(err)
	return errors.Is(err, context.DeadlineExceeded) || code == codes.Unavailable || code == codes.DeadlineExceeded
}
