package healthlog

import (
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/joiner"
)

// Member 2 powers off, member 3 was killed earlier and is evicted, member 4 has joined, and member 5 is a learner.
func TestVoterChanges(t *testing.T) {
	started := []string{"http://host:2379"}
	s := Source{Policy: joiner.Policy{Group: true}, Store: struct{ etcdapi.Store }{}, Cluster: joiner.Cluster{Members: []joiner.Member{
		{ID: 1, ClientURLs: started}, {ID: 4, ClientURLs: started}, {ID: 5, ClientURLs: started, Learner: true}}}}
	last := sample{Voters: []incident.Member{{ID: 1}, {ID: 2}, {ID: 3}},
		Etcd: &etcdapi.HealthSample{Peers: map[joiner.ID]etcdapi.PeerHealthSample{2: {Connected: true}, 3: {}}}}
	span := s.spanBetween(last, &sample{Voters: s.voters(last.Voters)})
	if !slices.Equal(span.Left, []incident.Member{{ID: 2}}) || !slices.Equal(span.Joined, []incident.Member{{ID: 4}}) || !span.IsEventful() {
		t.Errorf("got %+v", span)
	}

	if s.Store = nil; !slices.Equal(s.voters(last.Voters), last.Voters) {
		t.Error("a member list is used without a quorum")
	}

	if s.Policy.Group = false; s.voters(last.Voters) != nil {
		t.Error("a host without --group records voters")
	}
}
