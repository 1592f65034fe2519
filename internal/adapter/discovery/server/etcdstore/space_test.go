package etcdstore

import (
	"context"
	"errors"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

func TestSpaceCheck(t *testing.T) {
	const mb = 1 << 20
	for name, c := range map[string]struct {
		limit    int64
		statuses map[string]*clientv3.StatusResponse
		want     error
	}{
		"no limit":            {0, statuses(900*mb, 0), nil},
		"below the limit":     {100 * mb, statuses(99*mb, 0), nil},
		"at the limit":        {100 * mb, statuses(100*mb, 0), server.ErrNoRoom},
		"below the quota":     {1, statuses(79*mb, 100*mb), nil},
		"near the quota":      {0, statuses(80*mb, 100*mb), server.ErrNoRoom},
		"no quota, 3.6":       {100 * mb, statuses(100*mb, -1), server.ErrNoRoom},
		"the alarm":           {0, map[string]*clientv3.StatusResponse{"a": {Errors: []string{"memberID:1 alarm:NOSPACE "}}}, server.ErrNoSpace},
		"one of them is full": {1 * mb, map[string]*clientv3.StatusResponse{"a": {DbSize: 1}, "b": {DbSize: 2 * mb}, "c": {DbSize: 1}}, server.ErrNoRoom},
		"one does not answer": {1 * mb, map[string]*clientv3.StatusResponse{"a": nil, "b": {DbSize: 2 * mb}}, server.ErrNoRoom},
		"no answer":           {1 * mb, map[string]*clientv3.StatusResponse{"a": nil, "b": nil}, nil},
	} {
		g := spaceChecker{limit: c.limit, status: func(_ context.Context, endpoint string) (*clientv3.StatusResponse, error) {
			if c.statuses[endpoint] == nil {
				return nil, context.DeadlineExceeded
			}
			return c.statuses[endpoint], nil
		}}
		for endpoint := range c.statuses {
			g.endpoints = append(g.endpoints, endpoint)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // the client may have disconnected
		if err := g.check(ctx); !errors.Is(err, c.want) || (err == nil) != (c.want == nil) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func statuses(size, quota int64) map[string]*clientv3.StatusResponse {
	return map[string]*clientv3.StatusResponse{"a": (*clientv3.StatusResponse)(&pb.StatusResponse{DbSize: size, DbSizeQuota: quota})}
}

// TestSpaceCheckIsCached: not every new token causes a check.
func TestSpaceCheckIsCached(t *testing.T) {
	asked := 0
	g := spaceChecker{endpoints: []string{"a"}, status: func(ctx context.Context, _ string) (*clientv3.StatusResponse, error) {
		asked++
		return &clientv3.StatusResponse{}, ctx.Err()
	}}
	for range 2 {
		_ = g.check(t.Context())
	}
	if g.at = time.Now().Add(-spaceCacheTime - time.Second); g.check(t.Context()) != nil || asked != 2 {
		t.Errorf("asked %d times", asked)
	}
}
