package joiner

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestUnfinished(t *testing.T) {
	c := Cluster{Members: []Member{{ID: 1}, {ID: 2}}}
	if got := c.Unfinished(); got != nil {
		t.Errorf("without a record: %+v", got)
	}
	c.PendingJoin = &Intent{Purpose: ToJoin, PeerURLs: []string{"http://10.0.0.4:2380"}, Size: 3, Of: []ID{1, 2, 3}}
	if got := c.Unfinished(); got != c.PendingJoin {
		t.Errorf("between the removal and the add: %+v", got)
	}
}

func TestBarring(t *testing.T) {
	o := Observation{Failures: []Failure{{URL: "http://10.0.0.1:2379", Denied: AuthFailed, Named: true}}}
	if f, hint, found := o.Barring(); !found || f.URL != o.Failures[0].URL || !strings.Contains(hint, "-user") {
		t.Errorf("%+v, %q, %t", f, hint, found)
	}
}

func TestBothKeysOfNoProof(t *testing.T) {
	text, err := json.Marshal(Observation{Clusters: []Cluster{{ID: 7, ProgressUnknown: "403"}}})
	for _, want := range []string{`"id":"7"`, `"no_proof":"403"`, `"noproof":"403"`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("no %s in %s (%v)", want, text, err)
		}
	}
}
