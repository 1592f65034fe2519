package tokens

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestWhyNoCluster: the message says why no cluster was found. An access error comes first,
// but is final only if a member gives it: the address of a former member may belong to
// another host now.
func TestWhyNoCluster(t *testing.T) {
	down := joiner.Failure{URL: "http://h1:2379", Error: "connection refused"}
	locked := joiner.Failure{URL: "http://h2:2379", Error: "who are you", Denied: joiner.AuthRequired}
	named := locked
	named.Named = true
	for says, c := range map[string]struct {
		failures []joiner.Failure
		code     int
	}{
		"no quorum of the cluster of http://d/tok... answers":                              {nil, 75},
		"no quorum of the cluster of http://d/tok... answers: " + down.URL + ": refused":   {[]joiner.Failure{{URL: down.URL, Error: "refused"}, down}, 75},
		"no quorum of the cluster of http://d/tok... answers: " + locked.URL + ": who are": {[]joiner.Failure{down, locked}, 75},
		": " + locked.URL + ": who are you (pass a user with the role root":                {[]joiner.Failure{down, named}, 78},
	} {
		r := Token{discovery: joiner.Discovery{Kind: joiner.KindV2, Token: "http://d/tokens", Size: 3}}
		r.setCluster(etcdapi.Snapshot{Failures: c.failures})
		if r.cluster != nil || r.clusterErr.Code != c.code || !strings.Contains(r.clusterErr.Error(), says) {
			t.Errorf("got %v (%d), want %s (%d)", r.clusterErr, r.clusterErr.Code, says, c.code)
		}
	}
}
