package rotation

import (
	"fmt"
	"strings"
	"testing"
)

func TestRouteOf(t *testing.T) {
	member := func(name, trusts, signs, after string) Member {
		return Member{Name: name, Answers: true, Trusts: strings.Fields(trusts), Accepts: strings.Fields(trusts), Signs: []string{signs}, FormerSecret: after}
	}

	before, trusting := member("a", "old", "old", ""), member("b", "new old", "old", "")
	signing, dropped := member("c", "new old", "new", "old"), member("d", "new", "new", "old")
	for name, c := range map[string]struct {
		file    string
		members Members
		unused  bool
		want    string
	}{
		"at the beginning":         {file: "old new", members: Members{before, before}, want: "[{trust } {sign both-cas} {drop new-certificates}]"},
		"without applications":     {file: "old new", members: Members{before, before}, unused: true, want: "[{trust } {sign } {drop }]"},
		"the new secret is first":  {file: "new old", members: Members{before, trusting}, want: "[{trust both-cas} {sign both-cas} {drop new-certificates}]"},
		"all trust both":           {file: "old new", members: Members{trusting, trusting}, want: "[{sign both-cas} {drop new-certificates}]"},
		"some sign":                {file: "new old", members: Members{signing, trusting}, want: "[{sign both-cas} {drop new-certificates}]"},
		"all sign":                 {file: "new old", members: Members{signing, signing}, want: "[{drop new-certificates}]"},
		"this host has dropped it": {file: "new", members: Members{dropped, signing}, want: "[{drop new-certificates}]"},
		"an old copy of the file":  {file: "old new", members: Members{dropped, dropped}, want: "[{sign } {drop }]"},
		"finished":                 {file: "new", members: Members{dropped, dropped}, want: "no rotation is under way"},
		"not begun":                {file: "old", members: Members{before, before}, want: "no rotation is under way"},
		"a member is down":         {file: "old new", members: Members{before, {Name: "x"}}, want: "first start or evict x (no answer)"},
		"this host lacks the new":  {file: "old", members: Members{before, trusting}, want: "lacks the new secret new"},
		"this host lacks the old":  {file: "new", members: Members{trusting, trusting}, want: "lacks the secret old, with which members sign (b, b)"},
		"a move from http":         {file: "old", members: Members{{Name: "x", Answers: true, PlainPeers: true}}, want: "still migrating to its secret"},
	} {
		route, err := RouteOf(strings.Fields(c.file), c.members, !c.unused)
		got := fmt.Sprint(route.Stages)
		if err != nil {
			got = err.Error()
		} else if route.New != "new" || route.Old != "old" {
			t.Errorf("%s: from %s to %s", name, route.Old, route.New)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
