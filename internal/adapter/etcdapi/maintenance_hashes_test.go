package etcdapi

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// hashServer is a member of a farCluster that can also compute hashes and transfer the leadership.
type hashServer struct {
	*farServer
	takes time.Duration
	hash  uint32
	calls *[]string // of all members, protected by the cluster's mutex
}

func (s hashServer) HashKV(ctx context.Context, _ *pb.HashKVRequest) (*pb.HashKVResponse, error) {
	s.mu.Lock()
	role := "follower"
	if s.leader == s.id {
		role = "leader"
	}

	*s.calls = append(*s.calls, fmt.Sprintf("%s %d", role, s.id))
	answer := &pb.HashKVResponse{Header: s.header(), Hash: s.hash}
	s.mu.Unlock()
	sleep.For(ctx, s.takes)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}

	return answer, nil
}

func (s hashServer) MoveLeader(_ context.Context, r *pb.MoveLeaderRequest) (*pb.MoveLeaderResponse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leader, *s.calls = r.TargetID, append(*s.calls, fmt.Sprint("move to ", r.TargetID))
	return &pb.MoveLeaderResponse{Header: s.header()}, nil
}

// TestCopiesOfFollowers uses three members. Member 1 is the leader, and member 3 is asked first.
func TestCopiesOfFollowers(t *testing.T) {
	const long, forever = 2 * longHash, 24 * time.Hour
	for name, c := range map[string]struct {
		takes       time.Duration
		thirdsHash  uint32
		calls       string
		withoutHash int
	}{
		"short hashes":          {0, 0, "follower 3, follower 2, leader 1", 0},
		"long hashes":           {long, 0, "follower 3, follower 2, move to 3, follower 1", 0},
		"the followers differ":  {long, 7, "follower 3, follower 2, leader 1", 0},
		"the first asked hangs": {forever, 0, "follower 3", 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := newFarCluster(t, 3)
				var calls []string
				for i, hash := range []uint32{0, 0, c.thirdsHash} {
					s := hashServer{&farServer{farCluster: cluster, id: uint64(i + 1)}, c.takes, hash, &calls}
					server := grpc.NewServer()
					pb.RegisterMaintenanceServer(server, s)
					pb.RegisterClusterServer(server, s)
					pb.RegisterKVServer(server, s)
					cluster.net.serve(t, farHost(s.id)+":2379", s.pages(), server)
				}

				a := farAPI(t, cluster)
				farLook(t, a)
				copies, err := a.DataHashesOfFollowers(t.Context(), farID)
				if err != nil {
					t.Fatal(err)
				}

				failed := slices.DeleteFunc(copies.Of, func(c Copy) bool { return c.Err == nil })
				cluster.mu.Lock()
				defer cluster.mu.Unlock()
				if got := strings.Join(calls, ", "); got != c.calls || len(failed) != c.withoutHash {
					t.Errorf("got %s, want %s; without a hash: %v", got, c.calls, failed)
				}
			})
		})
	}
}
