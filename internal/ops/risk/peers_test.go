package risk

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestPeersUnreachable(t *testing.T) {
	f := healthy(3)
	f.Status.Cluster.Leader = 1
	want := func(urgency Urgency, members int) {
		t.Helper()
		if got := Find(*f); len(got) != 1 || got[0].Code != PeersUnreachable || got[0].Urgency != urgency || len(got[0].Members) != members {
			t.Errorf("want one risk of %d members with the urgency %s, got %+v", members, urgency, got)
		}
	}

	member(f, 1).Connections = map[joiner.ID]bool{2: false, 3: true}
	want(Soon, 1)
	member(f, 1).Connections[3], f.Status.Tolerance = false, 0
	want(Now, 2)
	f.Crashing = []joiner.ID{3}
	if remedy := Find(*f)[0].Remedy.String(); !strings.HasPrefix(remedy, "On n3 (10.0.0.3), etcd keeps exiting") {
		t.Errorf("in a crash loop, the advice is: %s", remedy)
	}
}
