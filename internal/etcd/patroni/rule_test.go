package patroni

import (
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// The node of each row runs on this host, has a login, and lacks use_proxies.
func TestJudge(t *testing.T) {
	old, fixed := Version{4, 0, 7}, Version{4, 0, 8}
	for name, c := range map[string]struct {
		patroni            Version
		change             Change
		exposed, obstacles int
	}{
		"an old Patroni":             {old, Change{Auth: true, Running: releases("3.6.9")}, 1, 1},
		"one with the fix":           {fixed, Change{Auth: true, Running: releases("3.6.9")}, 0, 0},
		"a later major of etcd":      {old, Change{Auth: true, Running: releases("4.5.0")}, 1, 1},
		"an unknown release":         {old, Change{Auth: true}, 0, 0},
		"etcd 3.3":                   {old, Change{Auth: true, Running: releases("3.3.27")}, 0, 0},
		"auth enable":                {old, Change{EnablesAuth: true, Running: releases("3.6.9")}, 1, 0},
		"auth enable on an old etcd": {old, Change{EnablesAuth: true, Running: releases("3.5.27")}, 0, 0},
	} {
		cluster := Cluster{Nodes: []Node{{Name: "a", Version: c.patroni}}, Local: Local{Node: &Config{Name: "a", HasLogin: true}}}
		if v := Judge([]Cluster{cluster}, c.change); len(v.Exposed) != c.exposed || len(v.Obstacles) != c.obstacles {
			t.Errorf("%s: %d clusters are exposed, with %d obstacles", name, len(v.Exposed), len(v.Obstacles))
		}
	}
}

func TestReleasesOmitsUnreachableMembers(t *testing.T) {
	got := Releases([]joiner.Member{{}, {Details: joiner.Details{Version: "3.6.9"}}})
	if len(got) != 1 || got[0].String() != "3.6.9" {
		t.Errorf("got %v", got)
	}
}
