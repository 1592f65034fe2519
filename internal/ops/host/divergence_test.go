package host

import (
	"context"
	"errors"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/joiner"
)

// keyValues answers with the value that each member has for one key. A member without a value fails.
type keyValues struct {
	Probes
	of map[joiner.ID]string
}

func (v keyValues) RangeAt(_ context.Context, _, member joiner.ID, _ *pb.RangeRequest) (*pb.RangeResponse, error) {
	value, answers := v.of[member]
	if !answers {
		return nil, errors.New("etcdserver: leader changed")
	}
	kv := &mvccpb.KeyValue{Key: []byte("key"), Value: []byte(value), CreateRevision: 2}
	return &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 2}, Kvs: []*mvccpb.KeyValue{kv}, Count: 1}, nil
}

func TestCompareAgain(t *testing.T) {
	type values = map[joiner.ID]string
	differ, agree, oneAnswers := values{1: "a", 2: "b"}, values{1: "a", 2: "a"}, values{1: "a"}
	all, withoutSecond := []joiner.ID{1, 2, 3}, []joiner.ID{1, 3}

	for name, c := range map[string]struct {
		rounds      []values
		lastMembers []joiner.ID
		wantsWait   bool
	}{
		"a difference outlasts a failed read":      {[]values{differ, oneAnswers}, all, true},
		"a failed read does not confirm a leader":  {[]values{oneAnswers, differ}, all, true},
		"a quorum that agrees ends the difference": {[]values{differ, agree}, all, false},
		"the odd member has been removed":          {[]values{differ, oneAnswers}, withoutSecond, false},
		"a confirmed leader is not asked again":    {[]values{agree, differ}, all, false},
		"the keys can never be read":               {[]values{nil, nil}, all, false},
	} {
		t.Run(name, func(t *testing.T) {
			var got joiner.Divergence
			for i, round := range c.rounds {
				cluster := joiner.Cluster{API: "v3", Leader: 1}
				for _, id := range all {
					if isLast := i == len(c.rounds)-1; !isLast || slices.Contains(c.lastMembers, id) {
						m := joiner.Member{ID: id}
						m.Health.QuorumConfirmed = true
						cluster.Members = append(cluster.Members, m)
					}
				}
				got = compareAgain(t.Context(), keyValues{of: round}, cluster, got)
			}

			if got.Doubts(1) != c.wantsWait {
				t.Errorf("after %v, %+v makes a new member wait: %t, want %t", c.rounds, got, got.Doubts(1), c.wantsWait)
			}
		})
	}
}
